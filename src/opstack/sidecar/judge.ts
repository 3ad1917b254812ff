import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import { aborted, isAborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import type { BlockCheck, Verdict } from "../checks/blockCheck.ts";
import type { Payload } from "../payload.ts";

/** How long a checker tries to reach a verdict. */
export const PATIENCE_MS = 3_000;
const BACKOFF: Backoff = { firstMs: 50, maxMs: 400 };
/** Maximum number of cached verdicts. Caching helps because op-node and other sidecars repeat their requests. */
const VERDICTS_MAX = 256;
/** Verdicts expire, because L1 can reorganize, and an L1 node can be wrong for a while. */
export const VERDICT_AGE_MS_MAX = 10_000;

const TIMED_OUT: Verdict = { kind: "unknown", reason: "the check timed out" };

interface Known {
  readonly verdict: Promise<Verdict>;
  readonly askedMs: number;
}

export interface JudgePorts {
  readonly check: BlockCheck;
  readonly clock: Clock;
  /** Aborts all checks. */
  readonly signal: AbortSignal;
  /** Returns the reason if blocks with this timestamp (in seconds) cannot be checked at all. */
  readonly obstacle: (timestamp: bigint) => string | undefined;
}

/**
 * Checks each payload once, and repeats the check while the verdict is `unknown`. Verdicts are cached by the whole payload,
 * because an invalid payload can claim the hash of a valid block.
 */
export class Judge {
  readonly #ports: JudgePorts;
  readonly #verdicts = new Map<Hash, Known>();
  /** Hashing a large payload is slow, so its hash is cached. */
  readonly #keys = new WeakMap<Payload, Hash>();

  constructor(ports: JudgePorts) {
    this.#ports = ports;
  }

  /** The verdict is `unknown` if there is none after three seconds, or when the signal aborts. */
  async judge(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    const key = this.#keys.get(payload) ?? keccakHash(new TextEncoder().encode(JSON.stringify(payload.envelope)));
    this.#keys.set(payload, key);
    const known = this.#verdicts.get(key);
    const isRecent = known !== undefined && this.#ports.clock.monotonicMs() - known.askedMs < VERDICT_AGE_MS_MAX;
    const verdict = isRecent ? known.verdict : this.#remember(key, payload);
    // The check outlives this call, because other callers may be waiting for the same verdict.
    const limit = timeLimit(this.#ports.clock, 2 * PATIENCE_MS, signal);
    const first = await Promise.race([verdict, aborted(limit.signal)]);
    limit.end();
    return first ?? TIMED_OUT;
  }

  #remember(key: Hash, payload: Payload): Promise<Verdict> {
    const verdict = this.#ask(payload).then((found) => {
      if (found.kind === "unknown") this.#verdicts.delete(key);
      return found;
    });
    setNewest(this.#verdicts, key, { verdict, askedMs: this.#ports.clock.monotonicMs() }, VERDICTS_MAX);
    return verdict;
  }

  async #ask(payload: Payload): Promise<Verdict> {
    const { clock, signal, obstacle } = this.#ports;
    const limit = timeLimit(clock, PATIENCE_MS, signal);
    let verdict = TIMED_OUT;
    for (let attempts = 1; !isAborted(limit.signal); attempts++) {
      const reason = obstacle(payload.timestamp);
      verdict = reason === undefined ? await this.#check(payload, limit.signal) : { kind: "unknown", reason };
      if (verdict.kind !== "unknown") break;
      await sleep(clock, backoffMs(BACKOFF, attempts), limit.signal);
    }
    limit.end();
    return verdict;
  }

  async #check(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    try {
      return await this.#ports.check.check(payload, signal);
    } catch (error) {
      return { kind: "unknown", reason: messageOf(error) };
    }
  }
}
