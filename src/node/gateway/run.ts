import type { Duplex } from "node:stream";

import { preferNativeKernels } from "../../base/crypto/kernelsNative.ts";
import { exitNow } from "../../base/program/exit.ts";
import { collectRegularly } from "../../base/program/heap.ts";
import { ignoreSignals, STOP_SIGNALS } from "../../base/program/signals.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { ConfigError } from "../../base/runtime/configError.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { EXIT_FAILURE } from "../../base/runtime/exitCode.ts";
import { jsonLogger } from "../../base/runtime/logger.ts";
import { UnknownFormatError } from "../../base/storage/format.ts";
import { NodeChannel } from "./channel.ts";
import { startGateway } from "./gateway.ts";
import { IndexError, removeIndex } from "./indexFile.ts";
import type { GatewaySettings } from "./link.ts";

/** The timeout for closing client connections. */
const CLOSE_MS = 2_000;

/** Serves until the channel to the node closes. On error, the process exits with status 1 and the node restarts it. */
export async function runGateway(stream: Duplex): Promise<void> {
  ignoreSignals(STOP_SIGNALS);
  preferNativeKernels();
  collectRegularly();
  const ended = new Promise<void>((resolve) => {
    stream.on("error", () => undefined);
    stream.on("close", resolve);
  });
  const node = new NodeChannel(stream);
  const settings = await node.settings();
  const logger = jsonLogger(settings.logLevel, { program: "crema", part: "gateway" });
  let failing: Promise<void> | undefined;
  const fail = (error: unknown): Promise<void> => {
    failing ??= (async () => {
      const reason = cleanUpAfter(error, settings);
      logger.error("the gateway failed", { reason, error });
      exitAfter(CLOSE_MS, EXIT_FAILURE);
      // A node that has gone cannot be told.
      await node.failed(reason, isDamage(error)).catch(() => undefined);
      exitNow(EXIT_FAILURE);
    })();
    return failing;
  };
  const onFatal = (error: Error): void => void fail(error);
  process.on("uncaughtException", onFatal);
  // The node may exit before the gateway has started serving.
  void ended.then(() => exitAfter(2 * CLOSE_MS));
  try {
    const gateway = await startGateway(settings, { clock: systemClock, logger, node, onFatal });
    logger.info("serving", { url: gateway.url, pid: process.pid });
    await node.listening(gateway.url);
    await ended;
    exitAfter(CLOSE_MS);
    await gateway.close();
  } catch (error) {
    if (error instanceof ConfigError) await node.notListening(error.problems.join("; "));
    else if (error instanceof UnknownFormatError) await node.notListening(error.message);
    else await fail(error);
  }
  exitNow();
}

/** Keeps a shutdown that hangs from holding on to the port. */
function exitAfter(ms: number, code?: number): void {
  systemClock.setTimer(ms, () => exitNow(code));
}

function isDamage(error: unknown): boolean {
  return error instanceof IndexError && error.isDamage;
}

/** Deletes a damaged index, so that the next process starts with an empty one. Returns what to tell the operator. */
function cleanUpAfter(error: unknown, { indexFile, mayReplaceIndex }: GatewaySettings): string {
  const reason = messageOf(error);
  if (!isDamage(error)) return reason;
  if (!mayReplaceIndex) return `${reason}; rebuilding it has not helped, so check the disk and restart the node`;
  try {
    removeIndex(indexFile);
    return reason;
  } catch (failure) {
    return `${reason}; ${messageOf(failure)}`;
  }
}
