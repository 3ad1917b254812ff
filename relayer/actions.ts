import { redacted } from "../src/base/config/configTable.ts";
import { warnOfInput } from "../src/base/config/warnings.ts";
import { displayUrl, urlBelow } from "../src/base/http/httpAddress.ts";
import { sendRequest } from "../src/base/http/request.ts";
import { exitNow, setExitCode } from "../src/base/program/exit.ts";
import type { Flags } from "../src/base/program/options.ts";
import { runService } from "../src/base/program/service.ts";
import { isReadByPerson, print, printNotice } from "../src/base/program/terminal.ts";
import { systemClock } from "../src/base/runtime/clock.ts";
import { EXIT_FAILURE, ExpectedError } from "../src/base/runtime/exitCode.ts";
import { jsonLogger, type Logger } from "../src/base/runtime/logger.ts";
import { aborted } from "../src/base/runtime/timeLimit.ts";
import { TABLE, type RelayerConfig } from "./config.ts";
import { describeStatus } from "./describeStatus.ts";
import { findAdminToken } from "./http/secrets.ts";

/** What the relayer's commands do. Most of them only send a request, so the others load their own code. */

/** Shorter than service managers' stop timeouts. Exiting early loses nothing, because all state is on disk. */
const STOP_MAX_MS = 20_000;
/** `drain` waits for Redis and L1. */
const REQUEST_TIMEOUT_MS = 30_000;
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024;

/** No relayer responds at the configured address. */
class NoAnswerError extends ExpectedError {
  override readonly name = "NoAnswerError";
}

function loggerFor({ logLevel }: RelayerConfig): Logger {
  return jsonLogger(logLevel, { name: "relayer" });
}

/** `path` is searched for a Redis server. */
export async function run(config: RelayerConfig, path: string): Promise<void> {
  const { startRelayers } = await import("./run.ts");
  await runService(loggerFor(config), async (logger, signal) => {
    const running = await Promise.race([startRelayers(config, path, logger), aborted(signal)]);
    // Exiting during startup is safe, because the relayer has to survive `kill -9` at any point anyway.
    if (running === undefined) exitNow();
    await Promise.race([aborted(signal), running.failed()]);
    systemClock.setTimer(STOP_MAX_MS, () => {
      logger.warn("shutdown timed out");
      exitNow();
    });
    await running.stop();
  });
}

export async function printDryRun(config: RelayerConfig): Promise<void> {
  const { runDry } = await import("./run.ts");
  print(JSON.stringify(await runDry(config, loggerFor(config), warnOfInput), null, 2));
}

export async function check(config: RelayerConfig): Promise<void> {
  const { checkConfig } = await import("./checkConfig.ts");
  const { address, warnings } = await checkConfig(config, systemClock);
  for (const warning of warnings) printNotice(`warning: ${warning}`);
  print(`ok, the relayer's account is ${address}`);
}

export async function printConfig(config: RelayerConfig): Promise<void> {
  const { formatUnits } = await import("ethers");
  const asConfigured = (name: string, value: unknown): unknown => {
    if (typeof value !== "bigint") return value;
    // These settings are held in wei.
    return name.endsWith("Gwei") ? formatUnits(value, "gwei") : value.toString();
  };
  print(JSON.stringify(redacted(TABLE, config), asConfigured, 2));
}

export function showStatus(config: RelayerConfig, flags: Flags): Promise<void> {
  return ask(config, "GET", "/status", isReadByPerson({ json: flags["json"] }) ? describeStatus : undefined);
}

/** Sends a request to the running relayer with this configuration, and prints the response. */
export async function ask(
  config: RelayerConfig,
  method: "GET" | "POST",
  path: string,
  describe?: (answer: unknown) => string | undefined,
): Promise<void> {
  const host = config.httpHost.includes(":") ? `[${config.httpHost}]` : config.httpHost;
  const base = config.httpUrl ?? `http://${host}:${config.httpPort}`;
  const address = displayUrl(base);
  const post = method === "POST" && {
    body: new Uint8Array(0),
    headers: { authorization: `Bearer ${findAdminToken(config)}` },
  };
  const request = { url: urlBelow(base, path), timeoutMs: REQUEST_TIMEOUT_MS, responseBytesMax: RESPONSE_BYTES_MAX };
  const response = await sendRequest({ ...request, ...post }).catch((cause: unknown) => {
    throw new NoAnswerError(`no relayer is responding at ${address}`, { cause });
  });
  const answer = response.json();
  if (answer === undefined)
    throw new NoAnswerError(`the server at ${address} is not a relayer (HTTP ${response.status})`);
  print(describe?.(answer) ?? JSON.stringify(answer, null, 2));
  if (!response.isOk) setExitCode(EXIT_FAILURE);
}
