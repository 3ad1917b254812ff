import type { L1View } from "../../l1/follower/l1View.ts";
import type { Committee } from "../../protocol/Committee.ts";
import { beginningOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Committees } from "../chain/committees.ts";
import { CommitteePeers } from "../mesh/committeePeers.ts";
import type { Transport } from "../network/transport.ts";
import type { OwnKeys } from "../signer/ownKeys.ts";

export interface PeersPorts {
  readonly l1: L1View;
  readonly transport: Transport;
  readonly chain: ChainStore;
  readonly committees: Committees;
  readonly keys: OwnKeys;
}

/** Chooses the committees whose members this node connects to. */
export class Peers {
  readonly #ports: PeersPorts;
  readonly #connections: CommitteePeers;
  #previous: Committee | undefined;

  constructor(ports: PeersPorts) {
    this.#ports = ports;
    this.#connections = new CommitteePeers(ports.transport);
  }

  /** Called when this node has stopped voting in an epoch of this committee. */
  left(committee: Committee): void {
    this.#previous = committee;
  }

  /**
   * PEERS-1: connects to the previous, current and newest committees. PEERS-4: a standby opens no connections, because
   * it shares its transport key with the active node.
   */
  async update(): Promise<void> {
    const { l1, chain, committees, keys } = this.#ports;
    if (keys.isStandby()) {
      this.#connections.update([]);
      return;
    }
    const present = await committees.get(beginningOf(chain).committee);
    const newest = l1.newestCommitteeAt(l1.finalized()?.number ?? 0n);
    const tip = chain.tip?.header.committee;
    const before = this.#previous ?? (tip === undefined ? undefined : await committees.get(tip));
    const previous = before === undefined ? undefined : (l1.committee(before.id) ?? before);
    this.#connections.update([present, previous, newest === undefined ? undefined : l1.committee(newest)]);
  }
}
