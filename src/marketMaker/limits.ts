import type { Hex } from "../base/codec/hex.ts";
import type { MarketMakerConfig } from "./config.ts";

/** The market maker rejected a request without locking anything. */
export class RefusalError extends Error {
  override readonly name = "RefusalError";
  readonly code: RefusalCode;
  readonly values: Readonly<Record<string, string | number>>;
  /** How long to wait before retrying, or undefined if a retry cannot help. */
  readonly retryAfterMs: number | undefined;

  constructor(
    code: RefusalCode,
    message: string,
    values: Readonly<Record<string, string | number>> = {},
    retryAfterMs?: number,
  ) {
    super(message);
    this.code = code;
    this.values = values;
    this.retryAfterMs = retryAfterMs;
  }
}

/** A refusal that is likely to pass within seconds. */
export function notReady(message: string): RefusalError {
  return new RefusalError("not-ready", message, {}, 1_000);
}

export type RefusalCode =
  | "malformed-request"
  | "wrong-signature"
  | "wrong-time"
  | "unknown-pair"
  /** The price or a chain is unavailable, or the process is still starting. */
  | "not-ready"
  /** The taker wants more than the price allows. `amount` is the market maker's offer. */
  | "price"
  /** The amount exceeds the maximum per swap or the available liquidity. */
  | "too-much"
  | "too-little"
  | "no-tokens"
  | "too-many-swaps";

export type LimitSettings = Pick<
  MarketMakerConfig,
  "takers" | "openMax" | "openPerStrangerMax" | "abandonedPerHourMax"
>;

const HOUR_MS = 3_600_000;
const RETRY_MS = 10_000;

/**
 * SWAP-5: limits the cost of serving strangers. An abandoned swap costs gas and ties up tokens for an epoch, so there is a
 * limit on each stranger's open swaps, and a shared hourly limit on abandoned ones.
 */
export class Limits {
  readonly #config: LimitSettings;
  readonly #known: ReadonlySet<Hex>;
  /** Refund times of unlisted takers' swaps. */
  #abandonedAtMs: readonly number[] = [];

  constructor(config: LimitSettings) {
    this.#config = config;
    this.#known = new Set(config.takers);
  }

  /** Throws `RefusalError` if the taker has to wait. `open` lists the taker of each open swap. */
  check(taker: Hex, open: readonly Hex[], nowMs: number): void {
    const { openMax, openPerStrangerMax, abandonedPerHourMax } = this.#config;
    const refuse = (message: string, retryAfterMs = RETRY_MS): never => {
      throw new RefusalError("too-many-swaps", message, {}, retryAfterMs);
    };
    if (open.length >= openMax) refuse("too many swaps are open");
    if (this.#known.has(taker)) return;
    if (open.filter((each) => each === taker).length >= openPerStrangerMax) {
      refuse("this account has reached its limit of open swaps");
    }
    this.#abandonedAtMs = this.#abandonedAtMs.filter((atMs) => nowMs - atMs < HOUR_MS);
    // Any open swap may still be abandoned.
    const waiting = open.filter((each) => !this.#known.has(each)).length;
    if (this.#abandonedAtMs.length + waiting >= abandonedPerHourMax) {
      refuse(
        "too many swaps were abandoned recently",
        waiting > 0 ? RETRY_MS : HOUR_MS / Math.max(1, abandonedPerHourMax),
      );
    }
  }

  /** Records a swap that was refunded. */
  abandoned(taker: Hex, nowMs: number): void {
    if (!this.#known.has(taker)) this.#abandonedAtMs = [...this.#abandonedAtMs, nowMs];
  }
}
