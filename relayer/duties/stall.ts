import { CommitteeId } from "../../src/protocol/scalars.ts";
import { isHalted } from "../l1/reader.ts";
import { standalone } from "./drafts.ts";
import type { Duty } from "./duty.ts";
import { committeeArguments, encodeCall } from "./encode.ts";
import { decidePost } from "./post.ts";

/** How long the relayer must itself have seen the nodes answer without a new block, by L1's clock. */
export const WATCHED_SECONDS = 3_600n;
/** A longer time between two looks means that this machine was asleep, or that a development chain has skipped ahead. */
export const LOOK_SECONDS_MAX = 300n;

/**
 * HOUSE-16: freezes a light client whose committee has stopped, so that the chain can be resumed. L1 allows that whenever a
 * handover is overdue, even if only the relayers were away. A freeze costs four days, so the relayer wants to see the stall.
 */
export function createFreezeStalled(): Duty {
  let seen: { readonly height: bigint; readonly time: bigint; readonly seconds: bigint } | undefined;
  return async (state, sources) => {
    const { client, head, final } = state;
    const { stake, contracts, preflight } = sources;
    const newest = final[0]?.header;
    // A resume may take the chain back to a lower height.
    if (isHalted(client, head.time)) seen = undefined;
    if (newest === undefined || isHalted(client, head.time)) return [];
    const step = head.time - (seen?.time ?? head.time);
    const isCounted = step > 0n && step <= LOOK_SECONDS_MAX;
    // A lower height only means that the node with the newest block did not answer.
    seen =
      seen !== undefined && newest.height <= seen.height
        ? { ...seen, time: head.time, seconds: seen.seconds + (isCounted ? step : 0n) }
        : { height: newest.height, time: head.time, seconds: 0n };
    if (seen.seconds < WATCHED_SECONDS || newest.height < client.height) return [];

    const waiting = stake.committee(CommitteeId(client.committee + 1n));
    const canHandOver = newest.committee > client.committee || (await decidePost(state, sources)).kind === "handover";
    if (waiting === undefined || canHandOver) return [];
    const data = encodeCall("L1LightClient", "freezeStalled", [waiting.id, ...committeeArguments(waiting)]);
    // It is too early, or the contract is of release 0.1.0.
    if ((await preflight(contracts.lightClient, data)).kind === "refused") return [];
    return [standalone(`freeze-stalled-${String(waiting.id)}`, contracts.lightClient, data, "freeze")];
  };
}
