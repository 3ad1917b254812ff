import type { Clock } from "../base/runtime/clock.ts";
import { messageOf } from "../base/runtime/errors.ts";
import type { Logger } from "../base/runtime/logger.ts";
import { retryUntilAborted, type Backoff } from "../base/runtime/retry.ts";
import { withoutRepeats } from "../base/runtime/withoutRepeats.ts";
import { Height } from "../protocol/scalars.ts";
import type { Client } from "../sdk/client.ts";
import { staleCrema } from "../sdk/service/cremaProblems.ts";
import { HANDOVER_MS_MAX, type Swap } from "../sdk/swaps/contract.ts";
import { EpochReader, NO_SIGNER } from "../sdk/swaps/epochReader.ts";
import { lastHandoverBefore } from "../sdk/swaps/outcome.ts";
import type { EscrowChain } from "./escrowChain.ts";

export interface EpochsPorts {
  readonly client: Pick<Client, "status" | "follow">;
  readonly epochLength: bigint;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Called whenever a reader has read more blocks. */
  readonly onProgress: () => void;
}

const BEHIND_MS_MAX = 10_000;
const READ_BACKOFF: Backoff = { firstMs: 3_000, maxMs: 3_000 };
/** Minimum time between two downloads of a completed epoch. */
const REREAD_MS = 60_000;

/** Reads namespace 0, where secrets are published. There is one reader for the current epoch, and one for each epoch with open swaps. */
export class Epochs {
  readonly #ports: EpochsPorts;
  /** By the handover that precedes the epoch. */
  readonly #readers = new Map<Height, EpochReader>();
  readonly #readAtMs = new WeakMap<EpochReader, number>();
  /** Why a reader's last attempt failed, until it makes progress again. */
  readonly #readFailures = new WeakMap<EpochReader, string>();
  readonly #retryLogger: Logger;
  /** The latest final block that has been read. */
  #newest = { height: Height(0n), timestamp: 0, signer: NO_SIGNER };

  constructor(ports: EpochsPorts) {
    this.#ports = ports;
    this.#retryLogger = withoutRepeats(ports.logger, ports.clock);
  }

  /** Starts to follow Crema from the beginning of its current epoch. */
  async start(): Promise<void> {
    const { client, epochLength } = this.#ports;
    const { height } = await client.status();
    this.#readerAbove(Height((height / epochLength) * epochLength));
  }

  get height(): Height {
    return this.#newest.height;
  }

  /** Whether the latest known Crema block is recent. If it is not, the time that a swap has left is unknown. */
  get isCurrent(): boolean {
    return Math.abs(this.#ports.clock.wallMs() - this.#newest.timestamp) < BEHIND_MS_MAX;
  }

  get problems(): readonly string[] {
    const { clock } = this.#ports;
    const { timestamp } = this.#newest;
    const problems = timestamp === 0 ? [] : [...staleCrema(clock.wallMs() - timestamp, BEHIND_MS_MAX)];
    if (timestamp - clock.wallMs() >= BEHIND_MS_MAX) problems.push("this machine's clock is behind Crema's");
    for (const reader of this.#readers.values()) {
      const reason = this.#readFailures.get(reader);
      if (reason !== undefined) problems.push(`Crema's blocks above ${String(reader.above)} cannot be read: ${reason}`);
    }
    return problems;
  }

  /** SWAP-6: whether the chain's light client can settle new swaps, or may still be waiting for a recent handover. */
  isClientReady(chain: EscrowChain): boolean {
    const isHandingOver = this.#ports.clock.wallMs() - this.#newest.signer.sinceMs < HANDOVER_MS_MAX;
    return this.canSettle(chain) || (chain.isClientLive && isHandingOver);
  }

  /** Whether the chain's light client accepts the certificates of Crema's latest block. */
  canSettle({ isClientLive, committee }: EscrowChain): boolean {
    return isClientLive && committee >= this.#newest.signer.committee;
  }

  /** Returns the reader of the epoch in which the swap's secret counts, and starts it if there is none. */
  readerFor({ until }: Swap): EpochReader {
    return this.#readerAbove(lastHandoverBefore(until, this.#ports.epochLength));
  }

  /** Keeps only the current epoch and the epochs of these swaps in memory. */
  keepOnly(swaps: readonly Swap[]): void {
    const needed = new Set(swaps.map(({ until }) => lastHandoverBefore(until, this.#ports.epochLength)));
    for (const [above, reader] of this.#readers) {
      if (!needed.has(above) && reader.isWhole) this.#readers.delete(above);
    }
  }

  /**
   * Discards a completed epoch, unless it was read recently, so that it is downloaded again. A resume may have replaced its
   * blocks, and a reader that has finished would never notice.
   */
  discard(reader: EpochReader): void {
    const ageMs = this.#ports.clock.monotonicMs() - (this.#readAtMs.get(reader) ?? 0);
    const isCached = reader.isWhole && this.#readers.get(reader.above) === reader;
    if (isCached && ageMs >= REREAD_MS) this.#readers.delete(reader.above);
  }

  #readerAbove(above: Height): EpochReader {
    const { client, epochLength } = this.#ports;
    const known = this.#readers.get(above);
    if (known !== undefined) return known;
    const reader = new EpochReader(client, above, epochLength);
    this.#readers.set(above, reader);
    this.#readAtMs.set(reader, this.#ports.clock.monotonicMs());
    reader.onProgress(() => {
      const { height, timestamp, signer, handover } = reader;
      this.#readFailures.delete(reader);
      if (timestamp >= this.#newest.timestamp) this.#newest = { height, timestamp, signer };
      // Follow the chain into the next epoch.
      if (height === handover && height === this.height) this.#readerAbove(handover);
      this.#ports.onProgress();
    });
    void this.#readOn(reader);
    return reader;
  }

  async #readOn(reader: EpochReader): Promise<void> {
    const { clock, signal } = this.#ports;
    const onFailure = (error: unknown): void => {
      this.#readFailures.set(reader, messageOf(error));
      this.#retryLogger.warn("failed to read namespace 0; retrying", { above: reader.above, error });
    };
    // Locked tokens depend on this reader, so it never gives up. The status shows why it fails.
    const options = { clock, signal, backoff: READ_BACKOFF, isTransient: () => true, onFailure };
    await retryUntilAborted(options, async () => {
      while (!signal.aborted && !reader.isWhole) await reader.read(signal);
    });
  }
}
