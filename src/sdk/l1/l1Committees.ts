import { Contract } from "ethers";

import { toHash, ZERO_HASH } from "../../base/crypto/hash.ts";
import { STATE_REMEDY } from "../../l1/rpc/atOneBlock.ts";
import { isHistoryGone, L1HistoryError } from "../../l1/rpc/history.ts";
import * as Committee from "../../protocol/Committee.ts";
import * as Epochs from "../../protocol/Epochs.ts";
import { CommitteeId, FIRST_COMMITTEE, Height, NO_COMMITTEE } from "../../protocol/scalars.ts";
import type { CommitteeSource, EpochCommittee } from "../trust/committees.ts";
import { ethersProvider, type L1Reader } from "./l1Provider.ts";

const STAKE_TABLE = ["function committee(uint64 id) view returns (uint48 createdBlock, uint208 commitment)"];
const LIGHT_CLIENT = [
  "function state() view returns (uint48 height, uint32 epochShift, uint32 committee, uint48 trustedUntil, uint48 freshAt, uint48 keptAt)",
  "function DOMAIN() view returns (bytes32)",
  "function trustedFrom() view returns (uint64)",
  "function TRUST_PERIOD() view returns (uint256)",
  "function EPOCH_LENGTH() view returns (uint48)",
];

export interface L1CommitteesOptions {
  readonly provider: L1Reader;
  readonly stakeTable: string;
  readonly lightClient: string;
  /** The L1 block to read from. Defaults to `finalized`. Use `latest` only on development chains. */
  readonly blockTag?: "finalized" | "safe" | "latest";
}

/**
 * Trusts the committees on L1. L1 stores only a hash of the members, so they come from an endpoint and are compared with the
 * hash. Fields that it does not cover (addresses, transport keys, randomness) stay empty. The L1 node behind `provider` has to
 * be trusted.
 */
export function l1Committees({ provider, stakeTable, lightClient, blockTag }: L1CommitteesOptions): CommitteeSource {
  const runner = ethersProvider(provider);
  const table = new Contract(stakeTable, STAKE_TABLE, runner);
  const client = new Contract(lightClient, LIGHT_CLIENT, runner);
  const overrides = { blockTag: blockTag ?? "finalized" };

  async function read(contract: Contract, name: string, ...args: readonly unknown[]): Promise<readonly bigint[]> {
    try {
      const values = await contract.getFunction(name).staticCallResult(...args, overrides);
      return [...values].map((value) => BigInt(String(value)));
    } catch (cause) {
      if (!isHistoryGone(cause)) throw cause;
      // A newer block is no substitute, because a reorg could replace its committee.
      const problem = `the Ethereum endpoint does not have the state of its ${overrides.blockTag} block`;
      throw new L1HistoryError(`${problem}, from which committees are read: ${STATE_REMEDY}`, { cause });
    }
  }

  return {
    domain: async () => toHash(String(await client.getFunction("DOMAIN").staticCall())),
    committee: async (id, ask) => {
      const [createdNumber = 0n, commitment] = await read(table, "committee", id);
      if (createdNumber === 0n) return undefined;
      const given = await ask(id, (claimed) => claimed.id === id && Committee.commitment(claimed) === commitment);
      const members = given.members.map(({ validator, weight, key }) => {
        return { validator, weight, key, transportKey: new Uint8Array(0), address: "" };
      });
      const { createdAt } = given;
      const [[trustedFrom = 0n], [period = 0n]] = await Promise.all([
        read(client, "trustedFrom"),
        read(client, "TRUST_PERIOD"),
      ]);
      return {
        committee: { id, members, createdNumber, createdAt, randomness: ZERO_HASH },
        trustedUntil: id < trustedFrom ? 0n : createdAt + period,
      };
    },
    activeCommittee: async (): Promise<EpochCommittee> => {
      const [[height = 0n, epochShift = 0n, installed = 0n], [epochLength = 1n]] = await Promise.all([
        read(client, "state"),
        read(client, "EPOCH_LENGTH"),
      ]);
      // Before the first `advance`, committee 1 is not installed yet.
      const committee = installed === NO_COMMITTEE ? FIRST_COMMITTEE : CommitteeId(installed);
      return { epoch: Epochs.at(Height(height + 1n), epochLength, epochShift), committee, epochShift };
    },
  };
}
