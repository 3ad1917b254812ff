import type { Candidate } from "./order.ts";

/** How many guesses may come before bisection. */
const GUESSES_MAX = 4;

export interface Probe {
  /** Whether a block can have these transactions. If so, it can have any prefix of them too. */
  passes(list: readonly Candidate[]): Promise<boolean>;
  /** The gas that is left after a list that passes. */
  gasLeft(list: readonly Candidate[]): Promise<bigint>;
  /** Whether the last block refused this candidate. That only decides where the search begins. */
  isSuspect(candidate: Candidate): boolean;
}

/**
 * How many of the wanted transactions can follow `taken`. Every trial executes the block again, so the likely answers are tried
 * first: those before a suspect, all of them, as many as the gas allows, and none.
 */
export async function longestPrefix(
  probe: Probe,
  taken: readonly Candidate[],
  wanted: readonly Candidate[],
): Promise<number> {
  const listOf = (count: number): readonly Candidate[] => [...taken, ...wanted.slice(0, count)];
  const suspect = wanted.findIndex((candidate) => probe.isSuspect(candidate));
  let [good, bad] = [0, wanted.length + 1];
  for (const count of [suspect, suspect + 1, wanted.length]) {
    if (count <= good || count >= bad) continue;
    if (await probe.passes(listOf(count))) good = count;
    else bad = count;
  }
  for (let guesses = 0; bad - good > 1; guesses++) {
    const fitting = good + countWithin(wanted.slice(good), await probe.gasLeft(listOf(good)));
    if (fitting === good) break;
    const guess = fitting < bad ? fitting : good === 0 ? 1 : undefined;
    const count = guess !== undefined && guesses < GUESSES_MAX ? guess : Math.floor((good + bad) / 2);
    if (await probe.passes(listOf(count))) good = count;
    else bad = count;
  }
  return good;
}

/** How many transactions fit even if each uses all its gas. */
function countWithin(transactions: readonly Candidate[], gas: bigint): number {
  let left = gas;
  const count = transactions.findIndex(({ gasLimit }) => (left -= gasLimit) < 0n);
  return count === -1 ? transactions.length : count;
}
