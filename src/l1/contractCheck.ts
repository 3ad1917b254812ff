import { isError } from "ethers";

import { ConfigError } from "../config/configTable.ts";
import type * as ClusterConfig from "../protocol/ClusterConfig.ts";
import * as Domain from "../protocol/Domain.ts";
import type { Logger } from "../runtime/logger.ts";
import type { AddressBook } from "./addressBook.ts";
import { creationCode, isCodeOf } from "./contractCode.ts";
import { lightClientAt, slasherAt, stakeTableAt } from "./contracts.ts";
import { isStakeTable } from "./creations.ts";
import type { L1Client } from "./l1Client.ts";
import { isL1Unavailable, L1WrongChainError } from "./l1Errors.ts";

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

/** An address book names contracts that do not belong to a Crema network. Nothing was signed for them. */
class ForeignContractsError extends Error {
  override readonly name = "ForeignContractsError";
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(`these are not the contracts of a Crema network, and could take your tokens: ${problems.join("; ")}`);
    this.problems = problems;
  }
}

/**
 * Throws `ForeignContractsError` unless an account can safely use these contracts. A forged address book can name
 * contracts that respond to every call as expected, but their code and creation cannot be forged. `known` is the
 * address of a stake table that the user trusts, regardless of its code.
 */
export async function requireGenuineContracts(
  { provider }: L1Client,
  book: AddressBook,
  known?: string,
): Promise<void> {
  const [stakeTable, slasher] = [stakeTableAt(book.stakeTable, provider), slasherAt(book.slasher, provider)];
  const lightClient = lightClientAt(book.lightClient, provider);
  const named = [
    ["StakeTable", book.stakeTable],
    ["Slasher", book.slasher],
    ["L1LightClient", book.lightClient],
  ] as const;
  const codes = await Promise.all(
    named.map(async ([name, address]) => ({ name, address, code: await provider.getCode(address) })),
  );
  const foreign = codes.flatMap(({ name, address, code }) => {
    if (code === "0x") return [`there is no contract at ${address}`];
    return book.stakeTable === known || isCodeOf(name, code)
      ? []
      : [`${address} is not the ${name} of this version of Crema`];
  });
  if (foreign.length > 0) throw new ForeignContractsError(foreign);
  const [token, itsSlasher, slashes, judges, follows] = await Promise.all([
    stakeTable.TOKEN(),
    stakeTable.SLASHER(),
    slasher.STAKE_TABLE(),
    slasher.LIGHT_CLIENT(),
    lightClient.STAKE_TABLE(),
  ]);
  const mismatches = [
    ["the stake table's token", token, book.token],
    ["the stake table's slasher", itsSlasher, book.slasher],
    ["the slasher's stake table", slashes, book.stakeTable],
    ["the slasher's light client", judges, book.lightClient],
    ["the light client's stake table", follows, book.stakeTable],
  ].flatMap(([what = "", found = "", expected = ""]) =>
    found.toLowerCase() === expected ? [] : [`${what} is ${found}, not ${expected}`],
  );
  if (mismatches.length > 0) throw new ForeignContractsError(mismatches);
  if (book.stakeTable === known) return;
  if (await isStakeTable(provider, book, creationCode("StakeTable"))) return;
  throw new ForeignContractsError([
    `found no transaction since block ${String(book.deployedAtBlock)} that created ${book.stakeTable} with this version's code`,
  ]);
}

/** After a reboot, the L1 node may not have reached the block with the contracts yet. */
async function isSyncing(client: L1Client, book: AddressBook): Promise<boolean> {
  try {
    return (await client.latestBlock()).number < BigInt(book.deployedAtBlock);
  } catch (error) {
    if (isL1Unavailable(error)) return true;
    throw error;
  }
}

function differs(what: string, onL1: string, inFiles: string): readonly string[] {
  if (onL1 === inFiles) return [];
  return [`addressBook: the light client on L1 has ${what} ${onL1}, but the configuration has ${inFiles}`];
}
