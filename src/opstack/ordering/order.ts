import type { Hex } from "../../base/codec/hex.ts";
import type { Verdict } from "../checks/blockCheck.ts";
import { coversFloor, highestCost, type Terms } from "./terms.ts";
import type { UserTransaction } from "./userTransaction.ts";

/** A user's transaction in the namespace. */
export interface Candidate extends UserTransaction {
  readonly sender: string;
  /** Height and time of its Crema block. */
  readonly height: bigint;
  readonly timestampMs: bigint;
}

/** An account in the state after the parent block. */
export interface Account {
  readonly nonce: bigint;
  readonly balance: bigint;
}

/** By address. */
export type Accounts = ReadonlyMap<string, Account>;

/** ORDER-1: how long a transaction can wait for its turn. */
export const WAIT_MS = 60_000n;
/** ORDER-4: a block must contain all transactions older than this. */
export const FRESH_MS = 1_000n;
/** ORDER-3: maximum total size of the user transactions in a block. */
export const BLOCK_BYTES_MAX = 512 * 1024;

/** ORDER-3: the highest gas limit of one transaction. If a transaction does not fit, the block is therefore at least half full. */
export function gasShare(blockGasLimit: bigint): bigint {
  return blockGasLimit / 2n;
}

/** Transactions from Crema blocks before this time are too old for the block. */
export function oldestFor({ timestamp }: Pick<Terms, "timestamp">): bigint {
  return timestamp * 1_000n - WAIT_MS;
}

/** The block must include all transactions from Crema blocks up to this time. */
export function newestFor({ timestamp }: Pick<Terms, "timestamp">): bigint {
  return timestamp * 1_000n - FRESH_MS;
}

interface Sender {
  nonce: bigint;
  balance: bigint;
  /** Transactions with a future nonce, keyed by nonce. */
  readonly early: Map<bigint, Candidate[]>;
}

/**
 * ORDER-2: yields the transactions of a block in their order, as if it had unlimited room. The next one is always the first
 * transaction in the namespace that can be executed at that point. Missing accounts count as empty.
 */
export function* inOrder(
  candidates: Iterable<Candidate>,
  accounts: Accounts,
  terms: Terms,
): Generator<Candidate, undefined, undefined> {
  const senders = new Map<string, Sender>();
  for (const candidate of candidates) {
    if (!isEligible(candidate, terms)) continue;
    const sender = senders.get(candidate.sender) ?? senderOf(accounts.get(candidate.sender));
    senders.set(candidate.sender, sender);
    if (candidate.nonce > sender.nonce) {
      const early = sender.early.get(candidate.nonce);
      if (early === undefined) sender.early.set(candidate.nonce, [candidate]);
      else early.push(candidate);
      continue;
    }
    // Transactions that were waiting for this one follow directly, because they are earlier in the namespace than all others.
    for (let next = takeFrom(sender, [candidate], terms); next !== undefined;) {
      yield next;
      next = takeFrom(sender, sender.early.get(sender.nonce) ?? [], terms);
    }
  }
}

function isEligible(candidate: Candidate, terms: Terms): boolean {
  const { sender, gasLimit, maxFee, timestampMs } = candidate;
  if (timestampMs < oldestFor(terms) || terms.depositors.has(sender)) return false;
  return gasLimit <= gasShare(terms.gasLimit) && maxFee >= terms.baseFee && coversFloor(terms, candidate);
}

function senderOf({ nonce, balance }: Account = { nonce: 0n, balance: 0n }): Sender {
  return { nonce, balance, early: new Map() };
}

/** Takes the first transaction that the sender can afford, assuming the worst-case cost for its earlier ones. */
function takeFrom(sender: Sender, candidates: readonly Candidate[], terms: Terms): Candidate | undefined {
  for (const candidate of candidates) {
    const cost = highestCost(terms, candidate);
    if (candidate.nonce !== sender.nonce || cost > sender.balance) continue;
    sender.nonce += 1n;
    sender.balance -= cost;
    return candidate;
  }
  return undefined;
}

/**
 * ORDER-3: whether a transaction fits into a block that already has `bytes` of user transactions. The first one that does not fit
 * ends the block.
 */
export function hasRoom({ gasUsed, gasLimit }: Terms, bytes: number, next: UserTransaction): boolean {
  return gasUsed + next.gasLimit <= gasLimit && bytes + lengthOf(next.bytes) <= BLOCK_BYTES_MAX;
}

/** Hardly any transaction uses less gas, even after refunds. */
const USED_GAS_MIN = 16_800n;

/** Takes the longest prefix that might fit. Actual gas usage is known only after execution. */
export function fill(transactions: Iterable<Candidate>, terms: Terms): readonly Candidate[] {
  const chosen: Candidate[] = [];
  let [bytes, gasUsed] = [0, terms.gasUsed];
  for (const next of transactions) {
    if (!hasRoom({ ...terms, gasUsed }, bytes, next)) break;
    chosen.push(next);
    bytes += lengthOf(next.bytes);
    gasUsed += USED_GAS_MIN;
  }
  return chosen;
}

export function lengthOf(bytes: Hex): number {
  return bytes.length / 2 - 1;
}

export interface OrderCheckInput {
  readonly terms: Terms;
  /** The transactions after the deposits. */
  readonly transactions: readonly Hex[];
  /** Whether the block may contain only deposits, because of DERIVE-5 or a new fork. */
  readonly mayBeEmpty: boolean;
  /** All candidates from `oldestFor` to `readToMs`, in the order of the namespace. */
  readonly candidates: readonly Candidate[];
  /** The time of the newest Crema block that was read. */
  readonly readToMs: bigint;
  readonly accounts: Accounts;
}

/** ORDER-2 to ORDER-4: whether a block follows the order of the namespace. */
export function checkOrder(question: OrderCheckInput): Verdict {
  const { terms, transactions, mayBeEmpty, candidates, readToMs, accounts } = question;
  if (mayBeEmpty && transactions.length === 0) return { kind: "valid" };
  if (readToMs <= newestFor(terms)) {
    return { kind: "unknown", reason: `the namespace has only been read up to ${String(readToMs)}` };
  }
  const inTime = candidates.filter(({ timestampMs }) => timestampMs >= oldestFor(terms));
  // If a transaction was repeated, use the first copy.
  const known = new Map(inTime.toReversed().map((candidate) => [candidate.bytes, candidate]));
  let height = inTime.findLast(({ timestampMs }) => timestampMs <= newestFor(terms))?.height ?? 0n;
  for (const [place, transaction] of transactions.entries()) {
    const found = known.get(transaction);
    if (found === undefined) {
      return { kind: "unknown", reason: `user transaction ${String(place)} has not appeared in the namespace` };
    }
    if (found.height > height) height = found.height;
  }
  // ORDER-4: a block includes whole Crema blocks, so its newest transaction determines the cutoff.
  const taken = inTime.filter((candidate) => candidate.height <= height);
  const expected = inOrder(taken, accounts, terms);
  for (const [place, transaction] of transactions.entries()) {
    const next = expected.next().value;
    if (next?.bytes === transaction) continue;
    const reason = `user transaction ${String(place)} must be ${next?.hash ?? "left out"}`;
    return { kind: "invalid", rule: "ORDER-2", reason };
  }
  const next = expected.next().value;
  const bytes = transactions.reduce((sum, transaction) => sum + lengthOf(transaction), 0);
  if (bytes > BLOCK_BYTES_MAX) {
    return { kind: "invalid", rule: "ORDER-3", reason: `the block has ${String(bytes)} bytes of user transactions` };
  }
  if (next === undefined || !hasRoom(terms, bytes, next)) return { kind: "valid" };
  return { kind: "invalid", rule: "ORDER-3", reason: `the block omits ${next.hash} although it would fit` };
}
