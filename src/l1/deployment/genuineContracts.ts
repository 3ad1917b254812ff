import { Contract, toBeHex, type Provider } from "ethers";

import { HISTORY_REMEDY } from "../rpc/history.ts";
import type { AddressBook } from "./addressBook.ts";
import { originOfStakeTable, type CreationCode } from "./creations.ts";
import { immutablesOf, type DeployedCode, type Immutables } from "./deployedCode.ts";
import { shortfallOf } from "./solvency.ts";

/** 100% in the contracts' fractions. */
const FULL_PENALTY = 10n ** 18n;
const ADDRESS_BYTES = 20;

/** Identifies the contracts that can move stake. It is small enough to build into the page. */
export interface GenuineCode {
  readonly deployed: Readonly<Record<"StakeTable" | "Slasher" | "L1LightClient", DeployedCode>>;
  readonly stakeTableCreation: CreationCode;
  /** The contract that can remove seats. Release 0.1.0 has none. */
  readonly attendance?: DeployedCode;
  /** Earlier releases, whose deployments are just as genuine. */
  readonly earlier?: readonly GenuineCode[];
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

/** Why the contracts could not be fully checked. Show it before anybody pays tokens into them. */
export const CREATION_UNKNOWN =
  "the Ethereum endpoint no longer has the block that created the stake table, so its creation could not be checked. " +
  "Its code is Crema's, but a forged stake table could hide claims on the tokens that you pay in. Taking tokens out is safe. " +
  `Before you pay, compare its address with one from a source that you trust, or ${HISTORY_REMEDY}.`;

/**
 * Throws `ForeignContractsError` if these contracts are not Crema's. A forged address book can name contracts that respond to
 * every call as expected, but their code and creation cannot be forged. `known` is the address of a stake table that the user
 * trusts, regardless of its code.
 *
 * Returns `unknown` if the endpoint has dropped the creation, and nothing in the code or the state speaks against the contracts.
 * That proves less, because a mapping cannot be listed: a constructor can hide shares or a ticket under any key.
 */
export async function requireGenuineContracts(
  provider: Provider,
  book: Pick<AddressBook, "stakeTable" | "slasher" | "lightClient" | "token" | "deployedAtBlock">,
  newest: GenuineCode,
  known?: string,
): Promise<"genuine" | "unknown"> {
  // The stake table decides the release, and the other contracts must be of the same one.
  const tableCode = await provider.getCode(book.stakeTable);
  const genuine = newest.earlier?.find(({ deployed }) => immutablesOf(tableCode, deployed.StakeTable)) ?? newest;
  const immutables = new Map<string, Immutables | undefined>();
  const named = [
    ["StakeTable", book.stakeTable],
    ["Slasher", book.slasher],
    ["L1LightClient", book.lightClient],
  ] as const;
  await requireNoProblems(
    named.map(async ([name, address]) => {
      const code = name === "StakeTable" ? tableCode : await provider.getCode(address);
      if (code === "0x") return `there is no contract at ${address}`;
      immutables.set(name, immutablesOf(code, genuine.deployed[name]));
      if (book.stakeTable === known || immutables.get(name) !== undefined) return undefined;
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
  if (book.stakeTable === known) return "genuine";
  const valueOf = (name: string): bigint => immutables.get("StakeTable")?.get(name) ?? 0n;
  const origin = await originOfStakeTable(provider, book, genuine.stakeTableCreation, Number(valueOf("LAUNCHED_AT")));
  if (origin === "foreign") {
    throw new ForeignContractsError([
      `found no transaction since block ${String(book.deployedAtBlock)} that created ${book.stakeTable} with this version's code`,
    ]);
  }
  if (genuine.attendance !== undefined) {
    await requireGenuineAttendance(provider, book, genuine.attendance, immutables.get("Slasher"));
  }
  if (origin === "genuine") return origin;
  const problem = impossibleSetting(valueOf) ?? (await shortfallOf(provider, book, valueOf));
  if (problem !== undefined) throw new ForeignContractsError([problem]);
  return origin;
}

/** Throws unless the `ATTENDANCE` among a contract's immutables is Crema's, and belongs to this deployment. */
async function requireGenuineAttendance(
  provider: Provider,
  { stakeTable, lightClient }: Pick<AddressBook, "stakeTable" | "lightClient">,
  code: DeployedCode,
  naming: Immutables | undefined,
): Promise<void> {
  const address = toBeHex(naming?.get("ATTENDANCE") ?? 0n, ADDRESS_BYTES);
  const found = immutablesOf(await provider.getCode(address), code);
  if (found?.get("STAKE_TABLE") === BigInt(stakeTable) && found.get("LIGHT_CLIENT") === BigInt(lightClient)) return;
  throw new ForeignContractsError([`${address} is not the Attendance of this deployment`]);
}

/** Repeats what the constructor of `StakeTable` guarantees. A large reward, for example, would pay a reporter from the pools. */
function impossibleSetting(valueOf: (name: string) => bigint): string | undefined {
  const rules = [
    ["REPORTER_REWARD", valueOf("REPORTER_REWARD") === valueOf("BOND") / 4n],
    ["LAUNCH_PENALTY", valueOf("LAUNCH_PENALTY") <= FULL_PENALTY],
    ...["UNBONDING", "MIN_SEAT_STAKE", "RAMP_DURATION"].map((name) => [name, valueOf(name) > 0n] as const),
  ] as const;
  const broken = rules.find(([, holds]) => !holds);
  return (
    broken && `Crema's constructor cannot have set the stake table's ${broken[0]} to ${String(valueOf(broken[0]))}`
  );
}

async function requireNoProblems(checks: readonly Promise<string | undefined>[]): Promise<void> {
  const problems = (await Promise.all(checks)).filter((problem) => problem !== undefined);
  if (problems.length > 0) throw new ForeignContractsError(problems);
}
