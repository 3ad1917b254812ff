import type { HardhatEthers } from "@nomicfoundation/hardhat-ethers/types";
import { network } from "hardhat";
import { numberToBytesBE } from "@noble/curves/utils.js";

import { fromHex, toHex } from "../../../src/base/codec/hex.ts";
import { SECRET_KEY_BYTES, type SignatureWords } from "../../../src/base/crypto/bls.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { messageOf } from "../../../src/base/runtime/errors.ts";
import type { Domain } from "../../../src/protocol/Domain.ts";
import * as Header from "../../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../../src/protocol/lightclient/finalizedHeader.ts";
import { CommitteeId, ValidatorId } from "../../../src/protocol/scalars.ts";
import type { ConfirmationVerifier, L1LightClient } from "../../../types/ethers-contracts/index.js";
import { addValidators, deployWorld, install, rotate, type World } from "../../contracts/support/world.ts";
import { bls, EPOCH_LENGTH, genesis, type SecretCommittee } from "../../support/chain.ts";
import type { Parameters } from "./model/lightClient.ts";

/** The real contracts on Hardhat's simulated L1, for the hand-made chain of `test/support/chain.ts`. */
export interface Contracts {
  readonly ethers: HardhatEthers;
  readonly world: World;
  readonly lightClient: L1LightClient;
  readonly verifier: ConfirmationVerifier;
  readonly domain: Domain;
  readonly committees: readonly SecretCommittee[];
  readonly parameters: Parameters;
  /** When the light client was deployed, in seconds. */
  readonly deployedAt: bigint;
  /** Creates and installs the next committee, from new validators with these stakes. */
  addCommittee(stakes: readonly number[]): Promise<SecretCommittee>;
  /** Slashes a validator, without evidence: the stake table trusts its slasher. Returns when it was slashed; 0 if it was not. */
  slash(validator: bigint): Promise<bigint>;
  /** The timestamp of the latest L1 block, in seconds. */
  now(): Promise<bigint>;
  mine(blocks: number): Promise<void>;
  /** Sets the next block's timestamp, in seconds. */
  setNext(seconds: bigint): Promise<void>;
}

const SETTINGS = {
  rotationInterval: 1n,
  minSeatStake: 1n,
  minFirstStake: 1n,
  genesisHash: Header.hash(genesis),
  epochLength: BigInt(EPOCH_LENGTH),
};
/** Headers of the hand-made chain are anchored from L1 block 101 on. */
const L1_BLOCKS = 400;

/** Deploys the contracts, with one committee per list of stakes. L1's time defaults to the current time. */
export async function deployContracts(
  stakes: readonly (readonly number[])[],
  initialDate = new Date(),
): Promise<Contracts> {
  const connection = await network.create({ override: { initialDate } });
  const { ethers, networkHelpers } = connection;
  const world = await deployWorld(connection, SETTINGS);
  const { lightClient, stakeTable, slasher } = world;
  const verifier = await ethers.deployContract("ConfirmationVerifier", [lightClient.target]);
  const committees: SecretCommittee[] = [];
  const addCommittee = async (each: readonly number[]): Promise<SecretCommittee> => {
    for (const id of await stakeTable.seats()) if (id !== 0n) await stakeTable.exit(id);
    const name = `committee ${String(committees.length + 1)}`;
    await addValidators(world, each.map(BigInt), name);
    const made = await makeCommittee(world);
    committees.push(made);
    return made;
  };
  for (const each of stakes) await addCommittee(each);
  await networkHelpers.mine(L1_BLOCKS);
  const { chainId, verifyingContract } = world.domain;
  return {
    ethers,
    world,
    lightClient,
    verifier,
    committees,
    addCommittee,
    domain: { chainId, stakeTable: toHex(fromHex(verifyingContract)), salt: Header.hash(genesis) },
    parameters: {
      epochLength: await lightClient.EPOCH_LENGTH(),
      trustPeriod: await lightClient.TRUST_PERIOD(),
      l1Drift: await lightClient.MAX_DRIFT(),
      ringInterval: await lightClient.RING_INTERVAL(),
      resumeDelay: await lightClient.RESUME_DELAY(),
    },
    deployedAt: await lightClient.freshAt(),
    slash: async (validator) => {
      const { keyHash } = await stakeTable.validator(validator);
      const account = await slasher.getAddress();
      await networkHelpers.impersonateAccount(account);
      await networkHelpers.setBalance(account, 10n ** 20n);
      const caller = await ethers.getSigner(account);
      await stakeTable.connect(caller).slash(keyHash, world.operator.address);
      return stakeTable.slashedAt(validator);
    },
    now: async () => BigInt(await networkHelpers.time.latest()),
    mine: (blocks) => networkHelpers.mine(blocks),
    setNext: (seconds) => networkHelpers.time.setNextBlockTimestamp(seconds),
  };
}

async function makeCommittee(world: World): Promise<SecretCommittee> {
  const made = await rotate(world);
  await install(world, made);
  const { createdBlock } = await world.stakeTable.committee(made.id);
  return {
    secrets: made.members.map(({ secret }) => numberToBytesBE(secret, SECRET_KEY_BYTES)),
    committee: {
      id: CommitteeId(made.id),
      members: made.members.map(({ id, packed, weight }) => ({
        validator: ValidatorId(BigInt(id)),
        key: fromHex(packed),
        weight: BigInt(weight),
        transportKey: new Uint8Array(32),
        address: "",
      })),
      randomness: ZERO_HASH,
      createdNumber: createdBlock,
      createdAt: made.createdAt,
    },
  };
}

/** Converts a finalization's certificate for L1. */
export function certificateOnL1({ certificate }: FinalizedHeader) {
  return {
    viewNumber: certificate.vote.view,
    absent: toHex(certificate.absent),
    signature: signatureOnL1(certificate.signature),
  };
}

export function signatureOnL1(signature: Uint8Array): SignatureWords {
  const words = bls.signatureToL1(signature);
  if (words === undefined) throw new Error("a valid signature");
  return words;
}

/** The name of the custom error that a transaction reverted with, or undefined if it succeeded. */
export async function revertOf(transaction: Promise<{ wait(): Promise<unknown> }>): Promise<string | undefined> {
  try {
    await (await transaction).wait();
    return undefined;
  } catch (error) {
    const name = /custom error '(\w+)\(/.exec(messageOf(error))?.[1];
    if (name === undefined) throw error;
    return name;
  }
}
