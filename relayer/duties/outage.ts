import * as Header from "../../src/protocol/Header.ts";
import * as Checkpoint from "../../src/protocol/lightclient/checkpoint.ts";
import { DAY_SECONDS, isHalted, secondsToDay, type ClientState } from "../l1/reader.ts";
import { ancestorOf } from "../nodes/nodes.ts";
import { standalone } from "./drafts.ts";
import type { Duty, State } from "./duty.ts";
import { encodeCall } from "./encode.ts";

/** L1 blocks in a day. */
export const DAY_BLOCKS = 7_200n;

/** The inputs of `isOutage`. */
export interface OutageInputs {
  readonly client: ClientState;
  /** The block of L1's latest checkpoint. */
  readonly latest: Header.Header;
  /** The highest final height reported by any node. */
  readonly finalizedHeight: bigint;
  readonly head: State["head"];
  /** The L1 block up to which an outage was recorded; 0 if there was none. */
  readonly recordedUpTo: bigint;
}

/**
 * HOUSE-6: there is an outage if the latest checkpoint or its L1 anchor is a day old. If the nodes have a newer block
 * that L1 would accept, the relayer posts that block instead.
 */
export function isOutage({ client, latest, finalizedHeight, head, recordedUpTo }: OutageInputs): boolean {
  if (client.height === 0n) return false;
  if (finalizedHeight > client.height && !isHalted(client, head.time)) return false;
  const isOld = head.time >= client.freshAt + DAY_SECONDS || head.number >= latest.l1Number + DAY_BLOCKS;
  return isOld && (recordedUpTo === 0n || head.number >= recordedUpTo + DAY_BLOCKS);
}

/** HOUSE-6: records an outage, so that rollups can continue with their L1 entries. */
export const recordOutage: Duty = async ({ client, head, final }, { l1, nodes, contracts, policy, preflight }) => {
  const [newest] = final;
  if (!policy.recordOutages || newest === undefined) return [];
  const latest = (await ancestorOf(newest.header, client.height, nodes))?.header;
  if (latest === undefined) return [];
  const recordedUpTo = await l1.outageAfter(Header.hash(latest));
  if (!isOutage({ client, latest, finalizedHeight: newest.header.height, head, recordedUpTo })) return [];
  const data = encodeCall("Outages", "record", [Checkpoint.of(latest), latest]);
  // OUTAGE-1: an anchor must also be old by the clock, which only the contract can estimate.
  if ((await preflight(contracts.outages, data)).kind === "refused") return [];
  return [standalone(`outage-${secondsToDay(head.time).toString()}`, contracts.outages, data, "outage")];
};
