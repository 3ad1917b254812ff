import type { Clock } from "../../base/runtime/clock.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import type { SubmitOutcome } from "../../protocol/api/submission.ts";
import type { Transaction } from "../../protocol/Transaction.ts";
import type { Fetcher } from "../sync/fetcher.ts";
import { RETRY_AFTER_MS } from "./submissions.ts";

/** How long to look for a member that accepts a relayed transaction. */
const RELAY_TIMEOUT_MS = 5_000;
const UNREACHABLE: SubmitOutcome = {
  kind: "not-ready",
  reason: "no committee member is reachable",
  retryAfterMs: RETRY_AFTER_MS,
};

interface Answered {
  readonly outcome: SubmitOutcome;
  /** The name of the source. */
  readonly by: string;
}

/** GOSSIP-4: passes transactions to members. Their answers cannot be verified, so it relies on no single one. */
export class Relay {
  readonly #clock: Clock;
  readonly #fetcher: Fetcher;

  constructor(clock: Clock, fetcher: Fetcher) {
    this.#clock = clock;
    this.#fetcher = fetcher;
  }

  /** An answer after which the user would not try again gets a second opinion. */
  async submit(transaction: Transaction, signal: AbortSignal): Promise<SubmitOutcome> {
    const first = await this.#ask(transaction, signal);
    if (first === undefined) return UNREACHABLE;
    if (isHopeful(first.outcome) || this.#fetcher.sources.length < 2) return first.outcome;
    const second = await this.#ask(transaction, signal, first.by);
    // A refusal must not contradict a member that says that it holds the transaction.
    const isBetter = second !== undefined && (first.outcome.kind !== "duplicate" || second.outcome.kind === "accepted");
    return (isBetter ? second : first).outcome;
  }

  async resend(transaction: Transaction, signal: AbortSignal): Promise<void> {
    await this.#ask(transaction, signal);
  }

  async #ask(transaction: Transaction, signal: AbortSignal, except?: string): Promise<Answered | undefined> {
    const limit = timeLimit(this.#clock, RELAY_TIMEOUT_MS, signal);
    const answered = await this.#fetcher.get<Answered>({
      question: { kind: "submit", transaction },
      judge: (given, { name }) => {
        const isOutcome = name !== except && given.kind === "submitted" && given.outcome.kind !== "not-ready";
        return isOutcome ? { value: { outcome: given.outcome, by: name } } : "useless";
      },
      // All rank alike, because a member that always answers would otherwise become the favourite.
      first: () => this.#fetcher.sources.map(({ name }) => name).filter((name) => name !== except),
      signal: limit.signal,
      patienceMs: RETRY_AFTER_MS,
      roundsMax: except === undefined ? Infinity : 1,
    });
    limit.end();
    return answered;
  }
}

function isHopeful({ kind }: SubmitOutcome): boolean {
  return kind === "accepted" || kind === "overloaded";
}
