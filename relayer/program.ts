import { Command } from "commander";
import { formatUnits } from "ethers";

import { EXIT_CONFIG, flagName, redacted } from "../src/config/configTable.ts";
import { displayUrl, requestTo, urlBelow } from "../src/http/httpAddress.ts";
import { systemClock } from "../src/runtime/clock.ts";
import { jsonLogger } from "../src/runtime/logger.ts";
import { checkConfig } from "./checkConfig.ts";
import { readRelayerConfig, TABLE, type RelayerConfig } from "./config.ts";
import { describeFailure, EXIT_FAILURE, NoAnswerError } from "./exitCode.ts";
import { findAdminToken } from "./http/secrets.ts";
import { runDry, startRelayers } from "./run.ts";

/** Shorter than service managers' stop timeouts. Exiting early loses nothing, because all state is on disk. */
const STOP_MAX_MS = 20_000;
/** `drain` waits for Redis and L1. */
const REQUEST_TIMEOUT_MS = 30_000;

/** These secrets must not appear in the process list. */
const NEVER_A_FLAG: ReadonlySet<string> = new Set(["key", "redisUrl"]);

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
  const logger = jsonLogger(config.logLevel, { name: "relayer" });
  if (flags["dryRun"] === true) {
    say(JSON.stringify(await runDry(config, logger), null, 2));
    return;
  }
  const signalled = new Promise<string>((resolve) => {
    process.once("SIGTERM", resolve);
    process.once("SIGINT", resolve);
  });
  const running = await Promise.race([startRelayers(config, process.env["PATH"] ?? "", logger), signalled]);
  // Exiting during startup is safe, because the relayer has to survive `kill -9` at any point anyway.
  if (typeof running === "string") process.exit(0);
  logger.info("stopping", { signal: await Promise.race([signalled, running.failed()]) });
  systemClock.setTimer(STOP_MAX_MS, () => {
    logger.warn("shutdown timed out");
    process.exit(0);
  });
  await running.stop();
  // Open connections to L1 and to nodes would keep the process alive for several seconds.
  process.exit(0);
}

/** Sends a request to the running relayer with this configuration, and prints the response. */
async function ask(flags: Flags, method: "GET" | "POST", path: string): Promise<void> {
  const config = configOf(flags);
  const host = config.httpHost.includes(":") ? `[${config.httpHost}]` : config.httpHost;
  const base = config.httpUrl ?? `http://${host}:${String(config.httpPort)}`;
  const address = displayUrl(base);
  const target = requestTo(urlBelow(base, path));
  const headers = method === "POST" ? { authorization: `Bearer ${findAdminToken(config)}` } : target.headers;
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await fetch(target.url, { method, headers, signal }).catch((error: unknown) => {
    throw new NoAnswerError(`no relayer is responding at ${address}`, { cause: error });
  });
  const answer: unknown = await response.json().catch((error: unknown) => {
    throw new NoAnswerError(`the server at ${address} is not a relayer (HTTP ${String(response.status)})`, {
      cause: error,
    });
  });
  say(JSON.stringify(answer, null, 2));
  if (!response.ok) process.exitCode = EXIT_FAILURE;
}

async function check(flags: Flags): Promise<void> {
  const { address, warnings } = await checkConfig(configOf(flags), systemClock);
  for (const warning of warnings) process.stderr.write(`warning: ${warning}\n`);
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
      const { text, exitCode } = describeFailure(error);
      process.stderr.write(`${text}\n`);
      process.exit(exitCode);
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
