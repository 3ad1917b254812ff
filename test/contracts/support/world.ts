import type { HardhatEthers, HardhatEthersSigner } from "@nomicfoundation/hardhat-ethers/types";
import type { NetworkHelpers } from "@nomicfoundation/hardhat-network-helpers/types";
import { expect } from "chai";
import {
  AbiCoder,
  concat,
  getCreateAddress,
  hexlify,
  keccak256,
  toBeHex,
  type BaseContract,
  type Overrides,
} from "ethers";

import type { DevelopmentToken, L1LightClient, Slasher, StakeTable } from "../../../types/ethers-contracts/index.js";
import { keyPair, sign, type KeyPair, type SignatureWords, signatureWords } from "./bls.ts";
import { digestOf, hashHeader, makeHeader, type TestDomain, type TestHeader, word } from "./header.ts";
import { create, type Release } from "./released.ts";

export const DAY = 86_400n;
export const U = 21n * DAY;
export const TOKENS = 10n ** 18n;
export const GENESIS_HASH = word("genesis");
export const EPOCH_LENGTH = 100n;
/** The position of the latest checkpoint. */
export const LATEST = 64n;

export const STAKE_SETTINGS = {
  unbonding: U,
  rotationInterval: DAY,
  bond: 10_000n * TOKENS,
  minSeatStake: 100_000n * TOKENS,
  minFirstStake: 400_000n * TOKENS,
  launchPenalty: TOKENS / 10n,
  rampDuration: 365n * DAY,
  // Light client settings.
  genesisHash: GENESIS_HASH,
  epochLength: EPOCH_LENGTH,
  maxDrift: 130,
  ringInterval: 600,
};

export interface TestMember extends KeyPair {
  readonly id: number;
  readonly weight: number;
}

export interface TestCommittee {
  readonly id: bigint;
  readonly createdAt: bigint;
  /** As the stake table emitted them. */
  readonly encoded: string;
  readonly members: readonly TestMember[];
}

/** The real contracts, with one account that operates every validator. */
export interface World {
  readonly ethers: HardhatEthers;
  readonly helpers: NetworkHelpers<string>;
  readonly operator: HardhatEthersSigner;
  readonly token: DevelopmentToken;
  readonly stakeTable: StakeTable;
  readonly lightClient: L1LightClient;
  readonly slasher: Slasher;
  readonly domain: TestDomain;
  /** Key pairs by key hash. */
  readonly keys: Map<string, KeyPair>;
  /** Where the light client stores each key: the file's commitment and the index in that file. */
  readonly places: Map<string, { readonly file: bigint; readonly number: number }>;
}

type Account = HardhatEthersSigner;

/** Four accounts. The first one operates the validators and has tokens. */
export async function accountsOf(ethers: HardhatEthers): Promise<[Account, Account, Account, Account]> {
  const [first, second, third, fourth] = await ethers.getSigners();
  if (first === undefined || second === undefined || third === undefined || fourth === undefined) {
    throw new Error("the network has too few accounts");
  }
  return [first, second, third, fourth];
}

export async function deployWorld(
  connection: { ethers: HardhatEthers; networkHelpers: NetworkHelpers<string> },
  settings: Partial<typeof STAKE_SETTINGS> = {},
  tokenContract: "DevelopmentToken" | "ReentrantToken" = "DevelopmentToken",
  release: Release = "current",
): Promise<World> {
  const { ethers, networkHelpers: helpers } = connection;
  const [operator] = await ethers.getSigners();
  if (operator === undefined) throw new Error("the network has no accounts");
  const { target } = await ethers.deployContract(tokenContract);
  const token = await ethers.getContractAt("DevelopmentToken", target);
  const nonce = await operator.getNonce();
  const slasherAddress = getCreateAddress({ from: operator.address, nonce: nonce + 2 });
  const config = { token: token.target, slasher: slasherAddress, ...STAKE_SETTINGS, ...settings };
  const table = await create(ethers, release, "StakeTable", [config]);
  const client = await create(ethers, release, "L1LightClient", [table, config]);
  const stakeTable = await ethers.getContractAt("StakeTable", table);
  const lightClient = await ethers.getContractAt("L1LightClient", client);
  const slasher = await ethers.getContractAt("Slasher", await create(ethers, release, "Slasher", [table, client]));
  await token.mint(operator.address, 10n ** 12n * TOKENS);
  await token.approve(stakeTable.target, 2n ** 256n - 1n);
  const { chainId } = await ethers.provider.getNetwork();
  const domain = { chainId, verifyingContract: await stakeTable.getAddress(), salt: config.genesisHash };
  const made = { ethers, helpers, operator, token, stakeTable, lightClient, slasher, domain };
  return { ...made, keys: new Map(), places: new Map() };
}

/** Builds the proof of possession of `key` for `operator`. */
export function possession(world: Pick<World, "domain">, key: KeyPair, operator: string): SignatureWords {
  const { chainId, verifyingContract } = world.domain;
  const digest = digestOf({ chainId, verifyingContract }, "Register", { operator, keyHash: key.hash });
  return signatureWords(sign([key], digest));
}

/** Registers a validator whose key is derived from `name`, and returns its id. */
export async function register(
  world: World,
  name: string,
  operator = world.operator,
  overrides: Overrides = {},
): Promise<number> {
  const key = keyPair(name);
  world.keys.set(key.hash, key);
  const proof = possession(world, key, operator.address);
  await world.stakeTable.connect(operator).register(key.packed, proof, 500, "0x", overrides);
  return Number(await world.stakeTable.validatorCount());
}

/** Registers, delegates and takes a seat for each stake, in whole tokens. Returns the ids. */
export async function addValidators(world: World, stakes: readonly bigint[], prefix = "validator"): Promise<number[]> {
  // Estimating the gas would run each of these calls many times.
  const overrides = { gasLimit: 10_000_000 };
  const ids: number[] = [];
  for (const [index, stake] of stakes.entries()) {
    const id = await register(world, `${prefix} ${String(index)}`, world.operator, overrides);
    await world.stakeTable.delegate(id, stake * TOKENS, 0, overrides);
    await world.stakeTable.takeSeat(id, overrides);
    ids.push(id);
  }
  return ids;
}

/** Makes the next committee, a day later if need be, and reads it from the event. */
export async function rotate(world: World): Promise<TestCommittee> {
  const due = await world.stakeTable.nextRotationAt();
  if (BigInt(await world.helpers.time.latest()) < due) await world.helpers.time.increaseTo(due);
  const response = await world.stakeTable.rotate();
  return committeeOf(world, (await response.wait())?.blockNumber ?? 0);
}

/** The committee that was made in an L1 block. */
export async function committeeOf(world: World, blockNumber: number): Promise<TestCommittee> {
  const { stakeTable } = world;
  const [event] = await stakeTable.queryFilter(stakeTable.filters.CommitteeCreated(), blockNumber, blockNumber);
  if (event === undefined) throw new Error(`block ${String(blockNumber)} made no committee`);
  const { timestamp } = await event.getBlock();
  const encoded = event.args.members;
  const members = Array.from({ length: (encoded.length - 2) / 76 }, (_, index) => {
    const text = encoded.slice(2 + index * 76, 2 + (index + 1) * 76);
    const key = world.keys.get(`0x${text.slice(12)}`);
    if (key === undefined) throw new Error("a member has a key that the test does not know");
    return { ...key, id: parseInt(text.slice(0, 8), 16), weight: parseInt(text.slice(8, 12), 16) };
  });
  return { id: event.args.id, createdAt: BigInt(timestamp), encoded, members };
}

export function commitmentOf({ createdAt, encoded }: Pick<TestCommittee, "createdAt" | "encoded">): bigint {
  const hash = keccak256(AbiCoder.defaultAbiCoder().encode(["uint256", "bytes"], [createdAt, encoded]));
  return BigInt(hash) & ((1n << 208n) - 1n);
}

/** Builds the arguments of `install`, referencing keys that the light client already stores. */
export function installation(world: World, committee: TestCommittee) {
  const commitment = commitmentOf(committee);
  const files: bigint[] = [];
  const fresh: TestMember[] = [];
  const places = committee.members.map((member) => {
    const place = world.places.get(member.hash);
    if (place === undefined || place.file === commitment) {
      fresh.push(member);
      return concat([toBeHex(0, 1), toBeHex(fresh.length - 1, 1)]);
    }
    if (!files.includes(place.file)) files.push(place.file);
    return concat([toBeHex(files.indexOf(place.file) + 1, 1), toBeHex(place.number, 1)]);
  });
  const newKeys = concat(fresh.map((member) => member.packed));
  return { commitment, fresh, args: [committee.createdAt, committee.encoded, newKeys, files, concat(places)] as const };
}

export async function install(world: World, committee: TestCommittee): Promise<void> {
  const { commitment, fresh, args } = installation(world, committee);
  await world.lightClient.install(...args);
  fresh.forEach((member, number) => world.places.set(member.hash, { file: commitment, number }));
}

/** Bit i is byte i / 8, mask 1 << (i mod 8). */
export function absentBitmap(size: number, absent: readonly number[]): string {
  const bitmap = new Uint8Array(Math.ceil(size / 8));
  for (const index of absent) bitmap[index >> 3] = (bitmap[index >> 3] ?? 0) | (1 << (index & 7));
  return hexlify(bitmap);
}

/** Builds a certificate over a digest, signed by all members except the absent ones. */
export function certify(committee: TestCommittee, digest: string, viewNumber: bigint, absent: readonly number[] = []) {
  const signers = committee.members.filter((_, index) => !absent.includes(index));
  const signature = signatureWords(sign(signers, digest));
  return { viewNumber, absent: absentBitmap(committee.members.length, absent), signature };
}

/** The certificate that makes a block final. */
export function finalize(
  world: Pick<World, "domain">,
  committee: TestCommittee,
  header: TestHeader,
  absent: readonly number[] = [],
  viewNumber = header.viewNumber,
) {
  const vote = { epoch: header.epoch, viewNumber, block: hashHeader(header) };
  return certify(committee, digestOf(world.domain, "Finalize", vote), viewNumber, absent);
}

/** Builds a header with the correct epoch and the current time. */
export async function headerNow(
  world: World,
  fields: Partial<TestHeader> & { readonly height: bigint },
  epochShift = 1n,
): Promise<TestHeader> {
  const time = BigInt(await world.helpers.time.latest());
  const epoch = (fields.height - 1n) / EPOCH_LENGTH + epochShift;
  return makeHeader({ epoch, timestamp: time * 1000n, l1Number: await currentBlock(world), ...fields });
}

export async function currentBlock(world: Pick<World, "ethers">): Promise<bigint> {
  return BigInt(await world.ethers.provider.getBlockNumber());
}

export function checkpointOf(header: TestHeader) {
  return { blockHash: hashHeader(header), history: header.history, height: header.height };
}

/** Returns an assertion that a call reverts with one of the contract's errors, and with these arguments if any are given. */
export function revertsIn(contract: () => BaseContract) {
  return (call: Promise<unknown>, error: string, ...args: unknown[]) => {
    const expected = expect(call).to.be.revertedWithCustomError(contract(), error);
    return args.length === 0 ? expected : expected.withArgs(...args);
  };
}
