import type { L1View } from "../../l1/follower/l1View.ts";
import type { Committee } from "../../protocol/Committee.ts";
import { CommitteeId } from "../../protocol/scalars.ts";
import { parseAddress } from "../network/networkField.ts";
import { peerIdFromKey, type Peer, type PeerId, type Transport } from "../network/transport.ts";

/** Null for an invalid address, which must not prevent connections to the other members. */
function usable(address: string): string | null {
  try {
    parseAddress(address);
    return address;
  } catch {
    return null;
  }
}

/**
 * PEERS-1: the other members of these committees. Empty if this node is in none of them, because the members would
 * refuse it.
 */
export function peersOf(committees: readonly (Committee | undefined)[], self: PeerId): Peer[] {
  const peers = new Map<PeerId, Peer>();
  for (const committee of committees) {
    for (const member of committee?.members ?? []) {
      const id = peerIdFromKey(member.transportKey);
      if (!peers.has(id)) peers.set(id, { id, address: usable(member.address) });
    }
  }
  return peers.delete(self) ? [...peers.values()] : [];
}

/** How many committees are searched for a peer. The current one is rarely more than one behind the newest. */
const COMMITTEES_SEARCHED_MAX = 32n;

/** The numbers of the validators in the newest committees, by their transport keys. */
export function validatorsByPeer(
  l1: Pick<L1View, "finalized" | "newestCommitteeAt" | "committee">,
): Map<PeerId, number> {
  const anchor = l1.finalized();
  const newest = (anchor && l1.newestCommitteeAt(anchor.number)) ?? 0n;
  const numbers = new Map<PeerId, number>();
  for (let id: bigint = newest; id > 0n && id > newest - COMMITTEES_SEARCHED_MAX; id--) {
    for (const { transportKey, validator } of l1.committee(CommitteeId(id))?.members ?? []) {
      const peer = peerIdFromKey(transportKey);
      if (!numbers.has(peer)) numbers.set(peer, Number(validator));
    }
  }
  return numbers;
}

/** Updates the peers of the transport when the committees change. */
export class CommitteePeers {
  readonly #transport: Transport;
  #named = "[]";

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  update(committees: readonly (Committee | undefined)[]): void {
    const peers = peersOf(committees, this.#transport.self);
    const named = JSON.stringify(peers);
    if (named === this.#named) return;
    this.#named = named;
    this.#transport.setPeers(peers);
  }
}
