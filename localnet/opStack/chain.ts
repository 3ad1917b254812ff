import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { parseEther, toQuantity, Wallet } from "ethers";
import * as z from "zod";

import { createRpc, type Rpc } from "../../src/base/http/rpcClient.ts";
import type { Settings } from "../../src/opstack/chain/settings.ts";
import { keepState, startAnvil } from "../anvil.ts";
import type { Layout } from "../layout.ts";
import { StartError } from "../options.ts";
import { freePorts } from "../ports.ts";
import type { Processes } from "../processes.ts";
import type { Service } from "../service.ts";
import { createBatcher, type Batching } from "./batcher.ts";
import { atGenesis, scheduleOf, type ForkPlan } from "./forks.ts";
import { genesisFile, l1ConfigFile, rollupFile, type ChainSpec } from "./genesis.ts";
import { createNodeSet, PORTS_PER_SET, type NodeSet } from "./nodeSet.ts";
import { createKey, createSidecar, firstSettings, publishSettings, type CremaSide, type Key } from "./sidecar.ts";
import type { Software } from "./software.ts";

/** The L1 for local OP Stack chains. Several chains can share it. */
export interface ChainL1 {
  readonly url: string;
  readonly rpc: Rpc;
}

/** A node set together with its sidecar. */
export interface ChainSet extends NodeSet {
  readonly sidecar: Service | undefined;
  /** Starts the services that are not running, and waits until they are ready. */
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
  readonly batching: Batching;
  readonly owner: Key;
  readonly settings: Settings;
  /** Accounts with ether, one for each user. */
  readonly accounts: readonly Wallet[];
  /** Creates a set without a sidecar, as a third party would run it. The caller starts its services. */
  addOutsider(name: string, isSequencer?: boolean): Promise<NodeSet>;
}

export interface ChainOptions extends Pick<ChainSpec, "gasLimit" | "daFootprintGasScalar"> {
  readonly processes: Processes;
  readonly layout: Pick<Layout, "dataDir" | "logs">;
  readonly binaries: Software;
  readonly l1: ChainL1;
  readonly chainId: number;
  readonly sequencers: number;
  readonly followers: number;
  /** How many sets at the end of the list are left for the caller to start. */
  readonly late?: number;
  readonly accounts: number;
  /** If unset, the chain runs without sidecars, and its single sequencer's blocks are not confirmed. */
  readonly crema?: CremaSide;
  /** By default, every fork up to the binaries' `newestFork` is active from genesis. */
  readonly forks?: Partial<ForkPlan>;
  /** Returns whether a set has missed the forks that activate after genesis. */
  readonly isOutdated?: (index: number) => boolean;
  /** Changes a set's `links` before its first start. */
  readonly configure?: (set: ChainSet, sets: readonly ChainSet[]) => void;
  /** Additional flags for op-batcher. */
  readonly batcherFlags?: readonly string[];
  /** Changes to the chain's first settings. */
  readonly settings?: Partial<Settings>;
}

export const L1_CHAIN_ID = 31_338;
/** Deeper than any reorg in the tests. */
const L1_FINALITY_BLOCKS = 16;
/** Sequencers build on L1 blocks this deep, which are rarely reorged. */
const L1_DEPTH = 5;
/**
 * op-node moves its L1 origin on only with about every second block. If L1 were as fast as the chain, deposits would take longer
 * and longer.
 */
const L1_BLOCK_SECONDS = 3;
const BLOCK_SECONDS = 1;

const blockSchema = z.object({
  number: z.string().transform(Number),
  hash: z.string(),
  timestamp: z.string().transform(Number),
});

/** Starts the L1. If `signal` is given, saves its state until the signal aborts, so that it survives being killed. */
export async function startChainL1(
  processes: Processes,
  { dataDir }: Pick<Layout, "dataDir">,
  { l1Fork }: Pick<Software, "l1Fork">,
  signal?: AbortSignal,
): Promise<ChainL1> {
  const [port = 0] = await freePorts(1);
  const l1 = await startAnvil(processes, {
    port,
    name: "op-l1",
    dataDir,
    chainId: L1_CHAIN_ID,
    blockTimeSeconds: L1_BLOCK_SECONDS,
    hardfork: l1Fork,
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
  for (const set of sets) options.configure?.(set, sets);
  await first.services.geth.start();
  const genesisHash = blockSchema.parse(await first.rpc.call("eth_getBlockByNumber", ["0x0", false])).hash;
  const writeRollup = (set: NodeSet, own: ChainSpec): void => {
    writeJson(set.rollupFile, rollupFile(own, genesisHash, options.binaries.needsL1Config));
  };
  for (const [index, set] of sets.entries()) writeRollup(set, specFor(options, spec, index));
  await Promise.all(sets.slice(0, sets.length - late).map((set) => set.start()));
  const settings = firstSettings(spec, genesisHash, checkers, options.settings);
  if (crema !== undefined) await publishSettings(crema, chainId, owner, settings);
  // Without sidecars, a follower learns of a block only when it is on L1.
  const source = (crema && (sets[options.sequencers] ?? sets.at(-1))) ?? first;
  const batching = { source, flags: options.batcherFlags ?? [] };
  const sequencers = sets.filter(({ isSequencer }) => isSequencer);
  const batcher = createBatcher({ ...options, l1Url: l1.url, key: poster, batching, sequencers });
  await batcher?.start();
  const addOutsider = async (name: string, isSequencer = false): Promise<NodeSet> => {
    const ports = await freePorts(PORTS_PER_SET);
    const set = await createSet(options, spec, { name, isSequencer, hasSidecar: false, ports, others: sets });
    writeRollup(set, spec);
    return set;
  };
  return { spec, l1, genesisHash, sets, batcher, batching, owner, settings, accounts, addOutsider };
}

async function specOf(options: ChainOptions, accounts: readonly Wallet[], poster: Wallet): Promise<ChainSpec> {
  const { chainId, l1, binaries, forks, gasLimit, daFootprintGasScalar } = options;
  const l1Origin = await firstBlock(l1);
  return {
    chainId,
    l1ChainId: L1_CHAIN_ID,
    blockSeconds: BLOCK_SECONDS,
    l1Origin,
    batcher: poster.address,
    funded: accounts.map(({ address }) => address),
    forks: scheduleOf({ newest: binaries.newestFork, afterSeconds: {}, ...forks }, l1Origin.timestamp),
    ...(gasLimit !== undefined && { gasLimit }),
    ...(daFootprintGasScalar !== undefined && { daFootprintGasScalar }),
  };
}

/** Returns the chain spec that one set is configured with. */
function specFor({ isOutdated }: ChainOptions, spec: ChainSpec, index: number): ChainSpec {
  return isOutdated?.(index) === true ? { ...spec, forks: atGenesis(spec.forks) } : spec;
}

async function createSets(
  options: ChainOptions,
  spec: ChainSpec,
  owner: Key,
  checkers: Map<string, Key>,
): Promise<readonly ChainSet[]> {
  const { processes, layout, crema, l1 } = options;
  const names = [...numbered("sequencer", options.sequencers), ...numbered("follower", options.followers)];
  const ports = await freePorts(names.length * PORTS_PER_SET);
  const sets: ChainSet[] = [];
  for (const [index, name] of names.entries()) {
    const set = await createSet(options, specFor(options, spec, index), {
      name,
      isSequencer: index < options.sequencers,
      hasSidecar: crema !== undefined,
      ports: ports.slice(index * PORTS_PER_SET),
      others: sets,
    });
    const key = createKey();
    checkers.set(set.name, key);
    const shared = { processes, layout, l1Url: l1.url, l1Depth: L1_DEPTH, owner, key, sets: () => sets };
    sets.push(withSidecar(set, crema && createSidecar(set, { ...shared, crema })));
  }
  return sets;
}

/** What distinguishes one set of a chain from the others. */
interface Place {
  readonly name: string;
  readonly isSequencer: boolean;
  readonly hasSidecar: boolean;
  readonly ports: readonly number[];
  /** Read whenever the execution client starts, so the list can still grow. */
  readonly others: readonly NodeSet[];
}

/** Creates a set whose execution client has the genesis block. */
async function createSet(options: ChainOptions, spec: ChainSpec, place: Place): Promise<NodeSet> {
  const { processes, layout, binaries, chainId, l1 } = options;
  const [rpc = 0, engine = 0, p2p = 0, node = 0, sidecar = 0, peers = 0] = place.ports;
  const name = `${chainId}-${place.name}`;
  const l1File = join(layout.dataDir, name, "l1.json");
  const set = createNodeSet({
    name,
    isSequencer: place.isSequencer,
    chainId,
    processes,
    binaries,
    dataDir: layout.dataDir,
    logs: layout.logs,
    l1Url: l1.url,
    ...(binaries.needsL1Config && { l1ConfigFile: l1File }),
    l1Depth: L1_DEPTH,
    ports: { rpc, engine, p2p, node, sidecar, peers },
    hasSidecar: place.hasSidecar,
    peers: () => place.others.filter((other) => other.name !== name).map(({ enode }) => enode),
  });
  writeJson(l1File, l1ConfigFile(L1_CHAIN_ID));
  writeJson(set.genesisFile, genesisFile(spec));
  await set.reset();
  return set;
}

function writeJson(path: string, value: object): void {
  writeFileSync(path, JSON.stringify(value, null, 2));
}

function withSidecar(set: NodeSet, sidecar: Service | undefined): ChainSet {
  const { geth, node } = set.services;
  const ensure = async (service: Service | undefined): Promise<void> => {
    if (service?.isRunning() === false) await service.start();
  };
  return {
    ...set,
    sidecar,
    start: async () => {
      // The sidecar takes the longest to load, and waits for the other two by itself.
      await Promise.all([ensure(sidecar), ensure(geth).then(() => ensure(node))]);
    },
    kill: async () => {
      await Promise.all([geth.kill(), node.kill(), sidecar?.kill()]);
    },
  };
}

function numbered(kind: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${kind}-${index + 1}`);
}

/** Returns the latest L1 block, which must not be the first: op-node rejects genesis as its L1 origin. */
async function firstBlock({ rpc }: ChainL1): Promise<ChainSpec["l1Origin"]> {
  if (Number(await rpc.call("eth_blockNumber", [])) === 0) await rpc.call("evm_mine", []);
  return blockSchema.parse(await rpc.call("eth_getBlockByNumber", ["latest", false]));
}
