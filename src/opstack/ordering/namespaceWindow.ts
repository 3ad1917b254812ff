import { newestFor, oldestFor, type Candidate } from "./order.ts";
import type { Terms } from "./terms.ts";

type BlockTime = Pick<Terms, "timestamp">;

interface Entry {
  readonly candidate: Candidate;
  /** Time of the first block after which the nonce was used. */
  usedUpAt: bigint | undefined;
}

/** Transactions are kept for this many more seconds, because an earlier block may still be requested. */
const MARGIN_SECONDS = 10n;

/**
 * The user transactions that are still eligible for a block, in namespace order. They are not persisted, because only the last
 * minute of the namespace matters.
 */
export class NamespaceWindow {
  #entries: Entry[] = [];
  #fromMs: bigint;
  #readToMs = 0n;
  #newest = 0n;

  /** The first Crema block that is added must not be later than `fromMs`. */
  constructor(fromMs: bigint) {
    this.#fromMs = fromMs;
  }

  /** The time of the newest Crema block. */
  get readToMs(): bigint {
    return this.#readToMs;
  }

  /** Adds the transactions of the next Crema block. */
  add(timestampMs: bigint, candidates: readonly Candidate[]): void {
    for (const candidate of candidates) this.#entries.push({ candidate, usedUpAt: undefined });
    this.#readToMs = timestampMs;
  }

  /** Whether the window begins early enough for a block with this time. */
  beginsBefore(block: BlockTime): boolean {
    return this.#fromMs <= oldestFor(block);
  }

  /** Whether the window contains every transaction that a block with this timestamp must include. */
  isCompleteFor(block: BlockTime): boolean {
    return this.beginsBefore(block) && this.#readToMs > newestFor(block);
  }

  /** The transactions that a block with this timestamp may include. */
  candidatesFor({ timestamp }: BlockTime): readonly Candidate[] {
    if (timestamp < this.#newest) this.#goBackTo(timestamp);
    this.#newest = timestamp;
    this.#forget(timestamp - MARGIN_SECONDS);
    const isOpen = ({ candidate, usedUpAt }: Entry): boolean =>
      usedUpAt === undefined && candidate.timestampMs >= oldestFor({ timestamp });
    return this.#entries.filter(isOpen).map(({ candidate }) => candidate);
  }

  /** Like `candidatesFor`, but with those whose nonce was used, so that it does not depend on what this process has seen. */
  allFor(block: BlockTime): readonly Candidate[] {
    const oldestMs = oldestFor(block);
    return this.#entries.map(({ candidate }) => candidate).filter(({ timestampMs }) => timestampMs >= oldestMs);
  }

  /** Marks transactions whose nonce was used, so that their senders' accounts are not read again. */
  useUp({ timestamp }: BlockTime, isUsedUp: (candidate: Candidate) => boolean): void {
    for (const entry of this.#entries) if (isUsedUp(entry.candidate)) entry.usedUpAt ??= timestamp;
  }

  /** Makes the transactions of abandoned blocks eligible again. */
  #goBackTo(timestamp: bigint): void {
    for (const entry of this.#entries) if ((entry.usedUpAt ?? 0n) > timestamp) entry.usedUpAt = undefined;
  }

  #forget(timestamp: bigint): void {
    const oldestMs = oldestFor({ timestamp });
    if (oldestMs <= this.#fromMs) return;
    this.#fromMs = oldestMs;
    this.#entries = this.#entries.filter(({ candidate }) => candidate.timestampMs >= oldestMs);
  }
}
