import type { Draft } from "./duties/drafts.ts";
import type { ClientSources, ScheduledDuty, State } from "./duties/duty.ts";
import type { ClientReader } from "./l1/reader.ts";

/**
 * Reads the state of the light client and of Crema. Rejects if the client's chain is unavailable, but tolerates
 * unavailable nodes. The contracts are reread only if the chain's head has changed since `last`.
 */
async function readState({ reader, stake, nodes, logger }: ClientSources, last?: State): Promise<State> {
  await stake.refresh();
  const final = nodes.newest().catch((error: unknown) => {
    logger.warn("no node is responding", { error });
    return [];
  });
  const head = await reader.head();
  const isSame = head.number === last?.head.number && head.time === last.head.time;
  const { client, newestCommittee } = isSame ? last : await readContracts(reader);
  return { head, client, newestCommittee, final: await final };
}

async function readContracts(reader: ClientReader): Promise<Pick<State, "client" | "newestCommittee">> {
  const [client, newestCommittee] = await Promise.all([reader.client(), reader.newestCommittee()]);
  return { client, newestCommittee };
}

/** Asks each duty which calls are needed. */
export class Rounds {
  readonly #duties: readonly ScheduledDuty[];
  readonly #sources: ClientSources;
  #last: State | undefined;
  /** Rounds so far. */
  #count = 0;

  constructor(sources: ClientSources, duties: readonly ScheduledDuty[]) {
    this.#sources = sources;
    this.#duties = duties;
  }

  /** Queues each duty's calls immediately, so that they do not wait for slower duties. */
  async run(put: (draft: Draft) => Promise<void>): Promise<State> {
    const { logger } = this.#sources;
    const state = (this.#last = await readState(this.#sources, this.#last));
    const round = this.#count++;
    for (const { name, draft, everyRounds = 1 } of this.#duties) {
      if (round % everyRounds !== 0) continue;
      try {
        for (const each of await draft(state)) await put(each);
      } catch (error) {
        logger.warn(`the duty "${name}" failed and will be retried`, { error });
      }
    }
    return state;
  }
}
