import { Wallet } from "ethers";

import { contractInterface, lightClientAt, type L1LightClient } from "../../../src/l1/contracts.ts";
import type { Domain } from "../../../src/protocol/Domain.ts";
import { CHAIN_ID, type Anvil, type AnvilOptions } from "../../support/anvil.ts";
import { temporaryFolder, type TemporaryFolder } from "../../support/temporaryFolder.ts";
import { until } from "../../support/until.ts";
import { provideDatabase, redisServerPath } from "./backends.ts";
import { TestChain, type Signers } from "./chain.ts";
import { startDeployment, type Deployment } from "./deployment.ts";
import type { InProcessRelayer } from "./inProcessRelayer.ts";
import { startNodeServer, type NodeContent, type NodeServer } from "./nodeServer.ts";
import { RelayerProcess, type ProcessOptions } from "./relayerProcess.ts";
import type { RelayerSettings } from "./relayerSettings.ts";

export const EPOCH_LENGTH = 10n;
/** The relayer has a dedicated account, so its nonce shows how much it has sent. */
export const RELAYER_KEY = `0x${"5e".repeat(32)}`;
const RELAYER_ADDRESS = new Wallet(RELAYER_KEY).address;

export interface WorldOptions extends Omit<AnvilOptions, "chainId"> {
  readonly validators?: number;
  /** Whether committee 1 is already installed. Defaults to true. */
  readonly isInstalled?: boolean;
  /** Seconds. */
  readonly rotationInterval?: number;
  /** Header timestamps. By default, they start a minute ago and advance one millisecond per block. */
  readonly nowMs?: () => number;
}

export async function createWorld(options: WorldOptions = {}): Promise<World> {
  const { validators = 4, rotationInterval = 1, isInstalled = validators > 0 } = options;
  const plan = { epochLength: EPOCH_LENGTH, validators, rotationInterval, isInstalled };
  const { anvil, deployment } = await startDeployment(plan, options);
  const world = new World(anvil, deployment, options);
  await anvil.fund(world.relayerAddress);
  await world.anchorAtHead();
  world.node = await world.serve(world.chain);
  // Without a Redis server, every relayer falls back to PGlite.
  if (redisServerPath === undefined) await provideDatabase(world.dataDir);
  return world;
}

/** An L1 node with the contracts and a committee, a signed chain, and a node's HTTP API. It closes all that it starts. */
export class World {
  readonly anvil: Anvil;
  readonly deployment: Deployment;
  readonly domain: Domain;
  readonly chain: TestChain;
  readonly lightClient: L1LightClient;
  readonly relayerAddress = RELAYER_ADDRESS;
  readonly dataDir: string;
  /** Serves `chain`. */
  declare node: NodeServer;
  readonly #folders: TemporaryFolder[] = [];
  readonly #nodes: NodeServer[] = [];
  readonly #processes: RelayerProcess[] = [];
  readonly #relayers: InProcessRelayer[] = [];
  #l1Number = 0n;

  constructor(anvil: Anvil, deployment: Deployment, { nowMs }: WorldOptions) {
    const { stakeTable, genesisHash, lightClient } = deployment.book;
    const domain = { chainId: BigInt(CHAIN_ID), stakeTable, salt: genesisHash };
    this.anvil = anvil;
    this.deployment = deployment;
    this.domain = domain;
    this.chain = new TestChain({
      ...domain,
      epochLength: EPOCH_LENGTH,
      signers: this.signers(1n),
      l1Number: () => this.#l1Number,
      ...(nowMs !== undefined && { nowMs }),
    });
    this.lightClient = lightClientAt(lightClient, anvil.provider);
    this.dataDir = this.folder();
  }

  signers(committee: bigint): Signers {
    const { validators } = this.deployment;
    return {
      committee,
      // Read lazily, because more validators may register later.
      get secretKeys() {
        return validators.map(({ secretKey }) => secretKey);
      },
    };
  }

  /** Sets the L1 anchor of the blocks from here on. */
  setL1Number(number: bigint): void {
    this.#l1Number = number;
  }

  async anchorAtHead(): Promise<void> {
    this.setL1Number(BigInt(await this.anvil.provider.getBlockNumber()));
  }

  /** Makes another committee, which the blocks from here on can hand over to. */
  async rotate(): Promise<void> {
    await this.deployment.rotate();
    await this.anchorAtHead();
  }

  /** Returns a new, empty folder. */
  folder(): string {
    const folder = temporaryFolder();
    this.#folders.push(folder);
    return folder.path;
  }

  /** Starts another node. */
  async serve(content: NodeContent, evidence?: () => unknown): Promise<NodeServer> {
    const node = await startNodeServer(content, evidence);
    this.#nodes.push(node);
    return node;
  }

  /** Starts a relayer in a process of its own, for tests that kill it or look at it from outside. */
  start(over: Partial<ProcessOptions> = {}): RelayerProcess {
    const relayer = new RelayerProcess({ ...this.#settings(), ...over });
    this.#processes.push(relayer);
    return relayer;
  }

  /** Starts a relayer in this process, for tests of what it decides and sends. */
  async run(over: Partial<RelayerSettings> = {}): Promise<InProcessRelayer> {
    // Tests that only start processes need not load the relayer.
    const { InProcessRelayer } = await import("./inProcessRelayer.ts");
    const relayer = await InProcessRelayer.start({ ...this.#settings(), ...over });
    this.#relayers.push(relayer);
    return relayer;
  }

  async l1Height(): Promise<bigint> {
    return (await this.lightClient.state()).height;
  }

  async untilPosted(height: bigint): Promise<void> {
    await until(`height ${height} is on L1`, async () => (await this.l1Height()) === height);
  }

  async untilFrozen(): Promise<void> {
    await until("the light client is frozen", () => this.lightClient.isFrozen());
  }

  /** Returns the heights of all checkpoints, in order. */
  async posted(): Promise<readonly bigint[]> {
    const event = contractInterface("L1LightClient").getEvent("CheckpointAdvanced");
    const filter = { address: this.deployment.book.lightClient, topics: [event?.topicHash ?? ""], fromBlock: 0 };
    const logs = await this.anvil.provider.getLogs(filter);
    return logs.map(({ topics }) => BigInt(topics[1] ?? "0x0"));
  }

  /** Returns the number of mined transactions from the relayer's account. */
  nonce(): Promise<number> {
    return this.anvil.provider.getTransactionCount(this.relayerAddress);
  }

  async close(): Promise<void> {
    try {
      await Promise.all(this.#processes.map((relayer) => relayer.kill()));
      await Promise.all(this.#relayers.map((relayer) => relayer.stop()));
    } finally {
      await Promise.all(this.#nodes.map((node) => node.close()));
      await this.anvil.stop();
      for (const folder of this.#folders) folder.remove();
    }
  }

  #settings(): RelayerSettings {
    const { book } = this.deployment;
    return { book, l1Urls: [this.anvil.url], nodeUrls: [this.node.url], dataDir: this.dataDir, key: RELAYER_KEY };
  }
}
