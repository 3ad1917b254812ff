import type { Wallet } from "ethers";

import type { Layout } from "../../../localnet/layout.ts";
import { localClusterConfig, SHORT_EPOCH_BLOCKS } from "../../../localnet/localCluster.ts";
import { bringUp, type LocalNetwork } from "../../../localnet/network.ts";
import {
  startChain,
  startChainL1,
  type ChainL1,
  type ChainOptions,
  type ChainSet,
  type OpStackChain,
} from "../../../localnet/opStack/chain.ts";
import { openReader, type Reader } from "../../../localnet/opStack/reader.ts";
import type { CremaSide } from "../../../localnet/opStack/sidecar.ts";
import type { Software } from "../../../localnet/opStack/software.ts";
import { startTraffic, type Traffic } from "../../../localnet/opStack/traffic.ts";
import type { Managed, Processes } from "../../../localnet/processes.ts";
import type { Progress } from "../../../localnet/progress.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { begin } from "../../../src/opstack/chain/confirmedChain.ts";
import { readChain } from "../../../src/opstack/chain/readChain.ts";
import { Height, NamespaceId } from "../../../src/protocol/scalars.ts";
import { until } from "../../support/until.ts";
import { allowDeposits } from "./deposits.ts";

/** A Crema network, and an L1 for OP Stack chains. */
export interface World {
  readonly network: LocalNetwork;
  readonly l1: ChainL1;
  readonly processes: Processes;
  readonly binaries: Software;
  readonly layout: Layout;
  readonly say: (text: string) => void;
}

/** A chain under test, with users and a reader. The reader uses the follower and survives every fault. */
export interface Stage extends World {
  readonly chain: OpStackChain;
  /** The set that the reader uses. On a chain without followers, it is the last sequencer. */
  readonly follower: ChainSet;
  readonly reader: Reader;
  readonly traffic: Traffic;
  /** The set that submitted the last confirmed block, according to the namespace. */
  readonly active: () => ChainSet;
  /** A standby sequencer. */
  readonly standby: () => ChainSet;
  /** An account that no simulated user owns. */
  readonly spare: Wallet;
  /** Users send to these sets. */
  targets: readonly ChainSet[];
  /** Has `end` close something else too. */
  atEnd(close: () => Promise<void>): void;
  /** Stops the chain, and every process that was started with this stage's `processes`. */
  end(): Promise<void>;
}

export const FIRST_CHAIN_ID = 901_001;
/** Far below the shipped limit, so that a large block takes several transactions. */
export const TRANSACTION_BYTES_MAX = 128 * 1024;
const VALIDATORS = 4;
const USERS = 4;
const REST_MS = 250;

/** Leases bandwidth for `chains` chains, whose ids count up from `FIRST_CHAIN_ID`. */
export async function raiseWorld(
  base: Pick<World, "processes" | "binaries" | "layout" | "say">,
  progress: Progress,
  chains: number,
): Promise<World> {
  const { processes, layout, binaries } = base;
  const { limits } = localClusterConfig(Date.now(), SHORT_EPOCH_BLOCKS);
  const network = await bringUp({
    options: { blocks: 1, json: true, chaos: false, validators: VALIDATORS, dataDir: undefined, timeoutSeconds: 0 },
    layout,
    processes,
    progress,
    epochLength: SHORT_EPOCH_BLOCKS,
    clusterChanges: { limits: { ...limits, transactionBytesMax: TRANSACTION_BYTES_MAX } },
    isRelayed: false,
    savesL1: false,
    signal: new AbortController().signal,
    leasedNamespaces: Array.from({ length: chains }, (_, index) => NamespaceId(BigInt(FIRST_CHAIN_ID + index))),
  });
  progress.step();
  const l1 = await startChainL1(processes, layout, binaries);
  await allowDeposits(l1);
  return { ...base, network, l1 };
}

export async function openStage(world: World, chainId: number, changes: Partial<ChainOptions> = {}): Promise<Stage> {
  const { network, layout, binaries, l1 } = world;
  const started: Managed[] = [];
  const processes: Processes = {
    ...world.processes,
    start: (spec) => {
      const managed = world.processes.start(spec);
      started.push(managed);
      return managed;
    },
  };
  const client = await network.client(0);
  const crema: CremaSide = {
    networkFile: layout.networkFile,
    genesisHash: network.book.genesisHash,
    client,
    lease: network.leases.find(({ namespace }) => namespace === BigInt(chainId)),
  };
  const { height } = await client.status();
  const options = { processes, layout, binaries, l1, chainId, crema, sequencers: 2, followers: 1, accounts: USERS + 1 };
  const chain = await startChain({ ...options, ...changes });
  const sequencers = chain.sets.filter(({ isSequencer }) => isSequencer);
  const follower = chain.sets.find(({ isSequencer }) => !isSequencer) ?? chain.sets.at(-1)!;
  const control = new AbortController();
  const closings: (() => Promise<void>)[] = [];
  let submitter = 0;

  async function watch(): Promise<void> {
    const { owner, genesisHash } = chain;
    const place = { genesis: crema.genesisHash, namespace: NamespaceId(BigInt(chainId)), owner: owner.publicKey };
    const start = { state: begin({ number: 0n, hash: toHash(genesisHash) }), height: Height(height) };
    for await (const { state } of readChain(client, place, start, control.signal)) {
      submitter = state.submitter ?? submitter;
    }
  }
  const watching = watch().catch(() => undefined);

  const parts: Omit<Stage, "traffic"> = {
    ...world,
    processes,
    chain,
    follower,
    spare: chain.accounts[USERS]!,
    targets: sequencers,
    active: () => chain.sets[submitter]!,
    standby: () => sequencers.find((set) => set !== chain.sets[submitter])!,
    reader: openReader(follower, (block) => {
      traffic.take(block);
    }),
    atEnd: (close) => {
      closings.push(close);
    },
    end: async () => {
      control.abort();
      await Promise.all([watching, traffic.stop()]);
      parts.reader.close();
      await Promise.all(started.filter(({ exit }) => exit() === undefined).map((managed) => managed.kill()));
      await Promise.all(closings.map((close) => close()));
    },
  };
  const traffic = startTraffic({
    accounts: chain.accounts.slice(0, USERS),
    chainId,
    restMs: REST_MS,
    targets: () => parts.targets.map(({ rpc }) => rpc),
  });
  // Scenarios change `targets`, so the stage has to be the object that the users read.
  return Object.assign(parts, { traffic });
}

/** Waits until the reader has seen this many more blocks. */
export async function blocks({ reader }: Stage, count: number, timeoutMs?: number): Promise<void> {
  const goal = (reader.newest()?.number ?? 0) + count;
  await until(`block ${String(goal)} is confirmed`, () => (reader.newest()?.number ?? 0) >= goal, timeoutMs);
}
