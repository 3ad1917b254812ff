import type { Bls } from "../src/base/crypto/bls.ts";
import { systemClock } from "../src/base/runtime/clock.ts";
import { readAddressBook, type AddressBook } from "../src/l1/deployment/addressBook.ts";
import { readClusterFile } from "../src/l1/deployment/clusterFile.ts";
import type { L1Client } from "../src/l1/rpc/l1Client.ts";
import { openBls } from "../src/node/setup/openBls.ts";
import type { ClusterConfig } from "../src/protocol/ClusterConfig.ts";
import type { NamespaceId } from "../src/protocol/scalars.ts";
import type { ClientOptions, LenientClient } from "../src/sdk/client.ts";
import { createClient } from "../src/sdk/createClient.ts";
import { l1Committees } from "../src/sdk/l1/l1Committees.ts";
import type { NetworkFile } from "../src/sdk/networkFile.ts";
import { leaseWithKey } from "../src/sdk/transactions/lease.ts";
import { keepState } from "./anvil.ts";
import { contractSettings, deployContracts } from "./deployment.ts";
import type { DevChain } from "./devChain.ts";
import { startL1, type L1Node } from "./l1Node.ts";
import { writeCluster, type Layout } from "./layout.ts";
import { fundLessee, SECONDS_PER_DAY, takeLeases, type LocalLease } from "./leases.ts";
import { L1_BLOCK_SECONDS, localClusterConfig } from "./localCluster.ts";
import type { StartOptions } from "./options.ts";
import { freePorts, holdPorts } from "./ports.ts";
import type { Managed, Processes } from "./processes.ts";
import { bundlePrograms, INSTALLED, type Programs } from "./programs.ts";
import type { Progress } from "./progress.ts";
import { createRelayer, readRelayerAccount, type LocalRelayer, type RemoteClientSettings } from "./relayerProcess.ts";
import { openSaved, portOf, writeNetworkFile } from "./savedNetwork.ts";
import { createStakers, type Stakers } from "./stakers.ts";
import { buildContracts, buildPage } from "./tools.ts";
import type { LocalValidator } from "./validators.ts";
import { PORTS_PER_VALIDATOR, ValidatorSet } from "./validatorSet.ts";

/** A running local network. */
export interface LocalNetwork {
  readonly layout: Layout;
  readonly cluster: ClusterConfig;
  readonly book: AddressBook;
  readonly l1: L1Client;
  readonly l1Url: string;
  readonly l1Process: Managed;
  readonly chain: DevChain;
  readonly stakers: Stakers;
  /** The initial validators, followed by any that joined later. */
  readonly validators: LocalValidator[];
  readonly relayer: LocalRelayer;
  /** The leases for `leasedNamespaces`. */
  readonly leases: readonly LocalLease[];
  /** Whether the network was restored from an earlier run. */
  readonly isResumed: boolean;
  /** Writes the network file, which clients and the next run read. */
  save(): void;
  /** Starts or restarts a validator's process and waits until its API responds. */
  startValidator(validator: LocalValidator): Promise<void>;
  /** Creates the keys and the account for an additional validator. */
  prepareNext(): Promise<LocalValidator>;
  /** Creates a client that trusts only L1 and uses all current validators, starting with the one at index `first`. */
  client(
    first: number,
    options?: Pick<ClientOptions, "limits" | "leases"> & Partial<Pick<ClientOptions, "bls" | "endpoints">>,
  ): Promise<LenientClient>;
}

export interface BringUp {
  readonly options: StartOptions;
  readonly layout: Layout;
  readonly epochLength: number;
  readonly processes: Processes;
  readonly progress: Progress;
  readonly signal: AbortSignal;
  /** Overrides for the default cluster config. */
  readonly clusterChanges?: Partial<ClusterConfig>;
  /** If false, the relayer is not started and nothing is posted to L1. */
  readonly isRelayed?: boolean;
  /** If false, L1's state is not saved periodically. That spares CPU time, but L1 cannot recover from a kill. */
  readonly savesL1?: boolean;
  /** How often the validators poll L1. The default suits a run that changes its committee within seconds. */
  readonly l1PollMs?: number;
  /** If true, the processes run from a bundle of the sources, which starts faster. */
  readonly isBundled?: boolean;
  /** The namespaces to lease bandwidth for. `LocalNetwork.client` uses these leases. */
  readonly leasedNamespaces?: readonly NamespaceId[];
  /** The bytes per second of each of these leases, given the capacity that is for sale. The default is 100 kB/s. */
  readonly leasedShare?: (capacity: bigint) => bigint;
  /** Called once committee 1 is final on L1 but before any validator starts, so it can populate data directories. */
  readonly onPrepared?: (
    prepared: Pick<LocalNetwork, "layout" | "cluster" | "book" | "l1" | "validators" | "relayer">,
  ) => Promise<void>;
  /** Returns the light clients on other chains that the relayer should update. Called after `onPrepared`. */
  readonly remoteClients?: () => readonly RemoteClientSettings[];
}

/** The number of blocks to mine so that all setup transactions are finalized on L1. */
const FINALITY_BLOCKS = 3;
/** geth finalizes every 32 blocks. */
const GETH_ANCHOR_LAG = 100;

/** Starts the network, either from scratch or from the files that an earlier run left in the directory. */
export async function bringUp(setup: BringUp): Promise<LocalNetwork> {
  const { options, layout, progress } = setup;
  const saved = openSaved(layout, options);
  progress.note(`Everything is kept in ${layout.dataDir}.`);
  if (saved === undefined) createCluster(setup);
  const ports = await choosePorts(options, saved);
  // After a failure, the next attempt may need the same ports.
  return startParts(setup, saved, ports).finally(ports.release);
}

async function startParts(setup: BringUp, saved: NetworkFile | undefined, ports: Ports): Promise<LocalNetwork> {
  const { options, layout, processes, progress, signal } = setup;
  const isNew = saved === undefined;
  const bundling = setup.isBundled === true ? bundlePrograms(signal, progress) : INSTALLED;
  progress.step("starting L1");
  const [l1, bls] = await Promise.all([startL1(processes, layout, ports.l1, options), openBls()]);
  progress.event("l1", `L1 is at ${l1.url} (process ${l1.process.pid})`);

  // The page recognizes the stake table by its bytecode, so the contracts must be built first.
  if (isNew) await buildContracts(signal, progress);
  const page = buildPage(signal);
  // The page is awaited later. Avoid an unhandled rejection until then.
  page.catch(() => undefined);

  const leases = isNew ? await deployAndLease(setup, l1) : [];
  const book = readAddressBook(layout.addressBook);
  const stakers = await createStakers(l1.client.provider, book);
  const parts = { saved, ports, l1, bls, book, stakers, leases, programs: await bundling };
  const validators = await enrolValidators(setup, parts, page);
  await fundLessee(l1.client.provider, book);
  // Once L1 mines at its own pace, funding the relayer would have to wait for a block.
  const network = assemble(layout, parts, validators, await prepareRelayer(setup, parts, validators));
  await startMining(setup, l1);
  network.save();
  await setup.onPrepared?.(network);

  progress.step("building the page");
  await page;
  await ports.release();
  progress.step("starting the validators");
  await validators.startAll();
  if (setup.isRelayed !== false) network.relayer.start(setup.remoteClients?.());
  return network;
}

interface Ports {
  readonly l1: number;
  readonly relayer: number;
  readonly validators: readonly number[];
  /** Frees the ports of the relayer and the validators for their processes. */
  readonly release: () => Promise<void>;
}

/** What exists once the contracts are on L1. */
interface Parts {
  readonly saved: NetworkFile | undefined;
  readonly ports: Ports;
  readonly l1: L1Node;
  readonly bls: Bls;
  readonly book: AddressBook;
  readonly stakers: Stakers;
  readonly leases: readonly LocalLease[];
  readonly programs: Programs;
}

function createCluster({ options, layout, epochLength, clusterChanges }: BringUp): void {
  const slow = options.geth === undefined ? {} : { maxAnchorLag: GETH_ANCHOR_LAG };
  writeCluster(layout, localClusterConfig(systemClock.wallMs(), epochLength, { ...slow, ...clusterChanges }));
}

/** Holds the ports while the contracts are deployed, so that another local network cannot choose the same ones. */
async function choosePorts(options: StartOptions, saved: NetworkFile | undefined): Promise<Ports> {
  const { ports, release } = await holdPorts(1 + PORTS_PER_VALIDATOR * (options.validators + 1));
  const [relayer = 0, ...validators] = ports;
  // L1 needs a fixed port, because it may be restarted.
  const [free = 0] = await freePorts(1);
  const l1 = saved === undefined ? (options.l1Port ?? free) : portOf(saved.l1Url);
  if (ports.includes(l1)) await release();
  return {
    l1,
    relayer: saved?.relayerUrl === undefined ? relayer : portOf(saved.relayerUrl),
    validators,
    release,
  };
}

/** Deploys the contracts, takes the leases, and skips to the day on which they begin. geth cannot skip, so it gets none. */
async function deployAndLease(setup: BringUp, { client, chain }: L1Node): Promise<readonly LocalLease[]> {
  const { options, layout, progress, leasedNamespaces = [] } = setup;
  progress.step("deploying the contracts");
  await deployContracts(layout, client, (text) => progress.event("l1", text));
  const namespaces = options.geth === undefined ? leasedNamespaces : [];
  const rate = setup.leasedShare?.(BigInt(contractSettings(layout).parameters.leases.capacity));
  const leases = await takeLeases(client.provider, readAddressBook(layout.addressBook), namespaces, rate);
  await chain.skip(SECONDS_PER_DAY);
  return leases;
}

async function enrolValidators(setup: BringUp, parts: Parts, page: Promise<void>): Promise<ValidatorSet> {
  const { saved, ports, l1, bls, book, stakers, programs } = parts;
  const { options, layout, processes, progress } = setup;
  const validators = new ValidatorSet({
    layout,
    book,
    bls,
    l1Url: l1.url,
    l1PollMs: setup.l1PollMs,
    processes,
    programs,
    progress,
    stakers,
    anvil: options.geth === undefined ? l1.client.provider : undefined,
    ports: ports.validators,
    apiPort: options.apiPort,
  });
  // Registration leaves a core idle, on which the validators can load their code. They then wait for their committee.
  const startEarly = async (): Promise<void> => {
    await page;
    await ports.release();
    setup.signal.throwIfAborted();
    await validators.startAll();
  };
  const onCreated = (): void => {
    // `startParts` awaits the same steps, and reports their failure.
    if (setup.isBundled === true && setup.onPrepared === undefined && options.geth === undefined)
      startEarly().catch(() => undefined);
  };
  if (saved === undefined) await validators.formFirstCommittee(options.validators, onCreated);
  else validators.restore(saved.nodeUrls, l1.client.provider);
  return validators;
}

/** Finalizes the setup transactions, and lets L1 mine at its own pace from then on. */
async function startMining({ options, layout, signal, savesL1 = true }: BringUp, l1: L1Node): Promise<void> {
  await l1.chain.mine(FINALITY_BLOCKS);
  await l1.chain.mineEvery(L1_BLOCK_SECONDS);
  if (options.geth === undefined && savesL1) void keepState(l1, layout.dataDir, signal);
}

async function prepareRelayer(
  { processes, layout }: BringUp,
  { saved, ports, l1, stakers, programs }: Parts,
  validators: ValidatorSet,
): Promise<LocalRelayer> {
  const account = saved === undefined ? await stakers.fundedWallet() : readRelayerAccount(layout);
  return createRelayer({
    processes,
    layout,
    l1Url: l1.url,
    nodeUrls: validators.apiUrls,
    account,
    port: ports.relayer,
    programs,
  });
}

function assemble(layout: Layout, parts: Parts, validators: ValidatorSet, relayer: LocalRelayer): LocalNetwork {
  const { saved, l1, book, stakers, leases } = parts;
  const cluster = readClusterFile(layout.clusterFile);
  const { epochLength } = cluster;
  return {
    layout,
    cluster,
    book,
    l1: l1.client,
    l1Url: l1.url,
    l1Process: l1.process,
    chain: l1.chain,
    stakers,
    validators: validators.members,
    relayer,
    leases,
    isResumed: saved !== undefined,
    save: () =>
      writeNetworkFile(layout, {
        l1Url: l1.url,
        nodeUrls: validators.apiUrls,
        relayerUrl: relayer.url,
        epochLength,
        ...book,
      }),
    startValidator: (validator) => validators.start(validator),
    prepareNext: () => validators.prepareNext(),
    client: (first, options) => {
      const urls = validators.apiUrls;
      return openClient(parts, cluster, { endpoints: [...urls.slice(first), ...urls.slice(0, first)], ...options });
    },
  };
}

function openClient(
  { l1, bls, book, leases }: Parts,
  cluster: ClusterConfig,
  options: Pick<ClientOptions, "endpoints" | "limits" | "leases"> & Partial<Pick<ClientOptions, "bls">>,
): Promise<LenientClient> {
  const { genesisHash, stakeTable, lightClient } = book;
  return createClient({
    bls,
    leases: leases.map(({ id, namespace, seed }) => leaseWithKey(id, namespace, seed)),
    ...options,
    network: { genesisHash, l1ChainId: BigInt(book.chainId), stakeTable, epochLength: BigInt(cluster.epochLength) },
    committees: l1Committees({ provider: l1.client.provider, stakeTable, lightClient }),
  });
}
