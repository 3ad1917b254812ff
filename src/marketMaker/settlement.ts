import { expectPresent } from "../base/runtime/assert.ts";
import type { Clock } from "../base/runtime/clock.ts";
import type { Logger } from "../base/runtime/logger.ts";
import { backoffMs, type Backoff } from "../base/runtime/retry.ts";
import * as HandoverIndex from "../protocol/HandoverIndex.ts";
import type { Client } from "../sdk/client.ts";
import { describeRefusal, type LegState } from "../sdk/swaps/contract.ts";
import { proveClosed, provePublished, type SwapOutcome } from "../sdk/swaps/outcome.ts";
import { swapToJson } from "../sdk/swaps/quote.ts";
import { isAtRisk, type Book, type Entry } from "./book.ts";
import type { Epochs } from "./epochs.ts";
import type { EscrowChain, Side } from "./escrowChain.ts";
import type { Limits } from "./limits.ts";
import { isSettled, nextSteps, type EndCall, type Sight, type Step } from "./nextSteps.ts";
import type { Observer, SwapResult } from "./observer.ts";
import { callUnder, strategyAfter, type Strategy } from "./strategies.ts";

export interface SettlementPorts {
  readonly book: Book;
  readonly epochs: Epochs;
  readonly limits: Limits;
  readonly client: Pick<Client, "status" | "follow" | "submit" | "waitForFinality" | "proveTransaction">;
  readonly epochLength: bigint;
  readonly quoteAgeMaxMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly observer: Observer;
  readonly signal: AbortSignal;
}

/** How long a settled swap is kept in case a chain loses a confirmed block. */
const KEEP_MS = 600_000;
const SUBMIT_TIMEOUT_MS = 20_000;
const STEP_BACKOFF: Backoff = { firstMs: 500, maxMs: 30_000 };
/** How long a finished proof is shared. This is shorter than the pause before a retry. */
const PROOF_AGE_MS = STEP_BACKOFF.firstMs / 2;
/** How long the market maker retries a transfer to a taker once its own tokens are safe. Anyone can still settle the leg later. */
const GIVE_UP_MS = 30 * 86_400_000;

/** Carries out what `nextSteps` decides: publishes secrets, ends legs, and removes the swaps that are over. */
export class Settlement {
  readonly #ports: SettlementPorts;

  constructor(ports: SettlementPorts) {
    this.#ports = ports;
  }

  /** Polls a chain, and advances the open swaps if it has a new confirmed block. */
  async look(chain: EscrowChain): Promise<void> {
    const { book, limits, clock } = this.#ports;
    const sides = book.all.flatMap((entry) =>
      ([0, 1] as const).flatMap((leg): (Side & { readonly entry: Entry })[] => {
        const state = entry.legs[leg];
        const hasEnded = state === "released" || state === "refunded";
        return entry.chains[leg] === chain && !hasEnded ? [{ id: entry.record.id, leg, entry }] : [];
      }),
    );
    const states = await chain.look(sides);
    if (states === undefined) return;
    for (const side of sides) {
      const { entry, leg } = side;
      entry.legs[leg] = states.get(side);
      // A late lock reopens a swap that seemed to be over.
      if (entry.legs[leg] === "locked") entry.overAtMs = undefined;
      // Every refund counts as abandoned, because a taker who locks too late costs as much as one who never locks.
      if (leg === 1 && entry.legs[1] === "refunded" && !entry.isLastLook) {
        limits.abandoned(entry.record.swap.legs[0].payer, clock.monotonicMs());
      }
    }
    this.step();
  }

  /** Starts the next steps of all open swaps. */
  step(): void {
    const { book, epochs, clock, signal } = this.#ports;
    if (signal.aborted) return;
    const nowMs = clock.monotonicMs();
    for (const entry of book.all) {
      if (entry.overAtMs === undefined) for (const next of this.#nextSteps(entry)) this.#perform(entry, next, nowMs);
      else if (nowMs - entry.overAtMs >= KEEP_MS) this.#lookAgain(entry);
    }
    epochs.keepOnly(book.open.map(({ record }) => record.swap));
  }

  #nextSteps({ record, legs, chains }: Entry): readonly Step[] {
    // Avoid downloading an old epoch if the legs alone determine the result.
    if (legs.includes(undefined)) return [];
    if (isSettled(legs)) return [{ kind: "over" }];
    const { epochs, epochLength } = this.#ports;
    const reader = epochs.readerFor(record.swap);
    const sight: Sight = {
      legs,
      height: reader.height,
      // Only the first occurrence matters, and the response to a submission may refer to a later one.
      secretAt: reader.published(record.swap.key)?.height,
      canBeLocked: chains[1].sender.isUnused(record.nonce),
    };
    return nextSteps(record.swap, sight, epochLength);
  }

  #perform(entry: Entry, next: Step, nowMs: number): void {
    if (next.kind !== "over") entry.isLastLook = false;
    switch (next.kind) {
      case "publish":
        if (this.#mayPublish(entry)) void this.#attempt(entry, "publish", nowMs, () => this.#publish(entry));
        return;
      case "end":
        if (this.#shouldGiveUp(entry)) {
          const terms = JSON.stringify(swapToJson(entry.record.swap));
          this.#ports.logger.warn("giving up on a transfer to a taker", { swap: entry.record.id, terms });
          this.#ports.book.remove(entry);
          return;
        }
        void this.#attempt(entry, `${next.call} ${String(next.leg)}`, nowMs, (failures) =>
          this.#end(entry, next.leg, next.call, strategyAfter(failures)),
        );
        return;
      case "over":
        this.#over(entry, nowMs);
    }
  }

  #mayPublish({ record, legs, chains, confirmed }: Entry): boolean {
    const { epochs, clock, quoteAgeMaxMs } = this.#ports;
    if (!epochs.isCurrent || epochs.height >= record.swap.until) return false;
    // The secret is already final, and the reader is about to reach it.
    if (confirmed !== undefined && confirmed.header.height > epochs.height) return false;
    if (legs.includes("released")) return true;
    // `until` is a height, so without an age limit a stall of Crema would give the taker a free option on the price.
    const isFresh = clock.wallMs() - record.quotedAtMs <= quoteAgeMaxMs;
    return isFresh && chains.every((chain) => epochs.canSettle(chain));
  }

  #shouldGiveUp(entry: Entry): boolean {
    const ageMs = this.#ports.clock.wallMs() - entry.record.quotedAtMs;
    return !isAtRisk(entry) && entry.failures.size > 0 && ageMs > GIVE_UP_MS;
  }

  /** Runs one attempt of a step at a time, with exponential backoff after failures. */
  async #attempt(entry: Entry, name: string, nowMs: number, work: (failures: number) => Promise<void>): Promise<void> {
    const { clock, logger, observer } = this.#ports;
    const { busy, failures, record } = entry;
    const { count = 0, retryAtMs = 0 } = failures.get(name) ?? {};
    if (busy.has(name) || nowMs < retryAtMs) return;
    busy.add(name);
    try {
      await work(count);
      failures.delete(name);
    } catch (error) {
      const pauseMs = backoffMs(STEP_BACKOFF, count + 1);
      failures.set(name, { count: count + 1, retryAtMs: clock.monotonicMs() + pauseMs });
      observer.failed(name.replace(/ .*/, ""));
      logger.warn("a swap step failed; retrying", {
        swap: record.id,
        step: name,
        attempt: count + 1,
        reason: describeRefusal(error),
      });
    } finally {
      busy.delete(name);
    }
  }

  /** SWAP-3: called only once both legs are locked in confirmed blocks. A secret that arrives late pays neither leg. */
  async #publish(entry: Entry): Promise<void> {
    const { client } = this.#ports;
    const { confirmation } = await client.submit(HandoverIndex.LISTED, entry.record.secret, {
      timeoutMs: SUBMIT_TIMEOUT_MS,
    });
    entry.confirmed = confirmation;
    this.step();
  }

  async #end(entry: Entry, leg: 0 | 1, wanted: EndCall, strategy: Strategy): Promise<void> {
    const { epochs } = this.#ports;
    const { record, chains, legs } = entry;
    const chain = chains[leg];
    const key = `${record.id}:${String(leg)}`;
    if (chain.sender.isPending(key)) return;
    const reader = epochs.readerFor(record.swap);
    const call = callUnder(strategy, wanted, reader.isWhole);
    const checkpointsOf = strategy.isByCheckpoint ? chain : undefined;
    try {
      const rest = call === "giveBack" ? [] : [(await this.#prove(entry, call, checkpointsOf)).proof];
      await chain.transact(key, chain.callFor(record.swap, leg, call, rest), () => legs[leg] === "locked");
    } catch (error) {
      // A resume may have replaced the block that confirmed the secret.
      entry.confirmed = undefined;
      if (strategy.isLastResort && isAtRisk(entry)) epochs.discard(reader);
      throw error;
    }
  }

  /** Both legs share one proof, unless it depends on one chain's checkpoints. */
  #prove(entry: Entry, call: "release" | "close", chain: EscrowChain | undefined): Promise<SwapOutcome> {
    const { client, epochs, clock } = this.#ports;
    const { record, proofs } = entry;
    const { swap } = record;
    const name = `${call} ${chain?.name ?? ""}`;
    const known = proofs.get(name);
    if (known !== undefined) return known;
    const options = chain === undefined ? {} : { checkpoints: chain.checkpoints };
    const reader = epochs.readerFor(swap);
    const prove = async (): Promise<SwapOutcome> => {
      if (call === "close") return proveClosed(client, reader.tree, swap, options);
      const published = reader.published(swap.key);
      entry.confirmed ??= await client.waitForFinality(
        HandoverIndex.LISTED,
        expectPresent(published, "the published secret").hash,
        { timeoutMs: SUBMIT_TIMEOUT_MS },
      );
      return provePublished(client, entry.confirmed, options);
    };
    // Proofs go stale, so the next retry builds a new one.
    const proof = prove().finally(() => {
      clock.setTimer(PROOF_AGE_MS, () => proofs.delete(name));
    });
    proofs.set(name, proof);
    return proof;
  }

  #over(entry: Entry, nowMs: number): void {
    const { logger, observer } = this.#ports;
    const { record, legs } = entry;
    if (entry.isLastLook) {
      this.#ports.book.remove(entry);
      return;
    }
    entry.overAtMs = nowMs;
    const result = resultOf(legs);
    observer.ended(result);
    if (result === "unequal")
      logger.error("only one leg of a swap was paid", { swap: record.id, legs: legs.join(", ") });
    else logger.info(`swap ${result}`, { swap: record.id });
  }

  /** Reads both legs again, in case a chain has lost a block since the swap was settled. */
  #lookAgain(entry: Entry): void {
    [entry.overAtMs, entry.isLastLook] = [undefined, true];
    entry.legs.fill(undefined);
  }
}

function resultOf([taker, own]: readonly (LegState | undefined)[]): SwapResult {
  if (taker === "released" && own === "released") return "paid";
  if (taker === "released" || own === "released") return "unequal";
  return taker === "none" ? "abandoned" : "refunded";
}
