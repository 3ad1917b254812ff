import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { NonceManager, Wallet } from "ethers";

import type { Settings } from "../../../deploy/constructions.ts";
import { deployNetwork } from "../../../deploy/deployment.ts";
import { readParameters } from "../../../deploy/parameters.ts";
import { localClusterConfig } from "../../../localnet/localCluster.ts";
import { toHex } from "../../../src/base/codec/hex.ts";
import { toJson } from "../../../src/base/codec/json.ts";
import { developmentTokenAt, lightClientAt, stakeTableAt, type StakeTable } from "../../../src/l1/contracts.ts";
import type { AddressBook } from "../../../src/l1/deployment/addressBook.ts";
import { installArguments } from "../../../src/l1/lightClient/installation.ts";
import type { Committee } from "../../../src/protocol/Committee.ts";
import { signatureWords } from "../../../src/protocol/lightclient/l1Proofs.ts";
import * as Registration from "../../../src/protocol/Registration.ts";
import { ValidatorId } from "../../../src/protocol/scalars.ts";
import { connect } from "../../l1/deployedL1.ts";
import { CHAIN_ID, FIRST_KEY, type Anvil, type AnvilOptions } from "../../support/anvil.ts";
import { nativeBls } from "../../support/nativeBls.ts";
import { startPreparedL1 } from "../../support/preparedL1.ts";
import { temporaryFolder } from "../../support/temporaryFolder.ts";

export interface TestValidator {
  readonly id: bigint;
  readonly secretKey: Uint8Array;
  readonly key: Uint8Array;
}

/** Contracts on a real L1 node, with validators that hold seats. */
export interface Deployment {
  readonly book: AddressBook;
  /** Operates every validator. */
  readonly deployer: NonceManager;
  readonly stakeTable: StakeTable;
  readonly validators: readonly TestValidator[];
  /** Registers one more validator and takes a seat for it. */
  register(): Promise<TestValidator>;
  /** Makes a committee and waits until L1 has finalized it. */
  rotate(): Promise<void>;
}

export interface DeploymentOptions {
  readonly epochLength: bigint;
  /** The number of validators that take seats and form committee 1. */
  readonly validators: number;
  /** Whether the light client has the keys of committee 1. */
  readonly isInstalled: boolean;
  /** Seconds. */
  readonly rotationInterval: number;
}

const TOKEN = 10n ** 18n;
const SUPPLY = 1_000_000n * TOKEN;
const STAKE = 200n * TOKEN;
/** Blocks until a block is finalized by the rules of the development node. */
const FINALIZED_AFTER = 2;
const PARAMETERS = fileURLToPath(new URL("../../../deploy/parameters/local.json5", import.meta.url));

/** Builds the deployment settings. */
export function settingsOf({
  rotationInterval,
  epochLength,
}: Pick<DeploymentOptions, "rotationInterval" | "epochLength">): Settings {
  const parameters = readParameters(PARAMETERS);
  return {
    parameters: { ...parameters, stakeTable: { ...parameters.stakeTable, rotationInterval } },
    cluster: localClusterConfig(1, Number(epochLength)),
  };
}

/** Deploys a local network's contracts on this L1, with validators that the test controls. */
export async function deploy(anvil: Anvil, options: DeploymentOptions): Promise<Deployment> {
  const deployment = operate(anvil, await deployContracts(anvil, options), [], options);
  await populate(deployment, options);
  return deployment;
}

/** Starts an L1 on a copy of such a deployment, which is made once per run. */
export async function startDeployment(
  options: DeploymentOptions,
  mining: Omit<AnvilOptions, "chainId">,
): Promise<{ readonly anvil: Anvil; readonly deployment: Deployment }> {
  const prepare = async (empty: Anvil): Promise<Pick<Deployment, "book" | "validators">> => {
    const { book, validators } = await deploy(empty, options);
    return { book, validators };
  };
  const { anvil, facts } = await startPreparedL1({ key: `seated validators ${toJson(options)}`, prepare }, mining);
  return { anvil, deployment: operate(anvil, facts.book, [...facts.validators], options) };
}

async function deployContracts(anvil: Anvil, options: DeploymentOptions): Promise<AddressBook> {
  const folder = temporaryFolder();
  const client = connect(anvil.url);
  const wallet = new Wallet(FIRST_KEY, anvil.provider);
  try {
    return await deployNetwork(client, wallet, settingsOf(options), join(folder.path, "plan.json"));
  } finally {
    client.close();
    folder.remove();
  }
}

async function populate(
  { book, deployer, stakeTable, validators, ...deployment }: Deployment,
  options: DeploymentOptions,
): Promise<void> {
  const token = developmentTokenAt(book.token, deployer);
  await done(token.mint(await deployer.getAddress(), SUPPLY));
  for (const spender of [book.stakeTable, book.leases]) await done(token.approve(spender, SUPPLY));
  for (let i = 0; i < options.validators; i++) await deployment.register();
  if (options.validators > 0) await deployment.rotate();
  if (!options.isInstalled) return;
  const args = installArguments(await firstCommittee(stakeTable, validators), []);
  await done(lightClientAt(book.lightClient, deployer).install(...args));
}

function operate(
  anvil: Anvil,
  book: AddressBook,
  validators: TestValidator[],
  { rotationInterval }: DeploymentOptions,
): Deployment {
  const deployer = new NonceManager(new Wallet(FIRST_KEY, anvil.provider));
  const stakeTable = stakeTableAt(book.stakeTable, deployer);
  return {
    book,
    deployer,
    stakeTable,
    validators,
    register: async () => {
      const secretKey = new Uint8Array(32).fill(validators.length + 1);
      const key = nativeBls.publicKey(secretKey);
      const domain = { chainId: BigInt(CHAIN_ID), stakeTable: book.stakeTable };
      const operator = (await deployer.getAddress()).toLowerCase();
      const proof = Registration.provePossession(nativeBls, secretKey, `0x${operator.slice(2)}`, domain);
      await done(stakeTable.register(toHex(key), signatureWords(proof), 0, "0x"));
      const validator = { id: BigInt(validators.length + 1), secretKey, key };
      await done(stakeTable.delegate(validator.id, STAKE, 0));
      await done(stakeTable.takeSeat(validator.id));
      validators.push(validator);
      return validator;
    },
    rotate: async () => {
      // Rotation follows L1's clock, so advance that clock past the interval.
      await anvil.skip(rotationInterval + 1);
      await done(stakeTable.rotate());
      await anvil.mine(FINALIZED_AFTER);
    },
  };
}

/** Committee 1, in which all have the same weight. */
export async function firstCommittee(
  stakeTable: StakeTable,
  validators: readonly TestValidator[],
): Promise<Pick<Committee, "createdAt" | "members">> {
  const { createdBlock } = await stakeTable.committee(1n);
  const block = await stakeTable.runner?.provider?.getBlock(createdBlock);
  const members = validators.map(({ id, key }) => ({
    validator: ValidatorId(id),
    key,
    weight: 65_535n,
    transportKey: new Uint8Array(),
    address: "",
  }));
  return { createdAt: BigInt(block?.timestamp ?? 0), members };
}

async function done(sent: Promise<{ wait(): Promise<unknown> }>): Promise<void> {
  await (await sent).wait();
}
