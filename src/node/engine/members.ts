import { equalBytes } from "../../base/codec/hex.ts";
import * as ClusterConfig from "../../protocol/ClusterConfig.ts";
import type { Committee } from "../../protocol/Committee.ts";
import { shardLayout, type ShardLayout } from "../../protocol/dispersal/shardLayout.ts";
import type { Epoch } from "../../protocol/scalars.ts";
import { peerIdFromKey, type PeerId } from "../network/transport.ts";

/** The committee of one epoch, with the network identities of its members. */
export interface Members {
  readonly epoch: Epoch;
  readonly committee: Committee;
  /** The committee index of this node. */
  readonly seat: number;
  readonly layout: ShardLayout;
  /** Ordered by committee index. Several members may share one identity (PEERS-2). */
  peers: readonly PeerId[];
}

/** PEERS-3: updates the network identities. A member may change its transport key during an epoch. */
export function updatePeers(members: Members, committee: Committee): void {
  members.peers = committee.members.map((member) => peerIdFromKey(member.transportKey));
}

/** Undefined if this BLS key is not in the committee. */
export function membersOf(
  epoch: Epoch,
  committee: Committee,
  config: ClusterConfig.ClusterConfig,
  ownKey: Uint8Array,
): Members | undefined {
  const seat = committee.members.findIndex((member) => equalBytes(member.key, ownKey));
  if (seat === -1) return undefined;
  const weights = committee.members.map((member) => member.weight);
  const layout = shardLayout(weights, ClusterConfig.shardCount(config, weights.length));
  const members: Members = { epoch, committee, seat, layout, peers: [] };
  updatePeers(members, committee);
  return members;
}
