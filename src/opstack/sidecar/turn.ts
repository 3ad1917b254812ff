/**
 * TURN-1: a checker's rank after the last submitter. Rank 0 submits immediately.
 *
 * @param own The checker's index in the settings.
 * @param last The last submitter's index, if there is one.
 */
export function distance(own: number, last: number | undefined, checkers: number): number {
  const first = last ?? 0;
  // New settings may have fewer checkers.
  return first >= checkers ? own : (own - first + checkers) % checkers;
}
