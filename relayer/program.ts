import { accessSync, constants, mkdirSync } from "node:fs";

import { Command } from "commander";
import { formatUnits } from "ethers";

import { ConfigError, EXIT_CONFIG, flagName, redacted } from "../src/config/configTable.ts";
import { readAddressBook } from "../src/l1/addressBook.ts";
import { checkContracts } from "../src/l1/contractCheck.ts";
import { systemClock } from "../src/runtime/clock.ts";
import { jsonLogger, type Logger } from "../src/runtime/logger.ts";
import { systemRandom } from "../src/runtime/random.ts";
import { addRemotes, createPorts, type Ports, type RemotePart } from "./assemble.ts";
import { openBackend } from "./backends/open.ts";
import { readRelayerConfig, TABLE, type RelayerConfig } from "./config.ts";
import { dryRun } from "./dryRun.ts";
import { combineRelayers } from "./allChains.ts";
import { startHttp, type HttpServer } from "./http/server.ts";
import { checkSecrets, findAdminToken, readAdminToken, readDashboardPassword } from "./http/secrets.ts";
import { measuredSigner } from "./keys/measuredSigner.ts";
import { openSigner } from "./keys/openSigner.ts";
import { createMetrics, type Metrics } from "./metrics/metrics.ts";
import { Relayer } from "./relayer.ts";
import { createRemoteMetrics } from "./metrics/remoteMetrics.ts";

const EXIT_FAILURE = 1;
/** Shorter than service managers' stop timeouts. Exiting early loses nothing, because all state is on disk. */
const STOP_MAX_MS = 20_000;
/** `drain` waits for Redis and L1. */
const REQUEST_TIMEOUT_MS = 30_000;

/** These secrets must not appear in the process list. */
const NEVER_A_FLAG: ReadonlySet<string> = new Set(["key", "redisUrl"]);

/** Errors that a restart cannot fix without a configuration change. */
const CONFIG_ERRORS: ReadonlySet<string> = new Set([
  ...["ConfigError", "KeyError", "AddressBookError", "KeyInUseError", "BackendError"],
]);
/** Other errors that are printed without a stack trace. */
const KNOWN_ERRORS: ReadonlySet<string> = new Set([
  ...["NoAnswerError", "SignerUnavailableError", "BackendUnavailableError", "FolderInUseError", "L1UnavailableError"],
]);

type Flags = Readonly<Record<string, string | boolean | undefined>>;

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

function configOf(flags: Flags): RelayerConfig {
  const texts = Object.fromEntries(
    Object.entries(flags).filter((entry): entry is [string, string] => typeof entry[1] === "string"),
  );
  const { config, ...settings } = texts;
  return readRelayerConfig({ flags: settings, env: process.env, ...(config === undefined ? {} : { file: config }) });
}

async function run(flags: Flags): Promise<void> {
  const config = configOf(flags);
  const clock = systemClock;
  const logger = jsonLogger(config.logLevel, { name: "relayer" });
  const metrics = createMetrics(clock);
  const signer = measuredSigner(await openSigner(config, clock), metrics);
  makeDataDir(config);
  const { ports, remotes } = addRemotes(config, createPorts(config, signer, clock, logger), clock, logger);
  if (flags["dryRun"] === true) {
    await runDry(config, ports, remotes, logger);
    return;
  }
  const signalled = new Promise<string>((resolve) => {
    process.once("SIGTERM", resolve);
    process.once("SIGINT", resolve);
  });
  const started = await Promise.race([start(config, ports, remotes, metrics, logger), signalled]);
  // Exiting during startup is safe, because the relayer has to survive `kill -9` at any point anyway.
  if (typeof started === "string") process.exit(0);
  const { relayer, others, http } = started;
  logger.info("stopping", { signal: await Promise.race([signalled, relayer.failed()]) });
  clock.setTimer(STOP_MAX_MS, () => {
    logger.warn("shutdown timed out");
    process.exit(0);
  });
  // Stop the relayers at once: a private Redis in the same process group gets the same signal, and may have stopped already.
  const stopping = Promise.allSettled(others.map((each) => each.stop())).then(() => relayer.stop());
  await http.close();
  await stopping;
  // Open connections to L1 and to nodes would keep the process alive for several seconds.
  process.exit(0);
}

async function runDry(
  config: RelayerConfig,
  ports: Ports,
  remotes: readonly RemotePart[],
  logger: Logger,
): Promise<void> {
  await checkContracts(ports.l1Client, ports.book, undefined, logger);
  const otherChains: Record<string, object> = {};
  for (const remote of remotes) {
    otherChains[String(remote.ports.chain.chainId)] = await dryRun(remote.config, remote.ports, logger);
  }
  say(JSON.stringify({ ...(await dryRun(config, ports, logger)), otherChains }, null, 2));
  for (const each of [ports, ...remotes.map((remote) => remote.ports)]) each.close();
}

function makeDataDir({ dataDir }: RelayerConfig): void {
  try {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    accessSync(dataDir, constants.W_OK);
  } catch (error) {
    throw new ConfigError([`dataDir cannot be written: ${error instanceof Error ? error.message : String(error)}`]);
  }
}

async function start(
  config: RelayerConfig,
  ports: Ports,
  remotes: readonly RemotePart[],
  metrics: Metrics,
  logger: Logger,
): Promise<{ readonly relayer: Relayer; readonly others: readonly Relayer[]; readonly http: HttpServer }> {
  const allPorts = [ports, ...remotes.map((remote) => remote.ports)];
  for (const { l1Client, book } of allPorts) await checkContracts(l1Client, book, undefined, logger);
  const adminToken = readAdminToken(config, systemRandom);
  const password = readDashboardPassword(config, adminToken);
  const path = process.env["PATH"] ?? "";
  const { queue: kind, redisUrl, dataDir, httpHost: host, httpPort: port } = config;
  const backend = await openBackend({ kind, redisUrl: redisUrl ?? undefined, dataDir, path }, logger);
  const { address } = ports.signer;
  metrics.identity(address, backend.kind);
  const common = { clock: systemClock, random: systemRandom };
  const relayer = new Relayer({ config, ports, backend, metrics, logger, ...common });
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
  const queues = allPorts.map(({ queue }) => queue);
  const dashboard = password === undefined ? undefined : { backend, queues, password };
  // Listen before taking the key, so that a port conflict stops the relayer before it sends anything.
  const control = combineRelayers(ports.chain.chainId, relayer, others);
  const http = await startHttp({ relayer: control, metrics, logger, host, port, adminToken, dashboard });
  await relayer.start();
  for (const [chain, other] of others) {
    await other.start();
    other.failed().catch((error: unknown) => {
      logger.error("the relayer for another chain has stopped", { chain, error });
    });
  }
  logger.info("ready", { queue: backend.kind, address, http: http.url });
  return { relayer, others: [...others.values()], http };
}

/** No relayer responds at the configured address. */
class NoAnswerError extends Error {
  override readonly name = "NoAnswerError";
}

/** Sends a request to the running relayer with this configuration, and prints the response. */
async function ask(flags: Flags, method: "GET" | "POST", path: string): Promise<void> {
  const config = configOf(flags);
  const host = config.httpHost.includes(":") ? `[${config.httpHost}]` : config.httpHost;
  const address = `http://${host}:${String(config.httpPort)}`;
  const headers = method === "POST" ? { authorization: `Bearer ${findAdminToken(config)}` } : {};
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await fetch(`${address}${path}`, { method, headers, signal }).catch((error: unknown) => {
    throw new NoAnswerError(`no relayer is responding at ${address}`, { cause: error });
  });
  const answer: unknown = await response.json().catch((error: unknown) => {
    throw new NoAnswerError(`the server at ${address} is not a relayer`, { cause: error });
  });
  say(JSON.stringify(answer, null, 2));
  if (!response.ok) process.exitCode = EXIT_FAILURE;
}

/** Validates the settings, the L1 address book, the key and the secret files as `run` does. */
async function check(flags: Flags): Promise<void> {
  const config = configOf(flags);
  readAddressBook(config.addressBook);
  const { address } = await openSigner(config, systemClock);
  checkSecrets(config);
  say(`ok, the relayer's account is ${address}`);
}

function print(flags: Flags): Promise<void> {
  const shown = redacted(TABLE, configOf(flags));
  const asConfigured = (name: string, value: unknown): unknown => {
    if (typeof value !== "bigint") return value;
    // These settings are held in wei.
    return name.endsWith("Gwei") ? formatUnits(value, "gwei") : value.toString();
  };
  say(JSON.stringify(shown, asConfigured, 2));
  return Promise.resolve();
}

/** Adds a command that accepts the settings as flags. On failure, it prints a message and exits with an error code. */
function addCommand(
  parent: Command,
  name: string,
  description: string,
  action: (flags: Flags) => Promise<void>,
): Command {
  const command = parent.command(name).description(description);
  command.option("--config <file>", "YAML or JSON settings file");
  for (const [setting, row] of Object.entries(TABLE)) {
    if (NEVER_A_FLAG.has(setting)) continue;
    const fallback = "default" in row && row.default !== "" ? `, default ${row.default}` : "";
    command.option(`--${flagName(setting)} <value>`, `${row.description} [${row.env}${fallback}]`);
  }
  return command.action(async (flags: Flags) => {
    try {
      await action(flags);
    } catch (error) {
      const { name: kind, message, stack } = error instanceof Error ? error : new Error(String(error));
      const isKnown = CONFIG_ERRORS.has(kind) || KNOWN_ERRORS.has(kind);
      process.stderr.write(`${isKnown ? message : (stack ?? message)}\n`);
      process.exit(CONFIG_ERRORS.has(kind) ? EXIT_CONFIG : EXIT_FAILURE);
    }
  });
}

const program = new Command("crema-relayer")
  .description("posts final blocks to L1, and does the housekeeping that L1 needs")
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_CONFIG));
addCommand(program, "run", "run until SIGTERM", run).option(
  "--dry-run",
  "print what the relayer would send now, send nothing, and exit",
);
const config = program.command("config").description("check or print the configuration");
addCommand(config, "check", "check all settings; exit code 2 if something is wrong", check);
addCommand(config, "print", "print all settings except secrets", print);
addCommand(program, "status", "print the status of the running relayer", (flags) => ask(flags, "GET", "/status"));
addCommand(program, "retry", "retry failed jobs and reverted transactions", (flags) =>
  ask(flags, "POST", "/admin/retry"),
);
addCommand(program, "advance", "post the newest block now", (flags) => {
  const { chain } = flags;
  return ask(flags, "POST", `/admin/advance${typeof chain === "string" ? `?chain=${encodeURIComponent(chain)}` : ""}`);
}).option("--chain <id>", "post only to this chain");
addCommand(program, "drain", "stop accepting new work and finish pending transactions", (flags) =>
  ask(flags, "POST", `/admin/drain?on=${String(flags["off"] !== true)}`),
).option("--off", "start accepting work again");

await program.parseAsync();
