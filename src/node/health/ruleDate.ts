/** Rules may name a time that `Date` cannot hold. */
export function ruleDate(ms: number): string {
  const date = new Date(ms);
  return Number.isNaN(date.getTime()) ? "the end of the calendar" : date.toISOString().replace(/\.\d+Z$/, "Z");
}
