import type { Interface } from "ethers";

import { toHash } from "../../base/crypto/hash.ts";
import { CommitteeId, Epoch, FIRST_COMMITTEE, Height, NO_COMMITTEE } from "../../protocol/scalars.ts";
import type { EventLog } from "../rpc/l1Data.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import type { AppliedResume } from "./l1View.ts";

export const LIGHT_CLIENT_EVENTS = ["CommitteeTookOver", "LightClientFroze", "ResumeApplied"] as const;

/** How many applied resumes are kept. Each takes days, so the limit is unlikely to be reached. */
const RESUMES_MAX = 256;

/** The state derived from the light client's rare events. Checkpoints are too frequent to read in full. */
export interface LightClientFold {
  /** The committee whose blocks are accepted; 0 before the first is installed. */
  committee: CommitteeId;
  isFrozen: boolean;
  /** Committees with a lower id are no longer trusted. */
  trustedFrom: CommitteeId;
  /** ETH-15: oldest first. */
  readonly resumes: AppliedResume[];
}

export function emptyLightClient(): LightClientFold {
  return { committee: NO_COMMITTEE, isFrozen: false, trustedFrom: FIRST_COMMITTEE, resumes: [] };
}

/** `newest` is the newest committee at the time of the event. */
export function applyLightClientEvent(
  fold: LightClientFold,
  lightClient: Interface,
  log: EventLog,
  newest: CommitteeId,
): void {
  const event = lightClient.parseLog({ topics: [...log.topics], data: log.data });
  const read = (name: string): bigint => BigInt(String(event?.args[name]));
  switch (event?.name ?? "") {
    case "CommitteeTookOver":
      fold.committee = CommitteeId(read("committee"));
      return;
    case "LightClientFroze":
      [fold.isFrozen, fold.trustedFrom] = [true, CommitteeId(newest + 1n)];
      return;
    case "ResumeApplied": {
      const committee = CommitteeId(read("committee"));
      const block = toHash(String(event?.args["blockHash"]));
      [fold.isFrozen, fold.trustedFrom] = [false, committee];
      fold.resumes.push({ epoch: Epoch(read("epoch")), block, committee, height: Height(log.resumedHeight ?? 0n) });
      fold.resumes.splice(0, Math.max(0, fold.resumes.length - RESUMES_MAX));
      return;
    }
    default:
      throw new L1DataError(`L1LightClient emitted an unknown event in L1 block ${String(log.blockNumber)}`);
  }
}
