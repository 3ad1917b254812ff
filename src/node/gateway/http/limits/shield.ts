import type { Clock } from "../../../../base/runtime/clock.ts";
import { setNewest } from "../../../../base/runtime/keepNewest.ts";
import type { SubmitOutcome } from "../../../../protocol/api/submission.ts";
import { usesLease } from "../../../../protocol/Transaction.ts";

/** How long the gateway refuses a sender by itself. */
export const SHIELD_MS = 100;
/** It does so once the node has had no room for this many of the sender's transactions in a row. */
export const REFUSALS_MIN = 16;
const SENDERS_MAX = 10_000;

type Overloaded = Extract<SubmitOutcome, { kind: "overloaded" }>;

/** STREAM-4: keeps a sender that floods a full node from costing that node any time. */
export class Shield {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #senders = new Map<
    string,
    { readonly refusals: number; readonly atMs: number; readonly last: Overloaded }
  >();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** A lease has room of its own, so an address counts as two senders. */
  static senderOf(address: string, envelopes: readonly Uint8Array[]): string {
    return `${address} ${envelopes.some(usesLease) ? "leased" : "free"}`;
  }

  /** The outcome to give without asking the node, if any. */
  refusal(sender: string): Overloaded | undefined {
    const known = this.#senders.get(sender);
    if (known === undefined || known.refusals < REFUSALS_MIN) return undefined;
    return this.#clock.monotonicMs() < known.atMs + SHIELD_MS ? known.last : undefined;
  }

  /** Called with the node's outcomes for one submission or batch. */
  heard(sender: string, outcomes: readonly SubmitOutcome[]): void {
    const full = outcomes.filter((outcome) => outcome.kind === "overloaded");
    const [last] = full;
    if (outcomes.some(({ kind }) => kind === "accepted")) this.#senders.delete(sender);
    else if (last !== undefined) {
      const refusals = (this.#senders.get(sender)?.refusals ?? 0) + full.length;
      setNewest(this.#senders, sender, { refusals, atMs: this.#clock.monotonicMs(), last }, SENDERS_MAX);
    }
  }
}
