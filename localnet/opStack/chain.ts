import { writeFileSync } from "node:fs";

import { parseEther, toQuantity, Wallet } from "ethers";
import * as z from "zod";

import { createRpc, type Rpc } from "../../src/base/http/rpcClient.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import type { Settings } from "../../src/opstack/chain/settings.ts";
import { keepState, startAnvil } from "../anvil.ts";
import type { Layout } from "../layout.ts";
import { StartError, type Binaries } from "../options.ts";
import { freePorts } from "../ports.ts";
import type { Processes } from "../processes.ts";
import type { Service } from "../service.ts";
import { createBatcher } from "./batcher.ts";
import { genesisFile, rollupFile, type ChainSpec } from "./genesis.ts";
import { createNodeSet, PORTS_PER_SET, type NodeSet, type SetOptions } from "./nodeSet.ts";
import { createKey, createSidecar, firstSettings, publishSettings, type CremaSide, type Key } from "./sidecar.ts";

/** The L1 for local OP Stack chains. Several chains can share it. */
export interface ChainL1 {
  readonly url: string;
  readonly rpc: Rpc;
}

/** A node set together with its sidecar. */
export interface ChainSet extends NodeSet {
  readonly sidecar: Service | undefined;
  /** Starts the services in order, waiting for each to become ready. */
  start(): Promise<void>;
  /** Sends SIGKILL to all services at once. */
  kill(): Promise<void>;
}

/** An OP Stack chain on this machine. */
export interface OpStackChain {
  readonly spec: ChainSpec;
  readonly l1: ChainL1;
  readonly genesisHash: string;
  /** The sequencers, then the followers. */
  readonly sets: readonly ChainSet[];
  readonly batcher: Service | undefined;
  readonly owner: Key;
  readonly settings: Settings;
  /** Accounts with ether, one for each user. */
  readonly accounts: readonly Wallet[];
}

export interface ChainOptions {
  readonly processes: Processes;
  readonly layout: Pick<Layout, "dataDir" | "logs">;
  readonly binaries: Binaries;
  readonly l1: ChainL1;
  readonly chainId: number;
  readonly sequencers: number;
  readonly followers: number;
  /** How many sets at the end of the list are left for the caller to start. */
  readonly late?: number;
  readonly accounts: number;
  /** If unset, the chain runs without sidecars, and its single sequencer's blocks are not confirmed. */
  readonly crema?: CremaSide;
  /** The delay before Fjord and Granite activate. By default, they are active from genesis. */
  readonly fjordAfterSeconds?: number;
  /** Returns whether a set has missed the Fjord upgrade. */
  readonly isOutdated?: (index: number) => boolean;
}

export const L1_CHAIN_ID = 31_338;
/** Later hardforks add block fields that op-node releases from 2024 cannot parse. */
const L1_HARDFORK = "cancun";
/** Deeper than any reorg in the tests. */
const L1_FINALITY_BLOCKS = 64;
/** Sequencers build on L1 blocks this deep, which are rarely reorged. */
const L1_DEPTH = 12;
const BLOCK_SECONDS = 1;
const POLL_MS = 100;

const blockSchema = z.object({
  number: z.string().transform(Number),
  hash: z.string(),
  timestamp: z.string().transform(Number),
});

/** Starts the L1. If `signal` is given, saves its state until the signal aborts, so that it survives being killed. */
export async function startChainL1(
  processes: Processes,
  { dataDir }: Pick<Layout, "dataDir">,
  signal?: AbortSignal,
): Promise<ChainL1> {
  const [port = 0] = await freePorts(1);
  const l1 = await startAnvil(processes, {
    port,
    name: "op-l1",
    dataDir,
    chainId: L1_CHAIN_ID,
    blockTimeSeconds: 1,
    hardfork: L1_HARDFORK,
    finalityBlocks: L1_FINALITY_BLOCKS,
  });
  if (signal !== undefined) void keepState(l1, dataDir, signal);
  return { url: l1.url, rpc: createRpc({ url: l1.url }) };
}

/** Writes the files of a new chain and starts it. */
export async function startChain(options: ChainOptions): Promise<OpStackChain> {
  const { chainId, l1, crema, late = 0 } = options;
  const accounts = Array.from({ length: options.accounts }, () => new Wallet(Wallet.createRandom().privateKey));
  const poster = new Wallet(Wallet.createRandom().privateKey);
  await l1.rpc.call("anvil_setBalance", [poster.address, toQuantity(parseEther("1000000"))]);
  const spec = await specOf(options, accounts, poster);
  const [owner, checkers] = [createKey(), new Map<string, Key>()];
  const sets = await createSets(options, spec, owner, checkers);
  const [first] = sets;
  if (first === undefined) throw new StartError("an OP Stack chain needs at least one set");
  await first.services.geth.start();
  const genesisHash = blockSchema.parse(await first.rpc.call("eth_getBlockByNumber", ["0x0", false])).hash;
  for (const [index, { rollupFile: path }] of sets.entries()) {
    writeFileSync(path, JSON.stringify(rollupFile(specFor(options, spec, index), genesisHash), null, 2));
  }
  await Promise.all(sets.slice(0, sets.length - late).map((set) => set.start()));
  const settings = firstSettings(spec, genesisHash, checkers);
  if (crema !== undefined) await publishSettings(crema, chainId, owner, settings);
  // Without sidecars, a follower learns of a block only when it is on L1.
  const source = (crema && sets[options.sequencers]) ?? first;
  const batcher = createBatcher({ ...options, l1Url: l1.url, key: poster, source });
  await batcher?.start();
  return { spec, l1, genesisHash, sets, batcher, owner, settings, accounts };
}

async function specOf(options: ChainOptions, accounts: readonly Wallet[], poster: Wallet): Promise<ChainSpec> {
  const { chainId, l1, fjordAfterSeconds } = options;
  const l1Origin = await firstBlock(l1);
  return {
    chainId,
    l1ChainId: L1_CHAIN_ID,
    blockSeconds: BLOCK_SECONDS,
    l1Origin,
    batcher: poster.address,
    funded: accounts.map(({ address }) => address),
    fjord: fjordAfterSeconds === undefined ? 0 : l1Origin.timestamp + fjordAfterSeconds,
  };
}

/** Returns the chain spec that one set is configured with. */
function specFor({ isOutdated }: ChainOptions, spec: ChainSpec, index: number): ChainSpec {
  return isOutdated?.(index) === true ? { ...spec, fjord: null } : spec;
}

async function createSets(
  options: ChainOptions,
  spec: ChainSpec,
  owner: Key,
  checkers: Map<string, Key>,
): Promise<readonly ChainSet[]> {
  const { processes, layout, binaries, crema, chainId, l1 } = options;
  const names = [...numbered("sequencer", options.sequencers), ...numbered("follower", options.followers)];
  const ports = await freePorts(names.length * PORTS_PER_SET);
  const sets: ChainSet[] = [];
  for (const [index, kind] of names.entries()) {
    const [rpc = 0, engine = 0, p2p = 0, node = 0, sidecar = 0, peers = 0] = ports.slice(index * PORTS_PER_SET);
    const name = `${String(chainId)}-${kind}`;
    const setOptions: SetOptions = {
      name,
      isSequencer: index < options.sequencers,
      chainId,
      processes,
      binaries,
      dataDir: layout.dataDir,
      logs: layout.logs,
      l1Url: l1.url,
      l1Depth: L1_DEPTH,
      ports: { rpc, engine, p2p, node, sidecar, peers },
      hasSidecar: crema !== undefined,
      peers: () => sets.filter((other) => other.name !== name).map(({ enode }) => enode),
    };
    const set = createNodeSet(setOptions);
    writeFileSync(set.genesisFile, JSON.stringify(genesisFile(specFor(options, spec, index)), null, 2));
    await set.reset();
    const key = createKey();
    checkers.set(name, key);
    sets.push(
      withSidecar(
        set,
        crema && createSidecar(set, { processes, layout, crema, l1Url: l1.url, owner, key, sets: () => sets }),
      ),
    );
  }
  return sets;
}

function withSidecar(set: NodeSet, sidecar: Service | undefined): ChainSet {
  const services = [set.services.geth, set.services.node, ...(sidecar === undefined ? [] : [sidecar])];
  return {
    ...set,
    sidecar,
    start: async () => {
      for (const service of services) if (!service.isRunning()) await service.start();
    },
    kill: async () => {
      await Promise.all(services.map((service) => service.kill()));
    },
  };
}

function numbered(kind: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${kind}-${index + 1}`);
}

/** Waits for an L1 block after genesis and returns the latest, because op-node rejects genesis as its L1 origin. */
async function firstBlock({ rpc }: ChainL1): Promise<ChainSpec["l1Origin"]> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const block = blockSchema.parse(await rpc.call("eth_getBlockByNumber", ["latest", false]));
    if (block.number > 0) return block;
    await sleep(systemClock, POLL_MS);
  }
  throw new StartError("the OP Stack chain's L1 is not producing blocks");
}
