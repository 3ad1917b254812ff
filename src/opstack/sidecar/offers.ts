import type { Hash } from "../../base/crypto/hash.ts";
import { sleep } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import { aborted, isAborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import { assemblyId, type InForce } from "../chain/confirmedChain.ts";
import * as Entry from "../chain/entry.ts";
import { partBytesFor, split } from "../chain/parts.ts";
import { entryFormat } from "../chain/switches.ts";
import type { Flashblocks } from "../flashblocks/flashblocks.ts";
import { BINARY_BYTES_MAX, pack, packBinary, type Payload } from "../payload.ts";
import type { Checker, Seat } from "./checker.ts";
import type { Confirmed } from "./confirmed.ts";
import type { Halt } from "./halt.ts";
import type { Peers } from "./peers.ts";
import { waitForRivals } from "./rivals.ts";
import type { RollCall } from "./rollCall.ts";
import type { SigningJudge } from "./signingJudge.ts";
import { Submitter, type SubmitterPorts } from "./submitter.ts";
import { distance } from "./turn.ts";

/** Maximum number of blocks tracked as op-node's own. */
const OFFERED_MAX = 256;
/** During an outage, op-node builds one block after another on the same parent. Only this many are pursued at once. */
export const OPEN_MAX = 8;
const RETRY_MS = 100;
/** How long to retry a block that other checkers reject before dropping it, so that op-node can build a new one. */
const REFUSED_MS = 2_000;
/**
 * How long to wait for the block's parent to be confirmed. With p2p, op-node can have a confirmed block before this sidecar has
 * read it.
 */
const AHEAD_MS = 2_000;
const FORMAT_REMEDY = "the owner can allow larger blocks with `crema op-sidecar settings --entry-format 2`";

/** The result for a block that op-node has offered. */
export type OfferResult =
  | { readonly kind: "confirmed" }
  /** Another block with the same number was confirmed. */
  | { readonly kind: "lost" }
  /** The block can never be confirmed. */
  | { readonly kind: "refused"; readonly reason: string };

interface Times {
  /** By the wall clock. */
  readonly offeredMs: number;
  /** When the other checkers were first asked, by the monotonic clock. */
  firstAskedMs: number | undefined;
}

/** The result for a block that made room for a newer one. op-node has stopped waiting for it. */
export const SUPERSEDED: OfferResult = { kind: "refused", reason: "op-node has built newer blocks" };

interface Open {
  readonly result: Promise<OfferResult>;
  readonly control: AbortController;
}

export interface OffersPorts extends SubmitterPorts {
  readonly confirmed: Confirmed;
  readonly judge: SigningJudge;
  readonly peers: Peers;
  readonly checker: Checker;
  readonly halt: Halt;
  readonly rollCall: RollCall;
  readonly flashblocks?: Pick<Flashblocks, "standBack"> | undefined;
  /** TURN-1: how long a checker waits for each checker before it. */
  readonly standbyDelayMs: number;
}

/** Gets the blocks of this sidecar's op-node confirmed, unless another sequencer's block is confirmed first. */
export class Offers {
  readonly #ports: OffersPorts;
  readonly #open = new Map<Hash, Open>();
  readonly #offered = new Set<Hash>();
  readonly #submitter: Submitter;
  /** Whether a block with several parts is on its way. */
  #isSplitting = false;

  constructor(ports: OffersPorts) {
    this.#ports = ports;
    this.#submitter = new Submitter(ports);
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
    if (known !== undefined) return known.result;
    this.#offered.add(hash);
    keepNewest(this.#offered, OFFERED_MAX);
    // The oldest block stays, because some of its parts may be final already (PART-5).
    const [, second] = this.#open.values();
    if (this.#open.size >= OPEN_MAX) second?.control.abort();
    const control = new AbortController();
    const result = this.#pursue(payload, control.signal).finally(() => this.#open.delete(hash));
    this.#open.set(hash, { result, control });
    return result;
  }

  async #pursue(payload: Payload, superseded: AbortSignal): Promise<OfferResult> {
    const { confirmed, clock } = this.#ports;
    const signal = AbortSignal.any([this.#ports.signal, superseded]);
    await confirmed.until(() => confirmed.isCaughtUp, signal);
    const times: Times = { offeredMs: clock.wallMs(), firstAskedMs: undefined };
    const limit = timeLimit(clock, AHEAD_MS, signal);
    await confirmed.until(() => confirmed.head.number + 1n >= payload.number, limit.signal);
    limit.end();
    for (;;) {
      if (isAborted(superseded)) return SUPERSEDED;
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
      const { leaving } = this.#ports.rollCall;
      const refusal = await this.#attempt(payload, settings, times, AbortSignal.any([attempt.signal, leaving]));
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
    times: Times,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { checker, judge, clock, confirmed, halt, rollCall } = this.#ports;
    const stop = halt.reason ?? rollCall.away;
    if (stop !== undefined) return stop;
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
    const objection = await rollCall.objection(payload);
    if (objection !== undefined) return this.#pause(signal, objection);

    const places = distance(own.place, confirmed.state.submitter, settings.checkers.length);
    const dueMs = Math.max(Number(payload.timestamp) * 1_000, times.offeredMs) + places * this.#ports.standbyDelayMs;
    // The checker whose turn it is submits at once, because op-node seals a block slightly before its time.
    if (places > 0) {
      await sleep(clock, Math.max(0, dueMs - clock.wallMs()), signal);
      await this.#ports.flashblocks?.standBack(payload, dueMs, signal);
    }
    if (isAborted(signal)) return undefined;

    const statement = await this.#statementOf(payload, hash, own, signal).catch((error: unknown) =>
      this.#pause(signal, `Crema's size limit is not known: ${messageOf(error)}`),
    );
    if (typeof statement !== "object") return statement;
    const isSplit = (statement.layout?.digests.length ?? 1) > 1;
    if (places > 0) await waitForRivals(this.#ports, { place: own.place, isSplit }, signal);
    if (isAborted(signal)) return undefined;
    if (!isSplit) return this.#publish(statement, own, times, signal);
    // PART-5: op-node builds another block when it tires of waiting. If that replaced the first, neither might ever be complete.
    while (this.#isSplitting && !isAborted(signal)) await sleep(clock, RETRY_MS, signal);
    if (isAborted(signal)) return undefined;
    this.#isSplitting = true;
    try {
      return await this.#publish(statement, own, times, signal);
    } finally {
      this.#isSplitting = false;
    }
  }

  /** Packs the block in the format that the settings demand. Resolves to the reason if it is too large. */
  async #statementOf(
    payload: Payload,
    settings: Hash,
    own: Seat,
    signal: AbortSignal,
  ): Promise<Entry.BlockStatement | string> {
    const { confirmed, clock } = this.#ports;
    const { number, parent, hash, timestamp } = payload;
    const { signatures } = own.settings;
    const isSplittable = entryFormat(own.settings, timestamp) === 2;
    const body = isSplittable ? packBinary(payload) : pack(payload);
    if (body === undefined) return `it is larger than ${String(BINARY_BYTES_MAX)} bytes: lower the chain's gas limit`;
    const limit = await this.#submitter.entryBytesMax(body.length + Entry.partOverhead(signatures, 1), signal);
    const statement = { number, parent, hash, settings, body };
    const tooLarge = `it is too large for Crema, with ${String(body.length)} bytes`;
    if (!isSplittable) {
      // Just below the limit, it depends on the lease, and Crema's nodes decide.
      return body.length > limit ? `${tooLarge} where an entry holds ${String(limit)}: ${FORMAT_REMEDY}` : statement;
    }
    const partBytes = partBytesFor(body.length, signatures, limit);
    if (partBytes === undefined) return `${tooLarge} in ${String(Entry.PARTS_MAX)} parts: lower the chain's gas limit`;
    const next = (confirmed.state.assemblies.get(own.place)?.round ?? 0n) + 1n;
    const nowMs = BigInt(Math.floor(clock.wallMs()));
    // Someone with this checker's key may have used up the rounds for this height.
    return { ...statement, layout: Entry.layoutOf(body, partBytes, BigInt.asUintN(64, next > nowMs ? next : nowMs)) };
  }

  /** Collects the signatures, and submits the block. Resolves like `#attempt`. */
  async #publish(
    statement: Entry.BlockStatement,
    { place, settings }: Seat,
    times: Times,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { chain, checker, peers, clock, confirmed } = this.#ports;
    const askedMs = clock.monotonicMs();
    const firstAskedMs = (times.firstAskedMs ??= askedMs);
    const signature = checker.sign(Entry.blockMessage(chain, statement, place));
    const request = { kind: "block" as const, ...statement, signatures: [{ checker: place, signature }] };
    const others = await peers.collect(chain, settings, request, settings.signatures - 1, signal);
    if (isAborted(signal)) return undefined;
    if (others === undefined) {
      await this.#pause(signal, "too few checkers have signed it");
      const isHopeless = clock.monotonicMs() - firstAskedMs > REFUSED_MS;
      return isHopeless && !isAborted(signal) ? "the other checkers did not sign it" : undefined;
    }
    this.#measure("signatures", askedMs);

    const submittedMs = clock.monotonicMs();
    const entry = { ...request, signatures: [...request.signatures, ...others] };
    const { layout } = entry;
    const entries: readonly Entry.Entry[] = layout === undefined ? [entry] : split(entry, layout);
    const refusal = await this.#submitter.submit(entries.map(Entry.encode), signal);
    if (refusal !== undefined) {
      // In format 2, the next attempt uses the limit that the node has named.
      return layout ? this.#pause(signal, refusal) : `it is too large for Crema (${refusal}): ${FORMAT_REMEDY}`;
    }
    // The entries are final. The signal aborts as soon as this sidecar has read them, unless a late part has replaced them.
    if (layout === undefined || entries.length === 1) await aborted(signal);
    else {
      const id = assemblyId(chain, entry, place);
      await confirmed.until(() => {
        const held = confirmed.state.assemblies.get(place);
        return held !== undefined && held.id !== id && held.round >= layout.round;
      }, signal);
      if (!isAborted(signal)) return this.#pause(signal, "another block with this sidecar's key replaced its parts");
    }
    this.#measure("confirmation", submittedMs);
    return undefined;
  }

  async #pause(signal: AbortSignal, cause: string): Promise<undefined> {
    if (!isAborted(signal)) this.#ports.obstacles.notConfirmed(cause);
    await sleep(this.#ports.clock, RETRY_MS, signal);
    return undefined;
  }

  #measure(step: "check" | "signatures" | "confirmation", sinceMs: number): void {
    const { metrics, clock } = this.#ports;
    metrics.stepSeconds.observe({ step }, (clock.monotonicMs() - sinceMs) / 1_000);
  }
}
