import { existsSync } from "node:fs";
import { join } from "node:path";

import { readAddressBook, type AddressBook } from "../l1/deployment/addressBook.ts";
import { readClusterFile } from "../l1/deployment/clusterFile.ts";
import { createL1Client, type L1Client } from "../l1/rpc/l1Client.ts";
import { openBls } from "../node/setup/openBls.ts";
import type { ClusterConfig } from "../protocol/ClusterConfig.ts";
import type { NamespaceId } from "../protocol/scalars.ts";
import { systemClock } from "../runtime/clock.ts";
import { silentLogger } from "../runtime/logger.ts";
import type { Client, ClientOptions } from "../sdk/client.ts";
import { createClient } from "../sdk/createClient.ts";
import { l1Committees } from "../sdk/l1/l1Committees.ts";
import { readNetworkFile, type NetworkFile } from "../sdk/networkFile.ts";
import { leaseWithKey } from "../sdk/transactions/lease.ts";
import { writeFileDurably } from "../storage/durableFile.ts";
import { keepState, startAnvil, type LocalL1 } from "./anvil.ts";
import { deployContracts } from "./deployment.ts";
import { devChain, type DevChain } from "./devChain.ts";
import { gethChain, startGeth } from "./geth.ts";
import { requireFork } from "./l1Fork.ts";
import { clearUnfinished, writeCluster, type Layout } from "./layout.ts";
import { SECONDS_PER_DAY, takeLeases, type LocalLease } from "./leases.ts";
import { L1_BLOCK_SECONDS, L1_CHAIN_ID, localClusterConfig } from "./localCluster.ts";
import { StartError, type StartOptions } from "./options.ts";
import { freePorts } from "./ports.ts";
import type { Managed, Processes } from "./processes.ts";
import type { Progress } from "./progress.ts";
import { createRelayer, readRelayerAccount, type LocalRelayer, type RemoteClientSettings } from "./relayerProcess.ts";
import { createStakers, type Stakers } from "./stakers.ts";
import { buildContracts, buildPage } from "./tools.ts";
import {
  openValidator,
  prepareValidator,
  startValidator,
  untilReady,
  type LocalValidator,
  type ValidatorSetup,
} from "./validators.ts";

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
  ): Promise<Client>;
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
  /** The namespaces to lease bandwidth for. `LocalNetwork.client` uses these leases. */
  readonly leasedNamespaces?: readonly NamespaceId[];
  /** Called once committee 1 is final on L1 but before any validator starts, so it can populate data directories. */
  readonly onPrepared?: (
    prepared: Pick<LocalNetwork, "layout" | "cluster" | "book" | "l1" | "validators" | "relayer">,
  ) => Promise<void>;
  /** Returns the light clients on other chains that the relayer should update. Called after `onPrepared`. */
  readonly remoteClients?: () => readonly RemoteClientSettings[];
}

const L1_TIMEOUT_MS = 5_000;
/** One port for peers and one for the API. */
const PORTS_PER_VALIDATOR = 2;
/** The number of blocks to mine so that all setup transactions are finalized on L1. */
const FINALITY_BLOCKS = 3;
/** geth finalizes every 32 blocks. */
const GETH_ANCHOR_LAG = 100;

/** Starts the network, either from scratch or from the files that an earlier run left in the directory. */
export async function bringUp({
  options,
  layout,
  epochLength,
  processes,
  progress,
  signal,
  clusterChanges = {},
  isRelayed = true,
  savesL1 = true,
  leasedNamespaces = [],
  onPrepared,
  remoteClients = () => [],
}: BringUp): Promise<LocalNetwork> {
  const { geth, apiPort } = options;
  const saved = openSaved(layout, options);
  progress.note(`Everything is kept in ${layout.dataDir}.`);
  if (saved === undefined) {
    const slow = geth === undefined ? {} : { maxAnchorLag: GETH_ANCHOR_LAG };
    writeCluster(layout, localClusterConfig(systemClock.wallMs(), epochLength, { ...slow, ...clusterChanges }));
  }
  const portCount = 2 + PORTS_PER_VALIDATOR * (options.validators + 1);
  const [freeRelayerPort = 0, freeL1Port = 0, ...ports] = await freePorts(portCount);
  // If L1 chose its own port, it might take one that is reserved for another process.
  const l1Port = saved === undefined ? (options.l1Port ?? freeL1Port) : portOf(saved.l1Url);
  progress.step("starting L1");
  const [node, bls] = await Promise.all([startL1(processes, layout, l1Port, options), openBls()]);
  progress.event("l1", `L1 is at ${node.url} (process ${String(node.process.pid)})`);
  const l1 = openChain(node.url, L1_CHAIN_ID);
  if (options.l1Fork !== undefined) await requireFork(l1.provider, options.l1Fork);
  const chain = geth === undefined ? devChain(l1.provider) : gethChain(l1);
  const contracts = saved === undefined ? buildContracts(signal, progress) : Promise.resolve();
  // The page recognizes the stake table by its bytecode, so the contracts must be built first.
  const page = contracts.then(() => buildPage(signal));
  // The page is awaited later. Avoid an unhandled rejection until then.
  page.catch(() => undefined);
  if (saved === undefined) {
    await contracts;
    progress.step("deploying the contracts");
    await deployContracts(layout, l1, (text) => {
      progress.event("l1", text);
    });
  }
  const cluster = readClusterFile(layout.clusterFile);
  const book = readAddressBook(layout.addressBook);
  const isNewOnAnvil = saved === undefined && geth === undefined;
  const leases = await takeLeases(l1.provider, book, isNewOnAnvil ? leasedNamespaces : []);
  if (saved === undefined) await chain.skip(SECONDS_PER_DAY);
  const stakers = await createStakers(l1.provider, book);
  const setup: ValidatorSetup = { layout, book, bls, l1Url: node.url };
  const validators = (saved?.nodeUrls ?? []).map((url, index) =>
    openValidator(layout, nameOf(index), url, l1.provider),
  );
  const prepareNext = async (): Promise<LocalValidator> => {
    const index = validators.length;
    const [listen = 0, freeApi = 0] = ports.slice(PORTS_PER_VALIDATOR * (index % (options.validators + 1)));
    const api = apiPort === undefined ? freeApi : apiPort + index;
    const gateways = validators.map(({ apiUrl }) => apiUrl);
    return prepareValidator(setup, nameOf(index), await stakers.fundedWallet(), { listen, api }, gateways);
  };
  if (saved === undefined) {
    progress.step("registering the validators");
    while (validators.length < options.validators) validators.push(await prepareNext());
    await stakeAll(stakers, validators);
    progress.event("l1", `${String(validators.length)} validators are registered and form committee 1`);
  }
  await chain.mine(FINALITY_BLOCKS);
  await chain.mineEvery(L1_BLOCK_SECONDS);
  if (geth === undefined && savesL1) void keepState(node, layout.dataDir, signal);
  const relayer = createRelayer({
    processes,
    layout,
    l1Url: node.url,
    nodeUrls: validators.map(({ apiUrl }) => apiUrl),
    account: saved === undefined ? await stakers.fundedWallet() : readRelayerAccount(layout),
    port: saved?.relayerUrl === undefined ? freeRelayerPort : portOf(saved.relayerUrl),
  });
  const start = async (validator: LocalValidator): Promise<void> => {
    startValidator(processes, layout, validator);
    await untilReady(validator);
    progress.event(
      "validator",
      `${validator.name} is listening at ${validator.apiUrl} (process ${String(validator.process?.pid)})`,
    );
  };
  const save = (): void => {
    const nodeUrls = validators.map(({ apiUrl }) => apiUrl);
    const addresses = { l1Url: node.url, nodeUrls, relayerUrl: relayer.url, epochLength: cluster.epochLength, ...book };
    writeFileDurably(layout.networkFile, `${JSON.stringify(addresses, null, 2)}\n`);
  };
  save();
  await onPrepared?.({ layout, cluster, book, l1, validators, relayer });
  progress.step("building the page");
  await page;
  progress.step("starting the validators");
  await Promise.all(validators.map(start));
  if (isRelayed) relayer.start(remoteClients());
  return {
    layout,
    cluster,
    book,
    l1,
    l1Url: node.url,
    l1Process: node.process,
    chain,
    stakers,
    validators,
    relayer,
    leases,
    save,
    isResumed: saved !== undefined,
    startValidator: start,
    prepareNext,
    client: (first, options) =>
      openClient(
        { l1, book, cluster },
        {
          bls,
          endpoints: rotated(validators, first),
          leases: leases.map(({ id, namespace, seed }) => leaseWithKey(id, namespace, seed)),
          ...options,
        },
      ),
  };
}

/** Returns the network that an earlier run left in the directory, or undefined if a new one can be created. */
function openSaved(
  layout: Layout,
  { l1Port, apiPort, opStack, hasSwaps, geth }: StartOptions,
): NetworkFile | undefined {
  if (!existsSync(layout.networkFile)) {
    clearUnfinished(layout);
    return undefined;
  }
  if (opStack !== undefined)
    throw new StartError(`${layout.dataDir} already contains a network: --op-stack needs a new one`);
  if (hasSwaps === true) throw new StartError(`${layout.dataDir} already contains a network: --swaps needs a new one`);
  if (existsSync(join(layout.dataDir, "geth")) !== (geth !== undefined)) {
    throw new StartError(
      `the network in ${layout.dataDir} was created ${geth === undefined ? "with" : "without"} --geth`,
    );
  }
  const saved = readNetworkFile(layout.networkFile);
  const [firstUrl = ""] = saved.nodeUrls;
  const ports = [portOf(saved.l1Url), portOf(firstUrl)] as const;
  if ((l1Port ?? ports[0]) === ports[0] && (apiPort ?? ports[1]) === ports[1]) return saved;
  throw new StartError(
    `the network in ${layout.dataDir} uses port ${ports[0]} for L1 and port ${ports[1]} for its first node, and these cannot be changed`,
  );
}

function startL1(
  processes: Processes,
  { dataDir }: Layout,
  port: number,
  { geth: binary, l1Fork: fork }: StartOptions,
): Promise<LocalL1> {
  const where = { dataDir, chainId: L1_CHAIN_ID, port };
  if (binary !== undefined) return startGeth(processes, { ...where, binary, fork, blockSeconds: L1_BLOCK_SECONDS });
  // Leases start on the following day, so the local L1 starts one day in the past.
  return startAnvil(processes, {
    ...where,
    behindSeconds: SECONDS_PER_DAY,
    ...(fork !== undefined && { hardfork: fork }),
  });
}

const nameOf = (index: number): string => `validator-${String(index + 1)}`;
const portOf = (url: string): number => Number(new URL(url).port);

/** Connects to a local chain. */
export function openChain(url: string, chainId: number): L1Client {
  return createL1Client({
    urls: [url],
    chainId: BigInt(chainId),
    finality: { kind: "tag" },
    timeoutMs: L1_TIMEOUT_MS,
    clock: systemClock,
    logger: silentLogger,
  });
}

async function stakeAll(stakers: Stakers, validators: readonly LocalValidator[]): Promise<void> {
  const ids = [];
  for (const { operator, registration } of validators) ids.push(await stakers.register(operator, registration));
  await stakers.delegate(ids);
  for (const [index, { operator }] of validators.entries()) await stakers.takeSeat(operator, ids[index] ?? 0n);
  await stakers.rotate();
}

function rotated(validators: readonly LocalValidator[], first: number): readonly string[] {
  const urls = validators.map(({ apiUrl }) => apiUrl);
  return [...urls.slice(first), ...urls.slice(0, first)];
}

function openClient(
  { l1, book, cluster }: Pick<LocalNetwork, "l1" | "book" | "cluster">,
  options: Pick<ClientOptions, "bls" | "endpoints" | "limits" | "leases">,
): Promise<Client> {
  return createClient({
    ...options,
    network: {
      genesisHash: book.genesisHash,
      l1ChainId: BigInt(book.chainId),
      stakeTable: book.stakeTable,
      epochLength: BigInt(cluster.epochLength),
    },
    committees: l1Committees({ provider: l1.provider, stakeTable: book.stakeTable, lightClient: book.lightClient }),
  });
}
