import { dataLength, dataSlice, keccak256, type Provider } from "ethers";

import { isHistoryGone } from "../rpc/history.ts";
import type { AddressBook } from "./addressBook.ts";
import { deployedCodeOf, readCompiled } from "./contractCode.ts";
import { creationCodeOf, DEPLOYMENT_BLOCKS_MAX, findCreations } from "./creations.ts";
import { immutablesOf } from "./deployedCode.ts";
import { ForeignContractsError } from "./genuineContracts.ts";

/**
 * Throws `ForeignContractsError` unless `Leases` is Crema's, and was deployed with the stake table. Its creation matters,
 * because a forged constructor could approve a thief before it deploys the genuine code. Returns `unknown` if the endpoint
 * has dropped that creation. The stake table must have been checked already.
 */
export async function requireGenuineLeases(provider: Provider, book: AddressBook): Promise<"genuine" | "unknown"> {
  const compiled = readCompiled("Leases");
  const immutables = immutablesOf(await provider.getCode(book.leases), deployedCodeOf(compiled));
  if (immutables === undefined) {
    throw new ForeignContractsError([`${book.leases} is not the Leases of this version of Crema`]);
  }
  const links = [
    ["TOKEN", book.token],
    ["STAKE_TABLE", book.stakeTable],
    ["LIGHT_CLIENT", book.lightClient],
  ] as const;
  const wrong = links.filter(([name, address]) => immutables.get(name) !== BigInt(address));
  if (wrong.length > 0) {
    throw new ForeignContractsError(wrong.map(([name, address]) => `the ${name} of Leases is not ${address}`));
  }
  try {
    const found = await findCreations(provider, book, [book.stakeTable, book.leases], DEPLOYMENT_BLOCKS_MAX);
    const { bytes, hash } = creationCodeOf(compiled.bytecode);
    const data = found.get(book.leases)?.data ?? "0x";
    const isOurs = dataLength(data) > bytes && keccak256(dataSlice(data, 0, bytes)) === hash;
    if (isOurs && found.has(book.stakeTable)) return "genuine";
  } catch (error) {
    if (isHistoryGone(error)) return "unknown";
    throw error;
  }
  throw new ForeignContractsError([
    `${book.leases} was not created with this version's code, along with the stake table`,
  ]);
}
