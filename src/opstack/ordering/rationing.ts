import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { costOf, isDue, lengthOf, newestFor, type Accounts, type Candidate } from "./order.ts";
import type { Terms } from "./terms.ts";
import type { UserTransaction } from "./userTransaction.ts";

/** ORDER-6: maximum number of candidates in one Crema block. */
export const CREMA_BLOCK_CANDIDATES_MAX = 8_192;
/** ORDER-6: maximum number of senders whose accounts are read for one block. */
export const SENDERS_MAX = 16_384;
/** ORDER-6: a sender is new if one of its candidates became due this recently. */
const NEW_MS = 6_000n;

/**
 * ORDER-5: the margins of an ordinary call. They are wider than any fork has needed, and only decide who goes first in a flood,
 * so nothing halts if a fork outgrows them.
 */
const ORDINARY = { gasMin: 21_000n, gasPerByte: 64n, gasMax: 8_000_000n, blockGasPerByte: 2_000n };
/** ORDER-5: a sender with 10^13 wei to spare for each byte has the highest rank. */
const SPARE_DIGITS_MAX = 14;
const RANK_MAX = 2 * SPARE_DIGITS_MAX + 1;

const encoder = new TextEncoder();

/** Sorts by lot. Unlike the order of arrival, a lot cannot be won by whoever sends junk first. */
function byLot<T>(items: Iterable<T>, seed: string, nameOf: (item: T) => string): T[] {
  return Array.from(items, (item) => ({ item, lot: keccakHash(encoder.encode(seed + nameOf(item))) }))
    .sort((a, b) => Number(a.lot > b.lot) - Number(a.lot < b.lot))
    .map(({ item }) => item);
}

/** Keeps the first copy of each transaction. */
export function withoutCopies<T extends UserTransaction>(transactions: readonly T[]): readonly T[] {
  const seen = new Set<Hash>();
  return transactions.filter(({ hash }) => !seen.has(hash) && seen.add(hash));
}

/** ORDER-6: the transactions of a Crema block that count as candidates, in their order. */
export function drawCandidates(all: readonly UserTransaction[], cremaMs: bigint): readonly UserTransaction[] {
  const distinct = withoutCopies(all);
  if (distinct.length <= CREMA_BLOCK_CANDIDATES_MAX) return distinct;
  const drawn = new Set(byLot(distinct, String(cremaMs), ({ hash }) => hash).slice(0, CREMA_BLOCK_CANDIDATES_MAX));
  return distinct.filter((transaction) => drawn.has(transaction));
}

/** ORDER-6: which of a window's candidates a block looks at. Reading further in the namespace never changes an earlier answer. */
export function reachOf(all: readonly Candidate[], terms: Terms): (candidate: Candidate) => boolean {
  const due = all.filter((candidate) => isDue(candidate, terms));
  const senders = new Set(due.map(({ sender }) => sender));
  if (senders.size > SENDERS_MAX) {
    const sinceMs = newestFor(terms) - NEW_MS;
    const fresh = new Set(due.filter(({ timestampMs }) => timestampMs > sinceMs).map(({ sender }) => sender));
    const ranked = byLot(senders, terms.parent, String).sort((a, b) => Number(fresh.has(b)) - Number(fresh.has(a)));
    const drawn = new Set(ranked.slice(0, SENDERS_MAX));
    return (candidate) => isDue(candidate, terms) && drawn.has(candidate.sender);
  }
  const beyond = all.slice(due.length).find(({ sender }) => senders.add(sender).size > SENDERS_MAX);
  return ({ height }) => beyond === undefined || height < beyond.height;
}

/** ORDER-5: the order of the last round. */
export function inOrderOfLots(candidates: readonly Candidate[], { parent }: Terms): readonly Candidate[] {
  return byLot(candidates, parent, ({ sender }) => sender);
}

/**
 * ORDER-5: the order of the second round. An ordinary call is refused only if its sender cannot pay the fees, so those who have
 * the least to spare come last. `authorities` have signed a delegation that is in this block.
 */
export function ordinaryByRank(
  candidates: readonly Candidate[],
  accounts: Accounts,
  terms: Terms,
  authorities: ReadonlySet<string>,
): readonly Candidate[] {
  const ranks = ranksOf(candidates, accounts, authorities);
  const rankOf = ({ sender }: Candidate): number => ranks.get(sender) ?? 0;
  return candidates.filter((candidate) => isOrdinary(candidate, terms)).sort((a, b) => rankOf(b) - rankOf(a));
}

/** ORDER-7: the candidates that every execution client, and every release of this program, would include. */
export function undisputed(candidates: readonly Candidate[], accounts: Accounts, terms: Terms): readonly Candidate[] {
  const ranks = ranksOf(candidates, accounts, new Set());
  return candidates.filter((candidate) => isOrdinary(candidate, terms) && ranks.get(candidate.sender) === RANK_MAX);
}

/** ORDER-5: whether a candidate's length alone might keep it out of a block that is less than half full. */
export function isLong({ bytes }: Candidate, terms: Terms): boolean {
  return BigInt(lengthOf(bytes)) * ORDINARY.blockGasPerByte > terms.gasLimit;
}

function isOrdinary(candidate: Candidate, terms: Terms): boolean {
  const { callBytes, gasLimit } = candidate;
  const { gasMin, gasPerByte, gasMax } = ORDINARY;
  if (callBytes === undefined || isLong(candidate, terms)) return false;
  return gasLimit >= gasMin + gasPerByte * BigInt(callBytes) && gasLimit <= gasMax;
}

function ranksOf(
  candidates: readonly Candidate[],
  accounts: Accounts,
  authorities: ReadonlySet<string>,
): ReadonlyMap<string, number> {
  const ranks = new Map<string, number>();
  for (const [sender, own] of Map.groupBy(candidates, (candidate) => candidate.sender)) {
    const { balance = 0n, hasCode = false } = accounts.get(sender) ?? {};
    const spare = own.reduce((left, candidate) => left - costOf(candidate), balance);
    const perByte = spare / BigInt(own.reduce((sum, { bytes }) => sum + lengthOf(bytes), 0));
    const digits = perByte > 0n ? Math.min(String(perByte).length, SPARE_DIGITS_MAX) : 0;
    ranks.set(sender, 2 * digits + (hasCode || authorities.has(sender) ? 0 : 1));
  }
  return ranks;
}
