import * as Committee from "../../protocol/Committee.ts";
import { peerIdFromKey, type DisconnectReason, type PeerStatus } from "../network/transport.ts";

/** What the connections to the other members say about a node's health. */

const REASONS: Readonly<Partial<Record<DisconnectReason, string>>> = {
  "wrong-genesis": "on a network with another genesis",
  "wrong-version": "running another version of the protocol",
  "wrong-key": "replaced by another node at the same address",
  "unknown-key": "rejecting this node's transport key",
  banned: "banned, or banning this node",
  "dial-failed": "unreachable",
  "handshake-timeout": "not answering",
};

/** Whether the connected members form a quorum together with the one that has this node's transport key. */
export function reachesQuorum(committee: Committee.Committee, own: Uint8Array, peers: readonly PeerStatus[]): boolean {
  const reached = new Set([peerIdFromKey(own), ...peers.filter(({ connected }) => connected).map(({ id }) => id)]);
  const weight = committee.members
    .filter(({ transportKey }) => reached.has(peerIdFromKey(transportKey)))
    .reduce((sum, member) => sum + member.weight, 0n);
  return weight >= Committee.quorum(Committee.totalWeight(committee));
}

/** Says why members of this committee are not connected. Undefined if all are. */
export function describeAbsent(committee: Committee.Committee, peers: readonly PeerStatus[]): string | undefined {
  const members = new Set(committee.members.map(({ transportKey }) => peerIdFromKey(transportKey)));
  const absent = peers.filter(({ id, connected }) => members.has(id) && !connected);
  if (absent.length === 0) return undefined;
  const counts = [...Map.groupBy(absent, reasonOf)].map(
    ([reason, { length }]) => `${String(length)} ${length === 1 ? "member is" : "members are"} ${reason}`,
  );
  return `${counts.join(", and ")}.`;
}

function reasonOf({ address, lastDisconnect }: PeerStatus): string {
  if (lastDisconnect === null) return address === null ? "without a valid address on L1" : "not connected yet";
  return REASONS[lastDisconnect] ?? `disconnected (${lastDisconnect})`;
}
