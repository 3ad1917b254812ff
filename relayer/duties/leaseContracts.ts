import { nobleBls } from "../../src/base/crypto/blsNoble.ts";
import { setNewest } from "../../src/base/runtime/keepNewest.ts";
import type { ClusterConfig } from "../../src/protocol/ClusterConfig.ts";
import * as HandoverRecord from "../../src/protocol/HandoverRecord.ts";
import type { Header } from "../../src/protocol/Header.ts";
import { ADDED_LEASES_MAX, type AddedLeases } from "../../src/protocol/Rules.ts";
import { Height } from "../../src/protocol/scalars.ts";
import * as RecordProof from "../../src/protocol/upgrades/recordProof.ts";
import * as Standing from "../../src/protocol/upgrades/standing.ts";
import { ancestorOf } from "../nodes/nodes.ts";
import type { Sources, State } from "./duty.ts";

/** A contract that the rules have dropped may have sold days that are still to come, so it is not forgotten at once. */
const REMEMBERED_MAX = 4 * ADDED_LEASES_MAX;

export type LeasesContract = Pick<AddedLeases, "number" | "address">;

/**
 * HOUSE-13: finds the `Leases` contracts that the rules name. The rules are verified, because a node could otherwise make the
 * relayer spend its ether on any contract.
 */
export class LeaseContracts {
  readonly #added = new Map<string, LeasesContract>();
  #config: ClusterConfig | undefined;
  /** The handover whose rules were read last. */
  #read = Height(0n);

  /** The address book's contract comes first. If the nodes cannot prove the newest rules, the list stays as it was. */
  async all({ final: [newest] }: State, sources: Sources): Promise<readonly LeasesContract[]> {
    try {
      if (newest !== undefined) await this.#refresh(newest.header, sources);
    } catch (error) {
      sources.logger.warn("failed to read the rules, so a further Leases contract may go unpaid", { error });
    }
    return [{ number: 0, address: sources.contracts.leases }, ...this.#added.values()];
  }

  async #refresh(newest: Header, { nodes, attendance, stake, domain, contracts }: Sources): Promise<void> {
    const height = Height(newest.height - (newest.height % (await attendance.epochLength())));
    if (height === this.#read) return;
    // Nodes of release 0.1.0 do not serve it, and cannot run other rules either.
    const config = (this.#config ??= await nodes.cluster(contracts.genesisHash));
    if (config !== undefined) {
      const past: Standing.Past = {
        headerAt: async (at) => served((await ancestorOf(newest, at, nodes))?.header, `block ${String(at)}`),
        committee: (id) => Promise.resolve(served(stake.committee(id), `committee ${String(id)}`)),
      };
      const handover = await past.headerAt(height);
      const found = await nodes.namespaceIn(handover, HandoverRecord.NAMESPACE);
      const { proof, envelopes } = served(found, `the record of handover ${String(height)}`);
      const network = { config, domain, bls: nobleBls };
      const { rules } = await Standing.after(network, past, handover, RecordProof.prove(proof, envelopes));
      for (const added of rules.leases.added) setNewest(this.#added, added.address, added, REMEMBERED_MAX);
    }
    this.#read = height;
  }
}

function served<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`${what} is not available`);
  return value;
}
