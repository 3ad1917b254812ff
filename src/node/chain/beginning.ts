import * as Header from "../../protocol/Header.ts";
import * as History from "../../protocol/History.ts";
import { Epoch, type CommitteeId } from "../../protocol/scalars.ts";
import type { ChainStore } from "./chainStore.ts";

/** The epoch and the committee of the next block. */
export interface Beginning {
  readonly epoch: Epoch;
  readonly committee: CommitteeId;
}

/** REC-1, RESUME-5: a resume at the tip overrides the epoch and committee that the tip implies. */
export function beginningOf(chain: ChainStore): Beginning {
  const tip = chain.tip?.header ?? chain.genesis;
  const taken = chain.resumes.findLast(({ block }) => block === Header.hash(tip));
  if (taken !== undefined) return { epoch: taken.epoch, committee: taken.committee };
  if (!Header.isHandover(tip)) return { epoch: tip.epoch, committee: tip.committee };
  return { epoch: Epoch(tip.epoch + 1n), committee: tip.nextCommittee };
}

/** The history frontier of all stored blocks. */
export function historyOf({ tip, genesis }: ChainStore): History.History {
  return tip?.history ?? History.append(History.EMPTY, Header.hash(genesis));
}
