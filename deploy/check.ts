import { dataLength, dataSlice, keccak256, type Provider } from "ethers";

import { fromHex, toHex, type Hex } from "../src/base/codec/hex.ts";
import type { ContractName } from "../src/l1/contracts.ts";
import type { AddressBook, RemoteBook } from "../src/l1/deployment/addressBook.ts";
import { readCompiled, type Compiled } from "../src/l1/deployment/contractCode.ts";
import { findCreations, type Creation } from "../src/l1/deployment/creations.ts";
import type { DeployedCode } from "../src/l1/deployment/deployedCode.ts";
import type { LeasesBook } from "../src/l1/deployment/leasesBook.ts";
import { releasedCode, type ReleasedCode } from "../src/l1/deployment/releasedCode.ts";
import * as Domain from "../src/protocol/Domain.ts";
import * as Genesis from "../src/protocol/Genesis.ts";
import { creationCode } from "./compiled.ts";
import {
  attendanceOf,
  constructions,
  maxDriftSeconds,
  pricePerByte,
  remoteConstructions,
  type Construction,
  type Settings,
} from "./constructions.ts";
import { attendanceFor, leasesConstruction } from "./furtherLeases.ts";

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
const NO_CREATION = "no such transaction since deployedAtBlock";
const OTHER_CREATION = "a different constructor or different arguments";
const AS_RELEASED = "release 0.1.0";

/**
 * Compares the contracts on L1 with this build or the release, and the settings. The deployed code and its immutables determine a
 * contract's behaviour, and the creation transaction shows that its storage was initialized correctly.
 */
export async function checkNetwork(
  provider: Provider,
  book: AddressBook,
  settings: Settings,
): Promise<readonly Finding[]> {
  const genesis = { subject: "genesis hash", found: book.genesisHash, expected: Genesis.hash(settings.cluster) };
  const expected = await expectedOnL1(provider, book, settings);
  const contracts = await checkContracts(provider, book, constructions(book, settings), expected);
  if (await isReleased(provider, "Slasher", book.slasher)) return [genesis, ...contracts];
  return [genesis, ...contracts, ...(await checkAttendance(provider, attendanceOf(book.slasher), expected(0)))];
}

/** Like `checkNetwork`, for a further `Leases` contract. Its number is among the arguments of its creation. */
export async function checkLeases(
  provider: Provider,
  added: LeasesBook,
  book: AddressBook,
  settings: Settings,
): Promise<readonly Finding[]> {
  const network = (await expectedOnL1(provider, book, settings))(0);
  const attendance = await attendanceFor(provider, added, book);
  const expected = (): Expected => ({ FurtherLeases: { ...network.Leases, ATTENDANCE: attendance } });
  return [
    { subject: "genesis hash", found: book.genesisHash, expected: Genesis.hash(settings.cluster) },
    ...(await checkContracts(provider, added, [leasesConstruction(added, book, settings)], expected)),
    ...(await checkAttendance(provider, attendance, network)),
  ];
}

/** A constructor creates it, so the check of that creation covers its storage. */
async function checkAttendance(provider: Provider, address: Hex, expected: Expected): Promise<readonly Finding[]> {
  const [compiled, code] = [readCompiled("Attendance"), fromHex(await provider.getCode(address))];
  const isBuilt = toHex(withoutImmutables(code, compiled)) === compiled.deployedBytecode;
  return [
    { subject: "Attendance code", found: isBuilt ? AS_BUILT : "other code", expected: AS_BUILT },
    ...(isBuilt ? compareImmutables("Attendance", code, compiled, expected.Attendance) : []),
  ];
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
    const values = expected(creation?.time ?? 0)[name];
    const released = isBuilt ? undefined : asReleased(name, code);
    if (released !== undefined) {
      const encodedArgs = dataSlice(creationCode(compiled, args), dataLength(compiled.bytecode));
      findings.push(
        { subject: `${name} code`, found: AS_RELEASED, expected: AS_RELEASED },
        { subject: `${name} creation`, found: describeRelease(creation, released, encodedArgs), expected: AS_RELEASED },
        ...compareImmutables(name, code, released.deployed, values && onlyThoseOf(released.deployed, values)),
      );
      continue;
    }
    findings.push(
      { subject: `${name} code`, found: isBuilt ? AS_BUILT : "other code", expected: AS_BUILT },
      { subject: `${name} creation`, found: describeCreation(creation, compiled, args), expected: AS_BUILT },
      // If the code differs, the offsets of the immutables are meaningless.
      ...(isBuilt ? compareImmutables(name, code, compiled, values) : []),
    );
  }
  return findings;
}

function describeCreation(creation: Creation | undefined, compiled: Compiled, args: readonly unknown[]): string {
  if (creation === undefined) return NO_CREATION;
  return creation.data === creationCode(compiled, args) ? AS_BUILT : OTHER_CREATION;
}

/* THE RELEASE */

/** Undefined unless this is the released code of that contract. */
function asReleased(name: ContractName, code: Uint8Array): ReleasedCode | undefined {
  const released = releasedCode(name);
  if (released?.deployed.length !== code.length) return undefined;
  const { bytes, hash } = released.deployed;
  return keccak256(withoutImmutables(code, released.deployed).subarray(0, bytes)) === hash ? released : undefined;
}

async function isReleased(provider: Provider, name: ContractName, address: Hex): Promise<boolean> {
  return asReleased(name, fromHex(await provider.getCode(address))) !== undefined;
}

function describeRelease(creation: Creation | undefined, released: ReleasedCode, encodedArgs: string): string {
  if (creation === undefined) return NO_CREATION;
  const [{ data }, { bytes, hash, length }] = [creation, released.creation];
  if (dataLength(data) < length) return OTHER_CREATION;
  const isSame = keccak256(dataSlice(data, 0, bytes)) === hash && dataSlice(data, length) === encodedArgs;
  return isSame ? AS_RELEASED : OTHER_CREATION;
}

function onlyThoseOf({ immutables }: DeployedCode, values: Values): Values {
  return Object.fromEntries(Object.entries(values).filter(([variable]) => variable in immutables));
}

/* IMMUTABLE VARIABLES */

type Values = Readonly<Record<string, bigint | number | string>>;
type Expected = Readonly<Partial<Record<ContractName, Values>>>;

/** `Leases` adapts to the contracts beside it, which may be those of the release. */
async function expectedOnL1(
  provider: Provider,
  book: AddressBook,
  settings: Settings,
): Promise<(launchedAt: number) => Expected> {
  const neighbours = {
    ATTENDANCE: (await isReleased(provider, "Slasher", book.slasher)) ? 0 : attendanceOf(book.slasher),
    HAS_DOWNTIME_LOG: (await isReleased(provider, "L1LightClient", book.lightClient)) ? 0 : 1,
  };
  return (launchedAt) => {
    const expected = expectedImmutables(book, settings, launchedAt);
    return { ...expected, Leases: { ...expected.Leases, ...neighbours } };
  };
}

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
    Slasher: {
      STAKE_TABLE: stakeTable,
      LIGHT_CLIENT: lightClient,
      UNBONDING: unbonding,
      DOMAIN: domain,
      ATTENDANCE: attendanceOf(slasher),
    },
    Attendance: { STAKE_TABLE: stakeTable, LIGHT_CLIENT: lightClient, EPOCH_LENGTH: cluster.epochLength },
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
  { immutables }: Pick<DeployedCode, "immutables">,
  expected: Values | undefined,
): Finding[] {
  if (expected === undefined) return [];
  const found = new Map(
    Object.entries(immutables).map(([variable, places]): [string, string] => {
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

function withoutImmutables(code: Uint8Array, { immutables }: Pick<DeployedCode, "immutables">): Uint8Array {
  const masked = Uint8Array.from(code);
  for (const { start, length } of Object.values(immutables).flat()) masked.fill(0, start, start + length);
  return masked;
}
