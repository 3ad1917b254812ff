import { expectPresent } from "./assert.ts";

/**
 * Each payer's work runs in order of urgency. A check examines the payer itself while other peers wait for the result.
 * Checks are rare and always accepted, so a payer cannot block or delay its own check by flooding the queue.
 */
export type Urgency = "check" | "vote" | "block" | "bulk";
const URGENCIES: readonly Urgency[] = ["check", "vote", "block", "bulk"];

/** The thread that does the work. The simulator models its time. */
export interface Thread {
  /** Runs the work for a message of `bytes` bytes, and returns the elapsed milliseconds. */
  run(bytes: number, work: () => void): number;
  /** Calls `next` after all other pending events of the thread. */
  whenFree(next: () => void): void;
}

export const currentThread: Thread = {
  run: (_, work) => {
    const startedMs = performance.now();
    work();
    return performance.now() - startedMs;
  },
  whenFree: (next) => void setImmediate(next),
};

export interface WorkQueueOptions<Payer> {
  readonly thread: Thread;
  /** The maximum number of bytes in one payer's queue. */
  readonly bytesPerPayerMax: number;
  /** Called when a work item throws. It must not throw itself. */
  readonly onFault: (payer: Payer, error: unknown) => void;
}

interface Work {
  readonly bytes: number;
  readonly run: () => void;
}

interface Account {
  usedMs: number;
  bytes: number;
  readonly waiting: Record<Urgency, Work[]>;
}

/** How long the queue runs before it yields to the event loop. */
const SLICE_MS = 1;
/** The maximum number of entries in one payer's queue. */
export const WORK_PER_PAYER_MAX = 16_384;
/** The maximum number of tracked payers. The idle payer that has used the least time is evicted first. */
export const PAYERS_MAX = 4_096;

/**
 * Shares a thread fairly among payers, the peers that cause the work. The payer that has used the least time goes next.
 * A new or returning payer starts level with those already waiting, so it cannot save up time or benefit from a new
 * identity.
 */
export class WorkQueue<Payer> {
  readonly #options: WorkQueueOptions<Payer>;
  readonly #accounts = new Map<Payer, Account>();
  readonly #waiting = new Set<Payer>();
  /** Every waiting payer has used at least this much time. */
  #floorMs = 0;
  #isBusy = false;
  #isClosed = false;

  constructor(options: WorkQueueOptions<Payer>) {
    this.#options = options;
  }

  /** The total number of queued bytes. */
  get bytes(): number {
    return [...this.#waiting].reduce((sum, payer) => sum + (this.#accounts.get(payer)?.bytes ?? 0), 0);
  }

  /**
   * Returns false if the payer's queue is full. The caller should then stop reading from this payer for a moment. Bulk work of the
   * same payer is dropped first to make room. `work` must be short and synchronous.
   */
  offer(payer: Payer, urgency: Urgency, bytes: number, work: () => void): boolean {
    if (this.#isClosed) return false;
    const account = this.#account(payer);
    const { waiting } = account;
    if (!this.#hasRoom(account, bytes) && urgency !== "bulk") {
      for (const dropped of waiting.bulk.splice(0)) account.bytes -= dropped.bytes;
    }
    if (!this.#hasRoom(account, bytes) && urgency !== "check") return false;
    waiting[urgency].push({ bytes, run: work });
    account.bytes += bytes;
    if (!this.#waiting.has(payer)) {
      account.usedMs = Math.max(account.usedMs, this.#floorMs);
      this.#waiting.add(payer);
    }
    if (!this.#isBusy) this.#continue();
    return true;
  }

  /** Charges a payer for time that was spent on it elsewhere, for example by the network. */
  charge(payer: Payer, ms: number): void {
    this.#account(payer).usedMs += ms;
  }

  /** Drops all waiting work. */
  close(): void {
    this.#isClosed = true;
    this.#accounts.clear();
    this.#waiting.clear();
  }

  #hasRoom({ bytes, waiting }: Account, more: number): boolean {
    const count = URGENCIES.reduce((sum, urgency) => sum + waiting[urgency].length, 0);
    return count < WORK_PER_PAYER_MAX && (bytes === 0 || bytes + more <= this.#options.bytesPerPayerMax);
  }

  #account(payer: Payer): Account {
    const known = this.#accounts.get(payer);
    if (known !== undefined) return known;
    if (this.#accounts.size >= PAYERS_MAX) this.#forgetOne();
    const made: Account = { usedMs: this.#floorMs, bytes: 0, waiting: { check: [], vote: [], block: [], bulk: [] } };
    this.#accounts.set(payer, made);
    return made;
  }

  #forgetOne(): void {
    let least: { readonly payer: Payer; readonly usedMs: number } | undefined;
    for (const [payer, { usedMs }] of this.#accounts) {
      if (!this.#waiting.has(payer) && usedMs < (least?.usedMs ?? Infinity)) least = { payer, usedMs };
    }
    if (least !== undefined) this.#accounts.delete(least.payer);
  }

  #continue(): void {
    this.#isBusy = true;
    this.#options.thread.whenFree(() => {
      this.#slice();
    });
  }

  #slice(): void {
    let workedMs = 0;
    while (workedMs < SLICE_MS && this.#waiting.size > 0) workedMs += this.#next();
    if (this.#waiting.size > 0) this.#continue();
    else this.#isBusy = false;
  }

  #next(): number {
    const payer = this.#cheapest();
    const account = expectPresent(this.#accounts.get(payer), "the account of a waiting payer");
    const urgency = expectPresent(
      URGENCIES.find((each) => account.waiting[each].length > 0),
      "the work of a waiting payer",
    );
    const work = expectPresent(account.waiting[urgency].shift(), "work");
    account.bytes -= work.bytes;
    this.#floorMs = Math.max(this.#floorMs, account.usedMs);
    const usedMs = this.#options.thread.run(work.bytes, () => {
      try {
        work.run();
      } catch (error) {
        this.#options.onFault(payer, error);
      }
    });
    account.usedMs += usedMs;
    if (URGENCIES.every((each) => account.waiting[each].length === 0)) this.#waiting.delete(payer);
    return usedMs;
  }

  #cheapest(): Payer {
    let found: { readonly payer: Payer; readonly usedMs: number } | undefined;
    for (const payer of this.#waiting) {
      const usedMs = this.#accounts.get(payer)?.usedMs ?? Infinity;
      if (found === undefined || usedMs < found.usedMs) found = { payer, usedMs };
    }
    return expectPresent(found, "a waiting payer").payer;
  }
}
