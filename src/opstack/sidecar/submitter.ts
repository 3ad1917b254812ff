import type { Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { retryUntilAborted } from "../../base/runtime/retry.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import { LEASED_OVERHEAD_BYTES } from "../../protocol/Transaction.ts";
import type { Client } from "../../sdk/client.ts";
import { hasCode, ProblemError } from "../../sdk/errors.ts";
import type { Chain } from "../chain/confirmedChain.ts";
import type { Metrics } from "./metrics.ts";
import type { Obstacles } from "./obstacles.ts";

const RETRY_MS = 100;
/** Timeout after which an entry is resubmitted. Submission is idempotent. */
const SUBMISSION_MS = 30_000;
/** A node queues only a few large transactions from one sender, and refuses the rest. */
export const SUBMITTED_AT_ONCE = 4;
/** Entries up to this size are submitted without asking for the network's limit, unless one was refused. */
const SMALL_BYTES = 16 * 1024;
/** The limit is unverified, so a wrong answer must not last. */
const LIMIT_AGE_MS_MAX = 60_000;

export interface SubmitterPorts {
  readonly chain: Chain;
  readonly client: Pick<Client, "submit" | "status">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly obstacles: Obstacles;
  readonly metrics: Metrics;
  readonly signal: AbortSignal;
}

/** Submits the entries of a block to Crema, and knows how large they may be. */
export class Submitter {
  readonly #ports: SubmitterPorts;
  #limit: { readonly bytes: number; readonly askedMs: number } | undefined;
  #smallBytes = SMALL_BYTES;

  constructor(ports: SubmitterPorts) {
    this.#ports = ports;
  }

  /**
   * The size that an entry may have, with room for a lease. A small `wanted` is granted without asking the network. Rejects if no
   * endpoint responds.
   */
  async entryBytesMax(wanted: number, signal: AbortSignal): Promise<number> {
    if (wanted <= this.#smallBytes) return wanted;
    const known = this.#limit;
    if (known === undefined) return this.#ask(signal);
    // A block does not wait for this. If it fails, the next block asks again.
    if (this.#ports.clock.monotonicMs() - known.askedMs > LIMIT_AGE_MS_MAX)
      void this.#ask(this.#ports.signal).catch(() => undefined);
    return known.bytes;
  }

  async #ask(signal: AbortSignal): Promise<number> {
    const { client, clock } = this.#ports;
    const { limits } = await client.status({ signal });
    this.#limit = { bytes: limits.transactionBytesMax - LEASED_OVERHEAD_BYTES, askedMs: clock.monotonicMs() };
    return this.#limit.bytes;
  }

  /**
   * Submits until all entries are final or the signal aborts, because a node can lose an entry. Resolves to the node's words if
   * it finds an entry too large.
   */
  async submit(entries: readonly Uint8Array[], signal: AbortSignal): Promise<string | undefined> {
    const waiting = [...entries];
    let refusal: string | undefined;
    const work = async (): Promise<void> => {
      for (let entry = waiting.shift(); entry !== undefined && !isAborted(signal); entry = waiting.shift()) {
        const found = await this.#submitOne(entry, signal);
        refusal ??= found;
        if (refusal !== undefined) return;
      }
    };
    await Promise.all(Array.from({ length: SUBMITTED_AT_ONCE }, work));
    return refusal;
  }

  async #submitOne(entry: Uint8Array, signal: AbortSignal): Promise<string | undefined> {
    const { client, chain, obstacles, metrics, clock, logger } = this.#ports;
    const onFailure = (error: unknown): void => {
      logger.warn("Crema did not accept the block; retrying", { error });
      metrics.notTaken.inc();
      obstacles.notConfirmed(`Crema did not accept it: ${messageOf(error)}`);
    };
    const backoff = { firstMs: RETRY_MS, maxMs: RETRY_MS };
    try {
      await retryUntilAborted({ clock, signal, backoff, isTransient: (error) => !isTooLarge(error), onFailure }, () =>
        client.submit(chain.namespace, entry, { signal, timeoutMs: SUBMISSION_MS }),
      );
      return undefined;
    } catch (error) {
      if (!isTooLarge(error)) throw error;
      this.#smallBytes = 0;
      // A node's mempool can have a lower limit than the one in its status.
      const maximum = error instanceof ProblemError ? error.values["maximum"] : undefined;
      const askedMs = clock.monotonicMs();
      this.#limit = typeof maximum === "number" ? { bytes: maximum - LEASED_OVERHEAD_BYTES, askedMs } : undefined;
      return messageOf(error);
    }
  }
}

function isTooLarge(error: unknown): boolean {
  return hasCode(error, ["transaction-too-large", "request-too-large"]);
}
