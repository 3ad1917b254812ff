import { sleep } from "../src/base/runtime/clock.ts";
import type { Balance } from "./balance.ts";
import type { RelayerContext } from "./context.ts";
import { PRIORITY, toIntent } from "./duties/drafts.ts";
import type { State } from "./duties/duty.ts";
import type { Operator } from "./operator.ts";
import type { IntentQueue } from "./queue.ts";
import { Rounds, type Put } from "./round.ts";
import type { Session } from "./session.ts";
import { createSources } from "./sources.ts";
import { neededAgain } from "./tx/neededAgain.ts";

const ROUND = "reading the contracts";

/** Runs a round every `pollMs` during a session, and queues the resulting calls. */
export class RoundLoop {
  readonly #context: RelayerContext;
  readonly #operator: Operator;
  readonly #balance: Balance;
  #state: State | undefined;
  #succeededAtMs = 0;

  constructor(context: RelayerContext, operator: Operator, balance: Balance) {
    this.#context = context;
    this.#operator = operator;
    this.#balance = balance;
  }

  /** The state in the last round. */
  get state(): State | undefined {
    return this.#state;
  }

  get succeededAtMs(): number {
    return this.#succeededAtMs;
  }

  /** Resolves when `ending` has aborted and the current round is over. */
  async run(session: Session, queue: IntentQueue, ending: AbortSignal): Promise<void> {
    const { config, ports, failures, clock, quietLogger } = this.#context;
    const sources = createSources(ports, config, session, quietLogger, () => this.#operator.isAdvanceAsked);
    const rounds = new Rounds(sources, ports.createDuties(sources), failures);
    const put = putInto(queue, session, ports.chain.chainId);
    // Another replica may have spent from the account since the last session.
    this.#balance.expire();
    while (!ending.aborted) {
      await this.#runOnce(rounds, put);
      await this.#balance.refresh();
      await sleep(clock, config.pollMs);
    }
  }

  async #runOnce(rounds: Rounds, put: Put): Promise<void> {
    const { metrics, failures, clock, quietLogger } = this.#context;
    try {
      if (!this.#operator.isDraining) {
        // A command that arrives during this round may be too late for it, so it is kept for the next one.
        const { isAdvanceAsked } = this.#operator;
        this.#state = await rounds.run(put);
        if (isAdvanceAsked && rounds.hasDecidedPost()) this.#operator.advanced();
      }
      failures.succeeded(ROUND);
      this.#succeededAtMs = clock.monotonicMs();
      metrics.round();
      metrics.progress(this.#state, clock.wallMs());
    } catch (error) {
      failures.failed(ROUND, error);
      quietLogger.warn("a round failed", { error });
    }
  }
}

/** Queues calls. Rejects if the sender has given up on one that later checkpoints depend on, so that it is reported. */
function putInto(queue: IntentQueue, { outbox }: Session, chainId: bigint): Put {
  return async (draft, { head }) => {
    const intent = neededAgain(outbox, chainId, toIntent(chainId, draft), head.number);
    await queue.put(intent);
    const record = outbox.intent(intent.id);
    if (draft.priority > PRIORITY.handover) return;
    if (record?.state === "reverted") throw new Error(`${intent.label} ${record.reason}: run the command "retry"`);
    if (record?.state === "dropped" && record.verdict === "unrecoverable") {
      throw new Error(`the chain refuses ${intent.label}: ${record.reason}`);
    }
  };
}
