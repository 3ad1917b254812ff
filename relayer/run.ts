import { accessSync, constants, mkdirSync } from "node:fs";
import { join } from "node:path";

import { ConfigError } from "../src/base/config/configTable.ts";
import type { Warn } from "../src/base/config/warnings.ts";
import { systemClock } from "../src/base/runtime/clock.ts";
import { codeOf, messageOf } from "../src/base/runtime/errors.ts";
import { needsOperator } from "../src/base/runtime/exitCode.ts";
import type { Logger } from "../src/base/runtime/logger.ts";
import { systemRandom } from "../src/base/runtime/random.ts";
import { checkFileFormat, checkFolderFormat } from "../src/base/storage/format.ts";
import { checkContracts } from "../src/l1/deployment/contractCheck.ts";
import { EVENT_FILE_FORMAT } from "../src/l1/follower/eventFile.ts";
import { combineRelayers } from "./allChains.ts";
import { addRemotes, createPorts, type Ports, type RemotePart } from "./assemble.ts";
import { openBackend } from "./backends/open.ts";
import { pathPrefixOf, warningsAbout, type RelayerConfig } from "./config.ts";
import { dryRun } from "./dryRun.ts";
import { readAdminToken, readDashboardPassword, restoreAdminToken } from "./http/secrets.ts";
import { startHttp, type Served } from "./http/server.ts";
import { measuredSigner } from "./keys/measuredSigner.ts";
import { openSigner } from "./keys/openSigner.ts";
import { createMetrics, type Metrics } from "./metrics/metrics.ts";
import { createRemoteMetrics } from "./metrics/remoteMetrics.ts";
import { chainProbes, diskProbe, sourceProbe, type Probe } from "./readiness/probes.ts";
import { Readiness } from "./readiness/readiness.ts";
import { Relayer } from "./relayer.ts";

/** The errors that come from dataDir's path or permissions. Any other, such as a full disk, may pass. */
const WRONG_DATA_DIR = ["EACCES", "EPERM", "EROFS", "EEXIST", "ENOTDIR", "ELOOP", "ENAMETOOLONG"];

/** The ports of all chains, whose contracts have been checked. */
interface Chains {
  readonly ports: Ports;
  readonly remotes: readonly RemotePart[];
}

/** The relayers of one process. */
export interface Running {
  /** Rejects on an error that ends the process. */
  failed(): Promise<never>;
  stop(): Promise<void>;
}

/** Returns what the relayer would send now, on every chain. */
export async function runDry(config: RelayerConfig, logger: Logger, warn: Warn): Promise<object> {
  const { ports, remotes } = await connect(config, createMetrics(systemClock), logger);
  const otherChains: Record<string, object> = {};
  for (const remote of remotes) {
    otherChains[String(remote.ports.chain.chainId)] = await dryRun(remote.config, remote.ports, logger, warn);
  }
  const onL1 = await dryRun(config, ports, logger, warn);
  for (const each of [ports, ...remotes.map((remote) => remote.ports)]) each.close();
  return { ...onL1, otherChains };
}

/** Starts the queue, the HTTP server and a relayer for each chain. `path` is searched for a Redis server. */
export async function startRelayers(config: RelayerConfig, path: string, logger: Logger): Promise<Running> {
  const metrics = createMetrics(systemClock);
  const chains = await connect(config, metrics, logger);
  const { ports, remotes } = chains;
  const adminToken = readAdminToken(config, systemRandom, logger);
  const password = readDashboardPassword(config, adminToken);
  const { queue: kind, redisUrl, dataDir, httpHost: host, httpPort: port } = config;
  const backend = await openBackend({ kind, redisUrl: redisUrl ?? undefined, dataDir, path }, logger);
  const { address } = ports.signer;
  metrics.identity(address, backend.kind);
  const common = { clock: systemClock, random: systemRandom };
  const onL1 = new Relayer({ config, ports, backend, metrics, logger, ...common });
  const metricsOn = createRemoteMetrics(metrics.registry);
  // The relayer on L1 closes the backend, after the others have stopped.
  const shared = { ...backend, close: () => Promise.resolve() };
  const others = new Map(
    remotes.map((remote) => {
      const { chainId } = remote.ports.chain;
      const chain = chainId.toString();
      const own = { logger: logger.child({ chain }), metrics: metricsOn(chainId) };
      return [chain, new Relayer({ ...remote, ...own, ...common, backend: shared })];
    }),
  );
  const control = combineRelayers(ports.chain.chainId, onL1, others);
  const probes = probesOf(config, chains, adminToken, logger);
  const readiness = new Readiness({ check: () => control.checkReady(), probes, clock: systemClock, logger });
  const queues = [ports, ...remotes.map((remote) => remote.ports)].map(({ queue }) => queue);
  const dashboard = password === undefined ? undefined : { backend, queues, password };
  const [relayer, prefix] = [withReadiness(control, readiness), pathPrefixOf(config)];
  // Listen before taking the key, so that a port conflict stops the relayer before it sends anything.
  const http = await startHttp({ relayer, metrics, logger, host, port, prefix, adminToken, dashboard });
  const { promise: failed, reject } = Promise.withResolvers<never>();
  // It may reject while the next relayer is still starting.
  failed.catch(() => undefined);
  await onL1.start();
  onL1.failed().catch(reject);
  for (const [chain, other] of others) {
    await other.start();
    other.failed().catch((error: unknown) => {
      logger.error("the relayer for another chain has stopped", { chain, error });
      readiness.fail(`chain ${chain}: its relayer has stopped`, error);
      // If a restart cannot help that chain, the others are still served.
      if (!needsOperator(error)) reject(error);
    });
  }
  const fields = { queue: backend.kind, address, http: http.url };
  logger.info("started", fields);
  readiness.start(fields);
  return {
    failed: () => failed,
    stop: async () => {
      readiness.stop();
      // Stop the relayers at once: a private Redis in the same process group gets the same signal, and may have stopped already.
      const stopping = Promise.allSettled([...others.values()].map((each) => each.stop())).then(() => onL1.stop());
      await http.close();
      await stopping;
    },
  };
}

function probesOf(config: RelayerConfig, { ports, remotes }: Chains, adminToken: string, logger: Logger): Probe[] {
  return [
    sourceProbe(ports),
    ...chainProbes(ports),
    ...remotes.flatMap((remote) => chainProbes(remote.ports, `chain ${remote.ports.chain.chainId.toString()}: `)),
    { part: "the admin token", run: () => restoreAdminToken(config, adminToken, logger) },
    diskProbe(config.dataDir),
  ];
}

function withReadiness(control: Served, readiness: Readiness): Served {
  return {
    ...control,
    checkReady: async () => {
      const problems = await readiness.problems();
      if (problems.length > 0) throw new Error(problems.join("; "));
    },
    status: async () => {
      const [status, problems] = await Promise.all([control.status(), readiness.problems()]);
      return { ready: problems.length === 0, problems, ...status };
    },
  };
}

async function connect(config: RelayerConfig, metrics: Metrics, logger: Logger): Promise<Chains> {
  for (const warning of warningsAbout(config)) logger.warn(warning);
  const signer = await openSigner(config, systemClock);
  makeDataDir(config);
  const chains = addRemotes(config, createPorts(config, signer, systemClock, logger), systemClock, logger);
  await checkContracts(chains.ports.l1Client, chains.ports.book, undefined, logger);
  for (const [index, { ports }] of chains.remotes.entries()) {
    const chain = ports.chain.chainId.toString();
    await checkContracts(ports.l1Client, ports.book, undefined, logger.child({ chain })).catch((error: unknown) => {
      if (!(error instanceof ConfigError)) throw error;
      // The check is worded for L1.
      const reworded = error.problems.map((text) =>
        text.replace(/^l1Urls: L1/, "urls:").replace("on L1", `on chain ${chain}`),
      );
      throw new ConfigError(reworded.map((text) => `remoteClients, entry ${String(index + 1)}: ${text}`));
    });
  }
  const measured = (ports: Ports): Ports => ({ ...ports, signer: measuredSigner(ports.signer, metrics) });
  const remotes = chains.remotes.map((remote) => ({ ...remote, ports: measured(remote.ports) }));
  return { ports: measured(chains.ports), remotes };
}

function makeDataDir({ dataDir }: RelayerConfig): void {
  checkFolderFormat({ name: "the relayer's data directory", version: 1 }, dataDir);
  checkFileFormat(EVENT_FILE_FORMAT, join(dataDir, "l1-events"));
  try {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    accessSync(dataDir, constants.W_OK);
  } catch (error) {
    const problem = `dataDir cannot be written: ${messageOf(error)}`;
    throw WRONG_DATA_DIR.includes(codeOf(error) ?? "")
      ? new ConfigError([problem])
      : new Error(problem, { cause: error });
  }
}
