import type { Hash } from "../../base/crypto/hash.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { retryUntilAborted } from "../../base/runtime/retry.ts";
import { aborted, isAborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import type { Client } from "../../sdk/client.ts";
import { ProblemError } from "../../sdk/errors.ts";
import type { Chain, InForce } from "../chain/confirmedChain.ts";
import * as Entry from "../chain/entry.ts";
import { pack, type Payload } from "../payload.ts";
import type { Checker } from "./checker.ts";
import type { Confirmed } from "./confirmed.ts";
import type { Halt } from "./halt.ts";
import type { Metrics } from "./metrics.ts";
import type { Obstacles } from "./obstacles.ts";
import type { Peers } from "./peers.ts";
import type { SigningJudge } from "./signingJudge.ts";
import { distance } from "./turn.ts";

/** Maximum number of blocks tracked as op-node's own. */
const OFFERED_MAX = 256;
const RETRY_MS = 100;
/** How long to retry a block that other checkers reject before dropping it, so that op-node can build a new one. */
const REFUSED_MS = 2_000;
/**
 * How long to wait for the block's parent to be confirmed. With p2p, op-node can have a confirmed block before this sidecar has
 * read it.
 */
const AHEAD_MS = 2_000;
/** Timeout after which the block is resubmitted. Submission is idempotent. */
const SUBMISSION_MS = 30_000;

/** The result for a block that op-node has offered. */
export type OfferResult =
  | { readonly kind: "confirmed" }
  /** Another block with the same number was confirmed. */
  | { readonly kind: "lost" }
  /** The block can never be confirmed. */
  | { readonly kind: "refused"; readonly reason: string };

export interface OffersPorts {
  readonly chain: Chain;
  readonly confirmed: Confirmed;
  readonly judge: SigningJudge;
  readonly peers: Peers;
  readonly client: Pick<Client, "submit">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly checker: Checker;
  readonly halt: Halt;
  readonly obstacles: Obstacles;
  readonly metrics: Metrics;
  /** TURN-1: how long a checker waits for each checker before it. */
  readonly standbyDelayMs: number;
  readonly signal: AbortSignal;
}

/** Gets the blocks of this sidecar's op-node confirmed, unless another sequencer's block is confirmed first. */
export class Offers {
  readonly #ports: OffersPorts;
  readonly #open = new Map<Hash, Promise<OfferResult>>();
  readonly #offered = new Set<Hash>();

  constructor(ports: OffersPorts) {
    this.#ports = ports;
  }

  /** Whether op-node has built this block itself. */
  isOwn(hash: Hash): boolean {
    return this.#offered.has(hash);
  }

  get inFlight(): number {
    return this.#open.size;
  }

  /**
   * TURN-2: resolves when a block with this number is confirmed. op-node does not wait that long and offers the same block
   * again, which then joins the attempt in progress.
   */
  offer(payload: Payload): Promise<OfferResult> {
    const { hash } = payload;
    const known = this.#open.get(hash);
    if (known !== undefined) return known;
    this.#offered.add(hash);
    keepNewest(this.#offered, OFFERED_MAX);
    const offerResult = this.#pursue(payload).finally(() => this.#open.delete(hash));
    this.#open.set(hash, offerResult);
    return offerResult;
  }

  async #pursue(payload: Payload): Promise<OfferResult> {
    const { confirmed, clock, signal } = this.#ports;
    await confirmed.until(() => confirmed.isCaughtUp, signal);
    const offeredMs = clock.wallMs();
    const limit = timeLimit(clock, AHEAD_MS, signal);
    await confirmed.until(() => confirmed.head.number + 1n >= payload.number, limit.signal);
    limit.end();
    for (;;) {
      if (isAborted(signal)) return { kind: "refused", reason: "the sidecar is stopping" };
      const offerResult = this.#resultOf(payload);
      if (offerResult !== undefined) return offerResult;
      const { settings } = confirmed;
      // Ends the attempt when a block with this number is confirmed, or when new settings invalidate the signatures.
      const attempt = new AbortController();
      const isOver = (): boolean => this.#resultOf(payload) !== undefined || confirmed.settings !== settings;
      const over = confirmed.until(isOver, AbortSignal.any([signal, attempt.signal]));
      const ended = over.then(() => {
        attempt.abort();
      });
      const refusal = await this.#attempt(payload, settings, offeredMs, attempt.signal);
      attempt.abort();
      await ended;
      if (refusal !== undefined) return { kind: "refused", reason: refusal };
    }
  }

  #resultOf({ number, parent, hash }: Payload): OfferResult | undefined {
    const { confirmed } = this.#ports;
    const { head } = confirmed;
    if (number <= head.number) return { kind: confirmed.hashAt(number) === hash ? "confirmed" : "lost" };
    const isNext = number === head.number + 1n && parent === head.hash;
    return isNext ? undefined : { kind: "refused", reason: "its parent is not the newest confirmed block" };
  }

  /** Resolves to undefined when the signal aborts, or to the reason why a retry cannot succeed. */
  async #attempt(
    payload: Payload,
    inForce: InForce | undefined,
    offeredMs: number,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { chain, checker, judge, peers, clock, confirmed, halt } = this.#ports;
    if (halt.reason !== undefined) return halt.reason;
    if (inForce === undefined) return "the chain has no settings yet";
    if (!confirmed.hasBegun) return "the chain's settings have to name a block to continue from";
    const own = checker.seat();
    if (own === undefined) return "this sidecar is not a checker";
    if (!confirmed.areSettingsFresh) return this.#pause(signal, "no checker has resubmitted the settings recently");
    const { settings, hash } = inForce;
    const beganMs = clock.monotonicMs();
    const verdict = await judge.judge(payload, signal);
    if (verdict.kind === "invalid") return `${verdict.rule}: ${verdict.reason}`;
    if (verdict.kind === "unknown") return this.#pause(signal, `it cannot be checked: ${verdict.reason}`);
    this.#measure("check", beganMs);

    const places = distance(own.place, confirmed.state.submitter, settings.checkers.length);
    const dueMs = Math.max(Number(payload.timestamp) * 1_000, offeredMs) + places * this.#ports.standbyDelayMs;
    // The checker whose turn it is submits at once, because op-node seals a block slightly before its time.
    if (places > 0) await sleep(clock, Math.max(0, dueMs - clock.wallMs()), signal);
    if (isAborted(signal)) return undefined;

    const askedMs = clock.monotonicMs();
    const { number, parent, hash: block } = payload;
    const statement = { number, parent, hash: block, settings: hash, body: pack(payload) };
    const signature = checker.sign(Entry.blockMessage(chain, statement, own.place));
    const entry = { kind: "block" as const, ...statement, signatures: [{ checker: own.place, signature }] };
    const others = await peers.collect(chain, settings, entry, settings.signatures - 1, signal);
    if (isAborted(signal)) return undefined;
    if (others === undefined) {
      await this.#pause(signal, "too few checkers have signed it");
      const isHopeless = clock.wallMs() - offeredMs > REFUSED_MS;
      return isHopeless && !isAborted(signal) ? "the other checkers did not sign it" : undefined;
    }
    this.#measure("signatures", askedMs);

    const submittedMs = clock.monotonicMs();
    const refusal = await this.#submit(
      Entry.encode({ ...entry, signatures: [...entry.signatures, ...others] }),
      signal,
    );
    if (refusal !== undefined) return refusal;
    this.#measure("confirmation", submittedMs);
    return undefined;
  }

  async #pause(signal: AbortSignal, cause: string): Promise<undefined> {
    if (!isAborted(signal)) this.#ports.obstacles.notConfirmed(cause);
    await sleep(this.#ports.clock, RETRY_MS, signal);
    return undefined;
  }

  /**
   * Submits until the signal aborts, because a node can lose the entry. Resolves to the reason if the entry can never be
   * accepted.
   */
  async #submit(entry: Uint8Array, signal: AbortSignal): Promise<string | undefined> {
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
    } catch (error) {
      if (!isTooLarge(error)) throw error;
      return `it is too large for Crema: ${error.problem.detail}`;
    }
    // The entry is final. The signal aborts as soon as this sidecar has read it.
    return aborted(signal);
  }

  #measure(step: "check" | "signatures" | "confirmation", sinceMs: number): void {
    const { metrics, clock } = this.#ports;
    metrics.stepSeconds.observe({ step }, (clock.monotonicMs() - sinceMs) / 1_000);
  }
}

function isTooLarge(error: unknown): error is ProblemError {
  return error instanceof ProblemError && error.code === "transaction-too-large";
}
