import { isError } from "ethers";

import { ConfigError } from "../../base/config/configTable.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type * as ClusterConfig from "../../protocol/ClusterConfig.ts";
import * as Domain from "../../protocol/Domain.ts";
import { lightClientAt } from "../contracts.ts";
import type { L1Client } from "../rpc/l1Client.ts";
import { isL1Unavailable, L1WrongChainError } from "../rpc/l1Errors.ts";
import type { AddressBook } from "./addressBook.ts";

/**
 * Checks that the contracts on L1 match the address book and the cluster config (relayers pass none). If L1 is
 * unavailable, the process starts anyway; the endpoints' chain id is checked again later.
 */
export async function checkContracts(
  client: L1Client,
  book: AddressBook,
  cluster: Pick<ClusterConfig.ClusterConfig, "epochLength"> | undefined,
  logger: Logger,
): Promise<void> {
  try {
    const lightClient = lightClientAt(book.lightClient, client.provider);
    const [domain, stakeTable, epochLength] = await Promise.all([
      lightClient.DOMAIN(),
      lightClient.STAKE_TABLE(),
      lightClient.EPOCH_LENGTH(),
    ]);
    // The genesis hash is part of the domain.
    const { chainId, stakeTable: address, genesisHash: salt } = book;
    const expected = Domain.separator({ chainId: BigInt(chainId), stakeTable: address, salt });
    const problems = [
      ...differs("stake table", stakeTable.toLowerCase(), book.stakeTable),
      ...differs("signing domain", domain, expected),
      ...differs("epochLength", String(epochLength), String(cluster?.epochLength ?? epochLength)),
    ];
    if (problems.length > 0) throw new ConfigError(problems);
  } catch (error) {
    if (error instanceof L1WrongChainError) throw new ConfigError([`l1Urls: ${error.message}`]);
    const isMissing = isError(error, "BAD_DATA") || isError(error, "CALL_EXCEPTION");
    if (isMissing && !(await isSyncing(client, book))) {
      throw new ConfigError([`addressBook: there is no light client at ${book.lightClient} on L1`]);
    }
    if (!isMissing && !isL1Unavailable(error)) throw error;
    logger.warn("L1 is not responding yet; skipping the contract check", { reason: error.message });
  }
}

/** After a reboot, the L1 node may not have reached the block with the contracts yet. */
async function isSyncing(client: L1Client, book: AddressBook): Promise<boolean> {
  try {
    if ((await client.latestBlock()).number < BigInt(book.deployedAtBlock)) return true;
  } catch (error) {
    if (isL1Unavailable(error)) return true;
    throw error;
  }
  // A deployment takes several blocks, and a node may have headers before it has the state. Not every provider has this method.
  const answers = await client.endpoints.askAll("eth_syncing", []).catch(() => []);
  return answers.some(({ result }) => typeof result === "object" && result !== null);
}

function differs(what: string, onL1: string, inFiles: string): readonly string[] {
  if (onL1 === inFiles) return [];
  return [`addressBook: the light client on L1 has ${what} ${onL1}, but the configuration has ${inFiles}`];
}
