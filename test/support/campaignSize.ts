/**
 * Chooses how many seeds, runs or steps a campaign has. `npm test` runs the short size. `npm run test:system` sets
 * CREMA_CAMPAIGNS=full, and runs every test file that calls this function again.
 */
export function campaignSize<Size>(sizes: { readonly short: Size; readonly full: Size }): Size {
  return process.env["CREMA_CAMPAIGNS"] === "full" ? sizes.full : sizes.short;
}
