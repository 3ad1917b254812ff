import { setNewest } from "../src/base/runtime/keepNewest.ts";
import { PRIORITY, type Draft } from "./duties/drafts.ts";
import type { ClientSources, ScheduledDuty, State } from "./duties/duty.ts";
import { Failures } from "./failures.ts";
import type { ClientReader } from "./l1/reader.ts";

/** Queues a call that a duty has decided on in `state`. */
export type Put = (draft: Draft, state: State) => Promise<void>;

/** How many pieces of evidence can wait for the queue to come back. The oldest is dropped first. */
export const UNQUEUED_MAX = 256;

const EVENTS = "reading L1's finalized events";
const NODES = "asking the nodes";
const dutyNamed = (name: string): string => `the duty "${name}"`;

/** Asks each duty which calls are needed. Whatever fails in a round, the rest of the round goes on if it can. */
export class Rounds {
  readonly #duties: readonly ScheduledDuty[];
  readonly #sources: Pick<ClientSources, "reader" | "stake" | "nodes" | "logger">;
  readonly #failures: Failures;
  /** Evidence that the queue did not take, by label. Unlike other calls, it is drafted only once. */
  readonly #unqueued = new Map<string, Draft>();
  #last: State | undefined;
  /** Rounds so far. */
  #count = 0;

  constructor(
    sources: Pick<ClientSources, "reader" | "stake" | "nodes" | "logger">,
    duties: readonly ScheduledDuty[],
    failures = new Failures(),
  ) {
    this.#sources = sources;
    this.#duties = duties;
    this.#failures = failures;
  }

  /**
   * Queues each duty's calls immediately, so that they do not wait for slower duties. Rejects only if the client's
   * chain is unavailable, or if no committee is known because L1 is.
   */
  async run(put: Put): Promise<State> {
    const state = (this.#last = await this.#readState());
    const round = this.#count++;
    for (const { name, draft, everyRounds = 1 } of this.#duties) {
      const part = dutyNamed(name);
      if (round % everyRounds !== 0 && !this.#failures.has(part)) continue;
      await this.#attempt(part, async () => this.#putAll(await draft(state), state, put));
    }
    await this.#attempt("queueing evidence", () => this.#putAll([...this.#unqueued.values()], state, put));
    return state;
  }

  /** Whether the last round got as far as deciding which block to post. */
  hasDecidedPost(): boolean {
    return ![EVENTS, NODES, dutyNamed("post")].some((part) => this.#failures.has(part));
  }

  /** The contracts are reread only if the chain's head has changed. */
  async #readState(): Promise<State> {
    const { reader, nodes } = this.#sources;
    const last = this.#last;
    await this.#refreshStake();
    const final = this.#attempt(NODES, () => nodes.newest(), "no node is responding");
    const head = await reader.head();
    const isSame = head.number === last?.head.number && head.time === last.head.time;
    const { client, newestCommittee } = isSame ? last : await readContracts(reader);
    return { head, client, newestCommittee, final: (await final) ?? [] };
  }

  /** What was read earlier stays true, because it is final. So the known committees' blocks can still be posted. */
  async #refreshStake(): Promise<void> {
    const { stake, logger } = this.#sources;
    try {
      await stake.refresh();
      this.#failures.succeeded(EVENTS);
    } catch (error) {
      if (stake.newestCommittees(1).length === 0) throw error;
      this.#failures.failed(EVENTS, error);
      logger.warn(`${EVENTS} failed and will be retried`, { error });
    }
  }

  /** Tries every call, and then rejects with the first error. */
  async #putAll(drafts: readonly Draft[], state: State, put: Put): Promise<void> {
    const errors: unknown[] = [];
    for (const draft of drafts) {
      try {
        await put(draft, state);
        this.#unqueued.delete(draft.label);
      } catch (error) {
        errors.push(error);
        if (draft.priority === PRIORITY.evidence) setNewest(this.#unqueued, draft.label, draft, UNQUEUED_MAX);
      }
    }
    if (errors.length > 0) throw errors[0];
  }

  async #attempt<T>(
    part: string,
    work: () => Promise<T>,
    warning = `${part} failed and will be retried`,
  ): Promise<T | undefined> {
    try {
      const result = await work();
      this.#failures.succeeded(part);
      return result;
    } catch (error) {
      this.#failures.failed(part, error);
      this.#sources.logger.warn(warning, { error });
      return undefined;
    }
  }
}

async function readContracts(reader: ClientReader): Promise<Pick<State, "client" | "newestCommittee">> {
  const [client, newestCommittee] = await Promise.all([reader.client(), reader.newestCommittee()]);
  return { client, newestCommittee };
}
