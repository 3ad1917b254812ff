/** EP-2: how many endpoints must agree, and whether they do. */

/** With three or more endpoints, a majority must agree. With two, one is enough, so that either can fail. */
export function quorumOf(configured: number): number {
  return configured <= 2 ? 1 : Math.floor(configured / 2) + 1;
}

/** Returns the index of the first response that a quorum agrees on. */
export function agreedValue(answers: readonly string[], quorum: number): number | undefined {
  const counts = new Map<string, number>();
  for (const answer of answers) counts.set(answer, (counts.get(answer) ?? 0) + 1);
  const index = answers.findIndex((answer) => (counts.get(answer) ?? 0) >= quorum);
  return index === -1 ? undefined : index;
}
