import type { Provider } from "ethers";

import { fromHex, toHex } from "../src/base/codec/hex.ts";
import type { ContractName } from "../src/l1/contracts.ts";
import type { AddressBook, RemoteBook } from "../src/l1/deployment/addressBook.ts";
import { readCompiled, type Compiled } from "../src/l1/deployment/contractCode.ts";
import { findCreations, type Creation } from "../src/l1/deployment/creations.ts";
import * as Domain from "../src/protocol/Domain.ts";
import * as Genesis from "../src/protocol/Genesis.ts";
import { creationCode } from "./compiled.ts";
import {
  constructions,
  maxDriftSeconds,
  pricePerByte,
  remoteConstructions,
  type Construction,
  type Settings,
} from "./constructions.ts";

/** One deployed value and its expected value. */
export interface Finding {
  readonly subject: string;
  readonly found: string;
  readonly expected: string;
}

/** A deployment that took longer than this many L1 blocks cannot be checked. */
const CREATION_BLOCKS_MAX = 5_000;
const TRUST_MARGIN_SECONDS = 7 * 86_400;
const AS_BUILT = "this repository's build";

/**
 * Compares the contracts on L1 with this build and the settings. The deployed code and its immutables determine a
 * contract's behaviour, and the creation transaction shows that its storage was initialized correctly.
 */
export async function checkNetwork(
  provider: Provider,
  book: AddressBook,
  settings: Settings,
): Promise<readonly Finding[]> {
  const genesis = { subject: "genesis hash", found: book.genesisHash, expected: Genesis.hash(settings.cluster) };
  const expected = (launchedAt: number): Expected => expectedImmutables(book, settings, launchedAt);
  return [genesis, ...(await checkContracts(provider, book, constructions(book, settings), expected))];
}

/** Like `checkNetwork`, for the contracts on another chain. */
export function checkRemote(
  provider: Provider,
  remoteBook: RemoteBook,
  book: AddressBook,
  settings: Settings,
): Promise<readonly Finding[]> {
  const { L1LightClient: common } = expectedImmutables(book, settings, 0);
  const expected: Expected = {
    RemoteLightClient: { ...common, L1_BLOCK: remoteBook.l1Block, L1_LIGHT_CLIENT: book.lightClient },
    ConfirmationVerifier: { LIGHT_CLIENT: remoteBook.lightClient },
    Swaps: { LIGHT_CLIENT: remoteBook.lightClient, EPOCH_LENGTH: settings.cluster.epochLength },
  };
  return checkContracts(provider, remoteBook, remoteConstructions(remoteBook, book, settings), () => expected);
}

async function checkContracts(
  provider: Provider,
  book: Pick<AddressBook, "deployedAtBlock">,
  contracts: readonly Construction[],
  expected: (launchedAt: number) => Expected,
): Promise<readonly Finding[]> {
  const addresses = contracts.map(({ address }) => address);
  const creations = await findCreations(provider, book, addresses, CREATION_BLOCKS_MAX);
  const findings: Finding[] = [];
  for (const { name, address, args } of contracts) {
    const compiled = readCompiled(name);
    const code = fromHex(await provider.getCode(address));
    const creation = creations.get(address);
    const isBuilt = toHex(withoutImmutables(code, compiled)) === compiled.deployedBytecode;
    findings.push(
      { subject: `${name} code`, found: isBuilt ? AS_BUILT : "other code", expected: AS_BUILT },
      { subject: `${name} creation`, found: describeCreation(creation, compiled, args), expected: AS_BUILT },
      // If the code differs, the offsets of the immutables are meaningless.
      ...(isBuilt ? compareImmutables(name, code, compiled, expected(creation?.time ?? 0)[name]) : []),
    );
  }
  return findings;
}

function describeCreation(creation: Creation | undefined, compiled: Compiled, args: readonly unknown[]): string {
  if (creation === undefined) return "no such transaction since deployedAtBlock";
  return creation.data === creationCode(compiled, args) ? AS_BUILT : "a different constructor or different arguments";
}

/* IMMUTABLE VARIABLES */

type Values = Readonly<Record<string, bigint | number | string>>;
type Expected = Readonly<Partial<Record<ContractName, Values>>>;

/** The expected immutables. They are listed independently of the constructor arguments in order to cross-check them. */
function expectedImmutables(book: AddressBook, { parameters, cluster }: Settings, launchedAt: number): Expected {
  const { token, stakeTable, lightClient, slasher } = book;
  const { unbonding, ...staking } = parameters.stakeTable;
  const salt = Genesis.hash(cluster);
  const domain = Domain.separator({ chainId: BigInt(cluster.l1ChainId), stakeTable, salt });
  return {
    StakeTable: {
      TOKEN: token,
      SLASHER: slasher,
      UNBONDING: unbonding,
      ROTATION_INTERVAL: staking.rotationInterval,
      BOND: staking.bond,
      MIN_SEAT_STAKE: staking.minSeatStake,
      MIN_FIRST_STAKE: staking.minFirstStake,
      REPORTER_REWARD: staking.bond / 4n,
      LAUNCH_PENALTY: staking.launchPenalty,
      LAUNCHED_AT: launchedAt,
      RAMP_DURATION: staking.rampDuration,
    },
    L1LightClient: {
      STAKE_TABLE: stakeTable,
      DOMAIN: domain,
      TRUST_PERIOD: unbonding - TRUST_MARGIN_SECONDS,
      EPOCH_LENGTH: cluster.epochLength,
      MAX_DRIFT: maxDriftSeconds(cluster),
      RING_INTERVAL: parameters.lightClient.ringInterval,
    },
    Slasher: { STAKE_TABLE: stakeTable, LIGHT_CLIENT: lightClient, UNBONDING: unbonding, DOMAIN: domain },
    ConfirmationVerifier: { LIGHT_CLIENT: lightClient },
    Outages: { LIGHT_CLIENT: lightClient },
    Swaps: { LIGHT_CLIENT: lightClient, EPOCH_LENGTH: cluster.epochLength },
    Leases: {
      TOKEN: token,
      STAKE_TABLE: stakeTable,
      LIGHT_CLIENT: lightClient,
      CAPACITY: parameters.leases.capacity,
      PRICE: pricePerByte(parameters.leases.pricePerGigabyte),
    },
  };
}

/** Returns a finding for each variable that is deployed or expected. The development token is skipped. */
function compareImmutables(
  name: ContractName,
  code: Uint8Array,
  compiled: Compiled,
  expected: Values | undefined,
): Finding[] {
  if (expected === undefined) return [];
  const found = new Map(
    Object.entries(compiled.immutables).map(([variable, places]): [string, string] => {
      const values = new Set(places.map(({ start, length }) => toHex(code.subarray(start, start + length))));
      const [value = "0x"] = values;
      return [variable, values.size === 1 ? value : "several values"];
    }),
  );
  return [...new Set([...Object.keys(expected), ...found.keys()])].map((variable) => ({
    subject: `${name}.${variable}`,
    found: display(found.get(variable)),
    expected: display(expected[variable]),
  }));
}

const WORD_MIN_DISPLAYED = 2n ** 128n;

/** Formats addresses and hashes in hexadecimal, and other numbers in decimal. */
function display(value: bigint | number | string | undefined): string {
  if (value === undefined || value === "0x") return "missing";
  if (value === "several values") return value;
  const integer = BigInt(value);
  return integer < WORD_MIN_DISPLAYED ? integer.toString() : `0x${integer.toString(16).padStart(40, "0")}`;
}

function withoutImmutables(code: Uint8Array, { immutables }: Compiled): Uint8Array {
  const masked = Uint8Array.from(code);
  for (const { start, length } of Object.values(immutables).flat()) masked.fill(0, start, start + length);
  return masked;
}
