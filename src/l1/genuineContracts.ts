import { Contract, getBytes, keccak256, type Provider } from "ethers";

import type { AddressBook } from "./addressBook.ts";
import { isStakeTable, type CreationCode } from "./creations.ts";

/** Identifies a contract's deployed code, excluding the values of immutables and the metadata hash. */
export interface DeployedCode {
  readonly length: number;
  readonly immutables: readonly { readonly start: number; readonly length: number }[];
  /** The hash covers this many bytes. */
  readonly bytes: number;
  readonly hash: string;
}

/** Identifies the contracts that can move stake. It is small enough to build into the page. */
export interface GenuineCode {
  readonly deployed: Readonly<Record<"StakeTable" | "Slasher" | "L1LightClient", DeployedCode>>;
  readonly stakeTableCreation: CreationCode;
}

/** An address book names contracts that do not belong to a Crema network. Nothing was signed for them. */
export class ForeignContractsError extends Error {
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
  provider: Provider,
  book: Pick<AddressBook, "stakeTable" | "slasher" | "lightClient" | "token" | "deployedAtBlock">,
  genuine: GenuineCode,
  known?: string,
): Promise<void> {
  const named = [
    ["StakeTable", book.stakeTable],
    ["Slasher", book.slasher],
    ["L1LightClient", book.lightClient],
  ] as const;
  await requireNoProblems(
    named.map(async ([name, address]) => {
      const code = await provider.getCode(address);
      if (code === "0x") return `there is no contract at ${address}`;
      if (book.stakeTable === known || isCode(code, genuine.deployed[name])) return undefined;
      return `${address} is not the ${name} of this version of Crema`;
    }),
  );
  const links = [
    ["the stake table's token", book.stakeTable, "TOKEN", book.token],
    ["the stake table's slasher", book.stakeTable, "SLASHER", book.slasher],
    ["the slasher's stake table", book.slasher, "STAKE_TABLE", book.stakeTable],
    ["the slasher's light client", book.slasher, "LIGHT_CLIENT", book.lightClient],
    ["the light client's stake table", book.lightClient, "STAKE_TABLE", book.stakeTable],
  ] as const;
  await requireNoProblems(
    links.map(async ([what, address, getter, expected]) => {
      const contract = new Contract(address, [`function ${getter}() view returns (address)`], provider);
      const found = String(await contract.getFunction(getter).staticCall());
      return found.toLowerCase() === expected ? undefined : `${what} is ${found}, not ${expected}`;
    }),
  );
  if (book.stakeTable === known || (await isStakeTable(provider, book, genuine.stakeTableCreation))) return;
  throw new ForeignContractsError([
    `found no transaction since block ${String(book.deployedAtBlock)} that created ${book.stakeTable} with this version's code`,
  ]);
}

async function requireNoProblems(checks: readonly Promise<string | undefined>[]): Promise<void> {
  const problems = (await Promise.all(checks)).filter((problem) => problem !== undefined);
  if (problems.length > 0) throw new ForeignContractsError(problems);
}

function isCode(code: string, { length, immutables, bytes, hash }: DeployedCode): boolean {
  const found = getBytes(code);
  for (const place of immutables) found.fill(0, place.start, place.start + place.length);
  return found.length === length && keccak256(found.subarray(0, bytes)) === hash;
}
