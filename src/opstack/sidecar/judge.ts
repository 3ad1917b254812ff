import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import { aborted, isAborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import { unknown, VALID, type BlockCheck, type Unknown, type Verdict } from "../checks/blockCheck.ts";
import type { Payload } from "../payload.ts";
import type { Unjudged } from "./unjudged.ts";

/** How long a checker tries to reach a verdict. */
export const PATIENCE_MS = 3_000;
const BACKOFF: Backoff = { firstMs: 50, maxMs: 400 };
/** Maximum number of cached verdicts. Caching helps because op-node and other sidecars repeat their requests. */
const VERDICTS_MAX = 256;
/** Verdicts expire, because L1 can reorganize, and an L1 node can be wrong for a while. */
export const VERDICT_AGE_MS_MAX = 10_000;

const TIMED_OUT = unknown("the check timed out");
/** Hashing a large payload is slow, so its hash is cached. */
const KEYS = new WeakMap<Payload, Hash>();

/** How far a check has got. */
interface Progress {
  latest: Verdict | undefined;
}

interface Known {
  readonly verdict: Promise<Verdict>;
  readonly progress: Progress;
  readonly askedMs: number;
}

export interface JudgePorts {
  readonly check: BlockCheck;
  readonly clock: Clock;
  /** Aborts all checks. */
  readonly signal: AbortSignal;
  /** Returns the reason if blocks with this timestamp (in seconds) cannot be checked at all. */
  readonly obstacle: (timestamp: bigint) => string | undefined;
  /** Notifies when a check is worth repeating at once. */
  readonly changed?: Notifier;
  readonly unjudged?: Pick<Unjudged, "gaveUp">;
  /** Set if the blocks are confirmed already, so that DERIVE-10 applies. */
  readonly reader?: {
    /** A block that this judge has found valid needs no second check. */
    readonly checker: Judge;
    readonly trusted: (payload: Payload, verdict: Unknown) => void;
  };
}

/**
 * Checks each payload once, and repeats the check while the verdict is `unknown`. Verdicts are cached by the whole payload,
 * because an invalid payload can claim the hash of a valid block.
 */
export class Judge {
  readonly #ports: JudgePorts;
  readonly #verdicts = new Map<Hash, Known>();
  readonly #changed: Notifier;

  constructor(ports: JudgePorts) {
    this.#ports = ports;
    this.#changed = ports.changed ?? new Notifier();
  }

  /** The verdict is `unknown` if there is none after three seconds, or when the signal aborts. */
  async judge(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    const { clock, reader } = this.#ports;
    const key = KEYS.get(payload) ?? keccakHash(new TextEncoder().encode(JSON.stringify(payload.envelope)));
    KEYS.set(payload, key);
    if (reader !== undefined && reader.checker.#recent(key)?.progress.latest?.kind === "valid") return VALID;
    const { verdict, progress } = this.#recent(key) ?? this.#remember(key, payload);
    // The check outlives this call, because other callers may be waiting for the same verdict.
    const limit = timeLimit(clock, 2 * PATIENCE_MS, signal);
    const first = await Promise.race([verdict, aborted(limit.signal)]);
    limit.end();
    return first ?? (progress.latest?.kind === "unknown" ? progress.latest : TIMED_OUT);
  }

  #recent(key: Hash): Known | undefined {
    const known = this.#verdicts.get(key);
    return known && this.#ports.clock.monotonicMs() - known.askedMs < VERDICT_AGE_MS_MAX ? known : undefined;
  }

  #remember(key: Hash, payload: Payload): Known {
    const { clock, signal, unjudged } = this.#ports;
    const progress: Progress = { latest: undefined };
    const verdict = this.#ask(payload, progress).then((found) => {
      if (found.kind !== "unknown") return found;
      this.#verdicts.delete(key);
      if (!isAborted(signal)) unjudged?.gaveUp(payload.number, found);
      return found;
    });
    const known = { verdict, progress, askedMs: clock.monotonicMs() };
    setNewest(this.#verdicts, key, known, VERDICTS_MAX);
    return known;
  }

  async #ask(payload: Payload, progress: Progress): Promise<Verdict> {
    const { clock, signal, obstacle, reader } = this.#ports;
    const limit = timeLimit(clock, PATIENCE_MS, signal);
    for (let attempts = 1; !isAborted(limit.signal); attempts++) {
      const since = this.#changed.count;
      const reason = obstacle(payload.timestamp);
      const verdict = reason === undefined ? await this.#check(payload, limit.signal) : unknown(reason, "settings");
      // An attempt that was cut short says less than the one before it.
      if (verdict.kind !== "unknown" || !isAborted(limit.signal)) progress.latest = verdict;
      else progress.latest ??= verdict;
      if (verdict.kind !== "unknown") break;
      if (reader !== undefined && verdict.ifConfirmed?.kind === "valid") {
        reader.trusted(payload, verdict);
        progress.latest = VALID;
        break;
      }
      await this.#changed.wait({ signal: limit.signal, since, timeout: { clock, ms: backoffMs(BACKOFF, attempts) } });
    }
    limit.end();
    const verdict = progress.latest ?? TIMED_OUT;
    // op-node has had its time to offer a block that would explain the difference.
    return reader !== undefined && verdict.kind === "unknown" ? (verdict.ifConfirmed ?? verdict) : verdict;
  }

  async #check(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    try {
      return await this.#ports.check.check(payload, signal);
    } catch (error) {
      return unknown(messageOf(error));
    }
  }
}
