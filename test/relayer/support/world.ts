import { Wallet } from "ethers";

import { contractInterface, lightClientAt, type L1LightClient } from "../../../src/l1/contracts.ts";
import { CHAIN_ID, startAnvil, type Anvil, type AnvilOptions } from "./anvil.ts";
import { provideDatabase, temporaryFolder } from "./backends.ts";
import { TestChain, type Signers } from "./chain.ts";
import { deploy, type Deployment } from "./deployment.ts";
import { startNodeServer, type NodeServer } from "./nodeServer.ts";
import { startRelayer, type ProcessOptions, type RelayerProcess } from "./relayerProcess.ts";

export const EPOCH_LENGTH = 10n;
/** The relayer has a dedicated account, so its nonce shows how much it has sent. */
export const RELAYER_KEY = `0x${"5e".repeat(32)}`;

/** An L1 node with the contracts, a committee of four, a signed chain and a node's HTTP API. */
export interface World {
  readonly anvil: Anvil;
  readonly deployment: Deployment;
  readonly chain: TestChain;
  readonly node: NodeServer;
  readonly lightClient: L1LightClient;
  readonly dataDir: string;
  readonly relayerAddress: string;
  signers(committee: bigint): Signers;
  /** L1 anchor of the blocks from here on. */
  setL1Number(number: bigint): void;
  /** Funds a key's account and returns its address. */
  fund(key: string): Promise<string>;
  start(options?: Partial<ProcessOptions>): RelayerProcess;
  l1Height(): Promise<bigint>;
  /** Heights of all checkpoints, in order. */
  posted(): Promise<readonly bigint[]>;
  /** The number of mined transactions from the relayer's account. */
  nonce(): Promise<number>;
  close(): Promise<void>;
}

export interface WorldOptions extends AnvilOptions {
  readonly validators?: number;
  /** Whether committee 1 is already installed. Defaults to true. */
  readonly isInstalled?: boolean;
  /** Seconds. */
  readonly rotationInterval?: number;
  /** Header timestamps. By default, they start a minute ago and advance one millisecond per block. */
  readonly nowMs?: () => number;
}

export async function createWorld(options: WorldOptions = {}): Promise<World> {
  const folder = temporaryFolder();
  await provideDatabase(folder.path);
  // Set up with automining for speed, then switch to the mining mode that the test wants.
  const { slotsInEpoch = 1, validators = 4, rotationInterval = 1, isInstalled = validators > 0 } = options;
  const anvil = await startAnvil({ automine: true, slotsInEpoch });
  const plan = { epochLength: EPOCH_LENGTH, validators, rotationInterval, isInstalled };
  const deployment = await deploy(anvil, plan).catch(async (error: unknown) => {
    await anvil.stop();
    throw error;
  });
  const fund = async (key: string): Promise<string> => {
    const { address } = new Wallet(key);
    await anvil.rpc("anvil_setBalance", [address, `0x${(10n ** 20n).toString(16)}`]);
    return address;
  };
  const relayerAddress = await fund(RELAYER_KEY);
  const signers = (committee: bigint): Signers => ({
    committee,
    // Read lazily, because more validators may register later.
    get secretKeys() {
      return deployment.validators.map(({ secretKey }) => secretKey);
    },
  });
  let l1Number = BigInt(await anvil.provider.getBlockNumber());
  const chain = new TestChain({
    chainId: BigInt(CHAIN_ID),
    stakeTable: deployment.book.stakeTable,
    salt: deployment.book.genesisHash,
    epochLength: EPOCH_LENGTH,
    signers: signers(1n),
    l1Number: () => l1Number,
    ...(options.nowMs !== undefined && { nowMs: options.nowMs }),
  });
  const node = await startNodeServer(chain);
  const lightClient = lightClientAt(deployment.book.lightClient, anvil.provider);
  const started: RelayerProcess[] = [];
  if (options.automine === false || options.blockTime !== undefined) await anvil.rpc("evm_setAutomine", [false]);
  if (options.blockTime !== undefined) await anvil.rpc("evm_setIntervalMining", [options.blockTime]);
  return {
    anvil,
    deployment,
    chain,
    node,
    lightClient,
    dataDir: folder.path,
    relayerAddress,
    signers,
    setL1Number: (number) => (l1Number = number),
    fund,
    start: (over = {}) => {
      const defaults = { book: deployment.book, l1Urls: [anvil.url], nodeUrls: [node.url], dataDir: folder.path };
      const process = startRelayer({ ...defaults, key: RELAYER_KEY, ...over });
      started.push(process);
      return process;
    },
    l1Height: async () => (await lightClient.state()).height,
    posted: async () => {
      const event = contractInterface("L1LightClient").getEvent("CheckpointAdvanced");
      const filter = { address: deployment.book.lightClient, topics: [event?.topicHash ?? ""], fromBlock: 0 };
      const logs = await anvil.provider.getLogs(filter);
      return logs.map(({ topics }) => BigInt(topics[1] ?? "0x0"));
    },
    nonce: () => anvil.provider.getTransactionCount(relayerAddress),
    close: async () => {
      await Promise.all(started.map((process) => process.kill()));
      await node.close();
      await anvil.stop();
      folder.remove();
    },
  };
}

/** Polls until a condition holds. */
export async function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  attempts = 2_000,
): Promise<void> {
  for (let attempt = 0; attempt < attempts; attempt++) {
    if (await condition()) return;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`timed out waiting for: ${what}`);
}
