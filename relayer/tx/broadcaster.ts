import type { Clock } from "../../src/base/runtime/clock.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import type { BroadcastOutcome } from "./broadcastOutcome.ts";
import type { Chain } from "./chain.ts";
import { isRuledOut, addOutcome, type FeeFeedback } from "./feePolicy.ts";
import { lastAttempt, type Attempt, type SlotRecord } from "./records.ts";
import type { BroadcastResult } from "./sendState.ts";

export interface BroadcasterPorts {
  readonly chain: Pick<Chain, "broadcast">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly observer: { broadcast(outcome: string): void };
  /** Throws if this process has lost the key. */
  readonly assertHeld: () => void;
}

/** Sends signed transactions to every endpoint, and remembers the responses for each nonce. */
export class Broadcaster {
  readonly #ports: BroadcasterPorts;
  readonly #results = new Map<number, BroadcastResult>();

  constructor(ports: BroadcasterPorts) {
    this.#ports = ports;
  }

  lastResult(nonce: number): BroadcastResult | undefined {
    return this.#results.get(nonce);
  }

  forget(nonce: number): void {
    this.#results.delete(nonce);
  }

  /**
   * Broadcasts the slot's newest transaction and returns the outcome. FEE-5: if nodes reject its fee, this falls back
   * to earlier transactions for the same call, so that one of them stays in the mempools.
   */
  async send(slot: SlotRecord): Promise<BroadcastOutcome> {
    const { intentId } = lastAttempt(slot);
    let newest: BroadcastOutcome = "unreached";
    let feedback: FeeFeedback = {};
    for (const attempt of slot.attempts.toReversed()) {
      if (attempt.intentId !== intentId || isRuledOut(feedback, attempt.fees)) continue;
      const outcome = await this.#send(slot.nonce, attempt);
      if (outcome === "unreached") {
        const last = {
          atMs: this.#ports.clock.monotonicMs(),
          outcome,
          feedback: this.lastResult(slot.nonce)?.feedback ?? {},
        };
        if (newest === "unreached") this.#results.set(slot.nonce, last);
        break;
      }
      if (newest === "unreached") newest = outcome;
      feedback = addOutcome(feedback, attempt.fees, outcome);
      this.#results.set(slot.nonce, { atMs: this.#ports.clock.monotonicMs(), outcome: newest, feedback });
      if (feedback.held !== undefined) break;
    }
    return newest;
  }

  async #send(nonce: number, { raw, hash }: Attempt): Promise<BroadcastOutcome> {
    const { chain, logger, observer, assertHeld } = this.#ports;
    assertHeld();
    const { outcome, messages } = await chain.broadcast(raw);
    observer.broadcast(outcome);
    const fields = { nonce, hash, outcome, messages };
    if (outcome === "accepted" || outcome === "known") logger.debug("transaction broadcast", fields);
    else if (outcome === "unreached") logger.warn("transaction reached no endpoint", fields);
    else logger.warn("transaction refused", fields);
    return outcome;
  }
}
