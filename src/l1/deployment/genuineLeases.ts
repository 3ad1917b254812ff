import { dataLength, dataSlice, keccak256, type Provider } from "ethers";

import type { AddedLeases } from "../../protocol/Rules.ts";
import { isHistoryGone } from "../rpc/history.ts";
import type { AddressBook } from "./addressBook.ts";
import { deployedCodeOf, readCompiled } from "./contractCode.ts";
import { creationCodeOf, DEPLOYMENT_BLOCKS_MAX, findCreations } from "./creations.ts";
import { immutablesOf } from "./deployedCode.ts";
import { ForeignContractsError } from "./genuineContracts.ts";
import { releasedCode } from "./releasedCode.ts";

/**
 * Throws `ForeignContractsError` unless `Leases` is Crema's, and was deployed with the stake table. Its creation matters,
 * because a forged constructor could approve a thief before it deploys the genuine code. Returns `unknown` if the endpoint
 * has dropped that creation. The stake table must have been checked already. `added` is set for a further contract.
 */
export async function requireGenuineLeases(
  provider: Provider,
  book: AddressBook,
  added?: Pick<AddedLeases, "deployedAtBlock">,
): Promise<"genuine" | "unknown"> {
  const name = added === undefined ? "Leases" : "FurtherLeases";
  const compiled = readCompiled(name);
  const code = await provider.getCode(book.leases);
  const current = { deployed: deployedCodeOf(compiled), creation: creationCodeOf(compiled.bytecode) };
  const release = [current, releasedCode(name)].find((each) => each && immutablesOf(code, each.deployed));
  const immutables = release && immutablesOf(code, release.deployed);
  if (release === undefined || immutables === undefined) {
    throw new ForeignContractsError([`${book.leases} is not the Leases of this version of Crema`]);
  }
  const links = [
    ["TOKEN", book.token],
    ["STAKE_TABLE", book.stakeTable],
    ["LIGHT_CLIENT", book.lightClient],
  ] as const;
  const wrong = links.filter(([link, address]) => immutables.get(link) !== BigInt(address));
  if (wrong.length > 0) {
    throw new ForeignContractsError(wrong.map(([link, address]) => `the ${link} of Leases is not ${address}`));
  }
  try {
    const together = added === undefined ? [book.stakeTable, book.leases] : [book.leases];
    const found = await findCreations(provider, added ?? book, together, DEPLOYMENT_BLOCKS_MAX);
    const { bytes, hash } = release.creation;
    const data = found.get(book.leases)?.data ?? "0x";
    const isOurs = dataLength(data) > bytes && keccak256(dataSlice(data, 0, bytes)) === hash;
    if (isOurs && together.every((address) => found.has(address))) return "genuine";
  } catch (error) {
    if (isHistoryGone(error)) return "unknown";
    throw error;
  }
  const when = added === undefined ? "along with the stake table" : `from block ${String(added.deployedAtBlock)}`;
  throw new ForeignContractsError([`${book.leases} was not created with this version's code, ${when}`]);
}
