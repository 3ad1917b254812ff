import { TokenBucket } from "../../../base/runtime/tokenBucket.ts";
import { envelopeBytes, type Mempool } from "../../mempool/mempool.ts";

/** The mean interval between blocks under a light load. Epochs, retention and swaps count blocks, and rely on it. */
export const BLOCK_INTERVAL_MS = 50;
/** The interval under a heavy load. */
export const BLOCK_INTERVAL_MS_MAX = 150;
/** How much unused time is saved up, so that a few blocks can follow each other at once. */
export const BURST_MS = 200;
/** LOAD-6: how far the bucket may fill while a leader waits for one more transaction. */
export const ARRIVAL_MS = BLOCK_INTERVAL_MS / 2;
/** LOAD-5: how long a leader waits for its parent to become final, and then for the gateways to tell their users. */
export const PARENT_MS_MAX = 80;
export const DELIVERY_MS = 8;
/** Each of these pending amounts adds a millisecond to the interval. */
const TRANSACTIONS_PER_MS = 10;
const BYTES_PER_MS = 20_000;

/**
 * LOAD-3: a token bucket of time, which every proposal drains. A small block costs as many signatures as a large one, so a busy network
 * makes fewer and larger blocks.
 */
export class Pacer {
  readonly #time = new TokenBucket(1_000, BURST_MS);

  proposed(mempool: Mempool, nowMs: number): void {
    const loadMs = mempool.entries.size / TRANSACTIONS_PER_MS + envelopeBytes(mempool) / BYTES_PER_MS;
    const intervalMs = Math.min(BLOCK_INTERVAL_MS_MAX, BLOCK_INTERVAL_MS + Math.floor(loadMs));
    // Members see different loads. With a larger debt, one of them would do the waiting for all, and blocks would come in bursts.
    this.#time.take(intervalMs, nowMs, -intervalMs);
  }

  /** How long the next block has to wait, unless it is full. */
  waitMs(nowMs: number): number {
    return Math.max(0, -this.#time.level(nowMs));
  }

  /**
   * LOAD-6: how long the next block may wait for one more transaction. If it left just before one arrived, that one would wait for a
   * whole interval. The time is not lost, because the bucket keeps it for the block after.
   */
  patienceMs(nowMs: number): number {
    return Math.max(0, ARRIVAL_MS - this.#time.level(nowMs));
  }
}
