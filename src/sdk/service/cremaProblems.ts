/** The name that every program gives to Crema's nodes when it lists its problems. */
export const READING_CREMA = "reading from Crema's nodes";

/** Says what is wrong if the newest block that a reader at the tip of Crema has seen is older than `ageMsMax`. */
export function staleCrema(ageMs: number, ageMsMax: number): readonly string[] {
  if (ageMs <= ageMsMax) return [];
  const age = `Crema's newest block is ${Math.round(ageMs / 1_000)} seconds old`;
  return [`${age}: Crema has stalled, its nodes are behind, or this machine's clock is wrong`];
}
