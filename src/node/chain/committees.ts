import type { L1View } from "../../l1/follower/l1View.ts";
import type { Committee } from "../../protocol/Committee.ts";
import type { CommitteeId } from "../../protocol/scalars.ts";
import type { ChainStore } from "./chainStore.ts";

/** Finds committees. It stores each one that it returns, so that a node can restart while L1 is unreachable. */
export class Committees {
  readonly #chain: ChainStore;
  readonly #l1: L1View;

  constructor(chain: ChainStore, l1: L1View) {
    this.#chain = chain;
    this.#l1 = l1;
  }

  /** Prefers L1 to the stored copy, because L1 has the latest addresses. */
  async get(id: CommitteeId): Promise<Committee | undefined> {
    const known = this.#l1.committee(id);
    const kept = await this.#chain.committee(id);
    if (known !== undefined && kept === undefined) await this.#chain.saveCommittee(known);
    return known ?? kept;
  }
}
