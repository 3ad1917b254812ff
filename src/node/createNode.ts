import { existsSync, statSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";

import { Registry } from "@prometheus-io/client";

import type { Health, NodeStatus } from "../api/health.ts";
import { ConfigError } from "../config/configTable.ts";
import type { Bls } from "../crypto/bls.ts";
import { ED25519_SEED_BYTES } from "../crypto/ed25519.ts";
import type { Hash } from "../crypto/hash.ts";
import { listen } from "../http/listen.ts";
import { readAddressBook, type AddressBook } from "../l1/deployment/addressBook.ts";
import { checkDeployment, readClusterFile } from "../l1/deployment/clusterFile.ts";
import { checkContracts } from "../l1/deployment/contractCheck.ts";
import { L1Follower } from "../l1/follower/l1Follower.ts";
import { settledL1 } from "../l1/follower/settledL1.ts";
import { createL1Client, type FinalityRule, type L1Client } from "../l1/rpc/l1Client.ts";
import { messageBytesMax } from "../mesh/message.ts";
import { createTlsTransport, type TlsTransport } from "../network/tlsTransport.ts";
import type * as ClusterConfig from "../protocol/ClusterConfig.ts";
import type { Domain } from "../protocol/Domain.ts";
import * as Genesis from "../protocol/Genesis.ts";
import type { Clock } from "../runtime/clock.ts";
import { toError } from "../runtime/errors.ts";
import { every } from "../runtime/every.ts";
import type { Logger } from "../runtime/logger.ts";
import { mayPass } from "../runtime/mayPass.ts";
import type { Random } from "../runtime/random.ts";
import { aborted } from "../runtime/timeLimit.ts";
import { currentThread } from "../runtime/workQueue.ts";
import type { Signer, VotingKeys } from "../signer/signer.ts";
import { replaceTransportKey } from "../signer/validatorKeys.ts";
import { nodeFileSystem } from "../storage/nodeFileSystem.ts";
import type { WriteAheadLog } from "../storage/writeAheadLog.ts";
import { openAdminSocket, type AdminCommands } from "./admin/adminSocket.ts";
import { Core } from "./core/core.ts";
import { ClockWatch } from "./health/clockWatch.ts";
import { watchHealth, type HealthWatch, type OwnValidator } from "./health/health.ts";
import { isBroken } from "./health/problems.ts";
import { watchRegistration } from "./health/registrationWatch.ts";
import { createConsensusMetrics, measuredSigner } from "./metrics/consensusMetrics.ts";
import { registerNodeMetrics } from "./metrics/nodeMetrics.ts";
import { storeSize } from "./metrics/storeSize.ts";
import { openNextTransportKey, openTransportKey, openVotingKeys } from "./setup/identity.ts";
import type { NodeConfig } from "./setup/nodeConfig.ts";
import { openBls } from "./setup/openBls.ts";
import {
  BLOCKS_DIRECTORY,
  INDEX_FILE,
  isDatabaseDamage,
  JOURNAL_DIRECTORY,
  openChain,
  openJournal,
  PAYLOADS_DIRECTORY,
  setAside,
} from "./setup/openStorage.ts";
import { networkDecoder } from "./setup/peerAddress.ts";
import { SourceWatch } from "./sources/sourceWatch.ts";
import { spawnGateway } from "./supervisor/gatewayChild.ts";
import { GatewayProcess } from "./supervisor/gatewayProcess.ts";
import { createNodeLink } from "./supervisor/nodeLink.ts";

export type Role = "validator" | "observer";

/** The services that the host process provides to a node. */
export interface NodePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Called once if the node hits a local error and must be stopped. */
  readonly onFatal: (error: Error) => void;
}

/** Where a started node can be reached. */
export interface Started {
  readonly role: Role;
  /** Base address of the HTTP API. */
  readonly api: string;
  /** Multiaddr of the validator network. */
  readonly network: string | null;
  readonly genesis: string;
  /** The codes of the problems that the node has at this point. `crema health` explains them. */
  readonly problems?: string;
}

export interface Node {
  /** Starts every part. If one fails, closes those that have already started. */
  start(): Promise<Started>;
  /** Resolves once the node has started and nothing is broken. It may still be catching up, or waiting for peers. */
  readonly working: Promise<void>;
  /** Closes every part in reverse order. May be called at any time, and more than once. */
  stop(): Promise<void>;
}

/** The opened parts of a node, to be closed in reverse order. */
class Parts {
  readonly #closers: { readonly name: string; readonly close: () => Promise<void> | void }[] = [];
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  add<T>(name: string, part: T, close: (part: T) => Promise<void> | void): T {
    this.#closers.push({ name, close: () => close(part) });
    return part;
  }

  /** Closes all parts, even if closing one of them fails. */
  async close(): Promise<void> {
    for (;;) {
      const next = this.#closers.pop();
      if (next === undefined) return;
      try {
        await next.close();
      } catch (error) {
        this.#logger.error(`could not close: ${next.name}`, { error });
      }
    }
  }
}

/** Builds a node from its parts. Throws `ConfigError` if one of the configured files cannot be used. */
export function createNode(config: NodeConfig, role: Role, ports: NodePorts): Node {
  if (role === "observer" && config.gateways === null) {
    throw new ConfigError(["gateways is missing: an observer gets its blocks from other nodes' gateways"]);
  }
  if (existsSync(config.dataDir) && !statSync(config.dataDir).isDirectory()) {
    throw new ConfigError([`dataDir: ${config.dataDir} is not a directory`]);
  }
  const cluster = readClusterFile(config.clusterFile);
  const book = readAddressBook(config.addressBook);
  checkDeployment(cluster, book);
  const parts = new Parts(ports.logger);
  let recoveries = 0;
  let starting: Promise<unknown> = Promise.resolve();
  let restarting = new AbortController();
  const working = Promise.withResolvers<undefined>();
  const begin = (): Promise<Started> => {
    restarting = new AbortController();
    const started = startParts({
      config,
      role,
      cluster,
      book,
      parts,
      registry: new Registry(),
      restart,
      ports: { ...ports, onFatal },
      restarting: restarting.signal,
      onWorking: () => working.resolve(undefined),
    });
    starting = started.catch(() => undefined);
    return started;
  };
  /** Closes every part, runs `change`, and starts all parts again. */
  const restart = (change: () => Promise<void> | void): void => {
    const work = async (): Promise<void> => {
      restarting.abort();
      // A part that is still being opened cannot be closed.
      await starting;
      await parts.close();
      await change();
      ports.logger.warn("restarted", { ...(await begin()) });
    };
    work().catch((failure: unknown) => {
      ports.onFatal(toError(failure));
    });
  };
  /** HEAL-2: everything in the database can be fetched again, so a damaged one is replaced by an empty one. */
  const onFatal = (error: Error): void => {
    if (!isDatabaseDamage(error) || recoveries >= RECOVERIES_MAX) {
      ports.onFatal(error);
      return;
    }
    recoveries += 1;
    restart(() => {
      setAside(config.dataDir, error, ports.logger);
    });
  };
  return {
    start: async () => {
      try {
        return await begin();
      } catch (error) {
        await parts.close();
        throw error;
      }
    },
    working: working.promise,
    stop: () => parts.close(),
  };
}

/** The cache of L1 events in the data directory. */
const L1_EVENTS_FILE = "l1-events";

/** How many times one process replaces a corrupt database. Beyond that, the disk itself is probably failing. */
export const RECOVERIES_MAX = 3;

interface Context {
  readonly config: NodeConfig;
  readonly role: Role;
  readonly ports: NodePorts;
  readonly cluster: ClusterConfig.ClusterConfig;
  readonly book: AddressBook;
  readonly parts: Parts;
  readonly registry: Registry;
  readonly restart: (change: () => Promise<void> | void) => void;
  /** Aborts when the parts are about to be closed and started again. */
  readonly restarting: AbortSignal;
  readonly onWorking: () => void;
}

async function startParts(context: Context): Promise<Started> {
  const { role, ports, cluster, parts } = context;
  const genesis = Genesis.hash(cluster);
  const bls = await openBls();
  const client = parts.add("L1 client", openL1(context), (part) => {
    part.close();
  });
  await checkContracts(client, context.book, cluster, ports.logger);
  const follower = parts.add("L1 follower", openFollower(context, client), (part) => part.stop());
  const own = role === "validator" ? await openOwn(context, bls, follower) : undefined;
  const journal = parts.add("journal", await openJournal(context.config.dataDir, ports.logger), (part) => part.close());
  const transport = await openTransport(context, own?.transportSeed);
  const { clock, logger } = ports;
  const clockWatch = new ClockWatch(clock, cluster);
  const sources = openSources(context);
  const core = await openCore(context, {
    bls,
    follower,
    transport,
    journal,
    clockWatch,
    sources,
    ...(own && { keys: own.keys }),
  });
  const gateway = createGateway(context, core, (status) => health(status));
  const health: HealthWatch = watchHealth({
    core,
    l1: follower,
    clock,
    logger,
    own,
    clockErrorMs: () => clockWatch.errorMs(),
    peers: () => transport.peers(),
    sources: () => sources.states(),
    gateway: () => gateway.finding(),
  });
  follower.start();
  await core.start();
  // Another node would vote no better because its gateway works, so the signer is not told about that.
  own?.watch(() => health().problems.every(({ code }) => code === "gateway"));
  let hasStarted = false;
  const checkHealth = (): Health => {
    const found = health();
    if (hasStarted && !isBroken(found)) context.onWorking();
    return found;
  };
  // The health is tracked and logged even if nobody asks for it.
  parts.add(
    "health checks",
    every(clock, HEALTH_MS, () => void checkHealth()),
    (cancel) => {
      cancel();
    },
  );
  await openAdmin(context, core, transport, health, () => [...health.warnings(), ...gateway.warnings()]);
  registerNodeMetrics(context.registry, { core, l1: follower, health, clock, storeBytes: sizeOfStores(context) });
  // A gateway that never starts must not hold up a restart.
  const api = await Promise.race([gateway.start(), aborted(context.restarting)]);
  hasStarted = api !== undefined;
  const problems = checkHealth()
    .problems.map(({ code }) => code)
    .join(", ");
  return { role, api: api ?? "", network: transport.address, genesis, ...(problems !== "" && { problems }) };
}

const HEALTH_MS = 1_000;

function openSources({ config, cluster, ports: { clock, logger }, parts }: Context): SourceWatch {
  const urls = config.gateways ?? [];
  const watch = new SourceWatch({ urls, genesis: Genesis.hash(cluster), limits: cluster.limits, clock, logger });
  void watch.probe();
  return parts.add("source gateways", watch, (part) => {
    part.close();
  });
}

function openL1({ config, cluster, ports }: Context): L1Client {
  const rule = cluster.l1Finality;
  const finality: FinalityRule = rule.mode === "finalized" ? { kind: "tag" } : { kind: "depth", blocks: rule.depth };
  return createL1Client({
    urls: config.l1Urls,
    chainId: BigInt(cluster.l1ChainId),
    finality,
    timeoutMs: config.l1TimeoutMs,
    clock: ports.clock,
    logger: ports.logger.child({ part: "l1" }),
  });
}

function openFollower({ config, book, ports }: Context, client: L1Client): L1Follower {
  const { clock, logger } = ports;
  return new L1Follower({
    client,
    book,
    decodeNetwork: networkDecoder(book),
    cacheFile: join(config.dataDir, L1_EVENTS_FILE),
    ...(config.l1Snapshot !== null && { snapshotFile: config.l1Snapshot }),
    pollMs: config.l1PollMs,
    clock,
    logger: logger.child({ part: "l1" }),
  });
}

/** The keys of this node's validator. */
interface Own extends OwnValidator {
  readonly keys: VotingKeys;
  readonly transportSeed: Uint8Array;
  /** Sets the callback that reports this node's readiness to the remote signer. */
  readonly watch: (isReady: () => boolean) => void;
}

async function openOwn(context: Context, bls: Bls, follower: L1Follower): Promise<Own> {
  const { config, book, ports, parts, registry, restart } = context;
  const { clock, logger } = ports;
  const transport = await openTransportKey(config);
  let isReady = (): boolean => false;
  const opened = await openVotingKeys(config, { ...ports, bls, domain: domainOf(context) }, () => isReady());
  parts.add("voting keys", opened, (part) => part.close());
  let signedMs: number | undefined;
  const measured = new Map<Signer, Signer>();
  const measure = (signer: Signer): Signer => {
    const signed = (): void => void (signedMs = clock.monotonicMs());
    const known = measured.get(signer) ?? measuredSigner(registry, signer, signed);
    measured.set(signer, known);
    return known;
  };
  const keys: VotingKeys = { ...opened, signers: () => opened.signers().map(measure) };
  const { keyDir } = config;
  watchRegistration({
    follower,
    book,
    logger,
    transportKey: transport.publicKey,
    signers: opened.signers,
    nextTransportKey: async () => (await openNextTransportKey(config))?.publicKey,
    replaced: () => {
      restart(() => (keyDir === null ? undefined : replaceTransportKey(nodeFileSystem, keyDir)));
    },
  });
  return {
    keys,
    transportSeed: transport.seed,
    transportKey: transport.publicKey,
    signedMs: () => signedMs,
    signerFault: () => opened.signerFault?.(),
    watch: (answer) => {
      isReady = answer;
    },
  };
}

/** The domain of this network's signatures. */
function domainOf({ cluster, book }: Context): Domain & { readonly salt: Hash } {
  return { chainId: BigInt(cluster.l1ChainId), stakeTable: book.stakeTable, salt: Genesis.hash(cluster) };
}

/** `own` is the seed of a validator's transport key. Without it, this is an observer, which does not listen. */
async function openTransport(context: Context, own: Uint8Array | undefined): Promise<TlsTransport> {
  const { config, cluster, ports, parts } = context;
  if (own !== undefined && isIP(config.listenHost) === 0) {
    throw new ConfigError([`listenHost: ${config.listenHost} is not an IP address`]);
  }
  const protocol = config.listenHost.includes(":") ? "ip6" : "ip4";
  const open = (): Promise<TlsTransport> =>
    createTlsTransport({
      seed: own ?? ports.random.bytes(ED25519_SEED_BYTES),
      genesis: Genesis.hash(cluster),
      listen: own === undefined ? null : `/${protocol}/${config.listenHost}/tcp/${String(config.listenPort)}`,
      clock: ports.clock,
      random: ports.random,
      logger: ports.logger.child({ part: "network" }),
      messageBytesMax: messageBytesMax(cluster.limits),
    });
  const address = {
    what: "the network",
    host: config.listenHost,
    port: config.listenPort,
    settings: "listenHost, listenPort",
  };
  return parts.add("transport", await listen({ listen: open }, address, ports.clock), (part) => part.close());
}

/** After this many polls of L1, other nodes have very likely seen the same L1 block. */
const ANCHOR_SETTLES_POLLS = 2;

interface Wiring {
  readonly bls: Bls;
  readonly follower: L1Follower;
  readonly transport: TlsTransport;
  readonly journal: WriteAheadLog;
  readonly clockWatch: ClockWatch;
  readonly sources: SourceWatch;
  readonly keys?: VotingKeys;
}

async function openCore(context: Context, wiring: Wiring): Promise<Core> {
  const { bls, follower, transport, journal, clockWatch, sources, keys } = wiring;
  const { config, cluster, ports, parts } = context;
  const chain = await openChain(config.dataDir, ports.logger);
  const store = parts.add("store", chain.store, (part) => part.close());
  const payloads = parts.add("payload files", chain.payloads, (part) => part.close());
  const logger = ports.logger.child({ part: "core" });
  const core = await Core.open(
    {
      clock: ports.clock,
      random: ports.random,
      logger,
      onFatal: ports.onFatal,
      observer: createConsensusMetrics(context.registry, ports.clock),
      transport,
      onProposal: (members, from, proposal) => {
        clockWatch.proposed(members, from, proposal);
      },
      gateways: sources.sources,
      store,
      payloads,
      journal,
      l1: settledL1(follower, ports.clock, ANCHOR_SETTLES_POLLS * config.l1PollMs),
      bls,
      thread: currentThread,
      ...(keys && { keys }),
    },
    {
      config: cluster,
      domain: domainOf(context),
      ...(config.archive ? {} : { payloadRetentionHeights: BigInt(config.payloadRetentionHeights) }),
    },
  );
  core.onFinal(({ blocks }) => {
    clockWatch.finalized(blocks.map(({ header }) => header));
  });
  return parts.add("core", core, (part) => part.stop());
}

/** If the socket path is too long, the node logs a warning and runs without an admin socket. */
async function openAdmin(
  context: Context,
  core: Core,
  transport: TlsTransport,
  health: HealthWatch,
  warnings: () => readonly string[],
): Promise<void> {
  const { config, ports, parts } = context;
  const commands: AdminCommands = {
    members: () => transport.peers().map(({ address, connected }) => ({ address, connected })),
    warnings,
    signResume: (request) => core.signResume(request),
    health: () => {
      const status = core.status();
      return { height: status.height, ...health(status) };
    },
  };
  try {
    parts.add("admin socket", await openAdminSocket(config.dataDir, commands), (part) => part.close());
  } catch (error) {
    if (mayPass(error)) throw error;
    ports.logger.warn("no admin socket: `crema resume` and `crema health` cannot reach this node", { error });
  }
}

function sizeOfStores({ config, ports }: Context): ReturnType<typeof storeSize> {
  const directories = {
    blocks: join(config.dataDir, BLOCKS_DIRECTORY),
    payloads: join(config.dataDir, PAYLOADS_DIRECTORY),
    journal: join(config.dataDir, JOURNAL_DIRECTORY),
  };
  return storeSize(directories, ports.clock);
}

function createGateway(context: Context, core: Core, health: (status: NodeStatus) => Health): GatewayProcess {
  const { config, cluster, ports, parts, registry } = context;
  const node = createNodeLink(core, ports.clock, registry, health);
  parts.add("link to the gateway", node, (part) => {
    part.close();
  });
  const settings = {
    config: cluster,
    network: {
      ...context.book,
      epochLength: BigInt(cluster.epochLength),
      ...(config.browserL1Url !== null && { l1Url: config.browserL1Url }),
    },
    payloadDirectory: join(config.dataDir, PAYLOADS_DIRECTORY),
    indexFile: join(config.dataDir, INDEX_FILE),
    host: config.apiHost,
    port: config.apiPort,
    proxies: config.apiProxies,
    logLevel: config.logLevel,
  };
  const { clock, logger } = ports;
  const gateway = new GatewayProcess(settings, {
    clock,
    logger,
    node,
    spawn: (host) => spawnGateway(host, cluster.limits.transactionBytesMax, ports),
  });
  return parts.add("gateway", gateway, (part) => part.close());
}
