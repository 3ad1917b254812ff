import type { Duplex } from "node:stream";

import { sleep, systemClock } from "../runtime/clock.ts";
import { ConfigError } from "../runtime/configError.ts";
import { messageOf } from "../runtime/errors.ts";
import { jsonLogger } from "../runtime/logger.ts";
import { NodeChannel } from "./channel.ts";
import { startGateway } from "./gateway.ts";
import { IndexError, removeIndex } from "./indexFile.ts";
import type { GatewaySettings } from "./link.ts";

/** The timeout for closing client connections. */
const CLOSE_MS = 2_000;

/** Serves until the channel to the node closes. On error, the process exits with status 1 and the node restarts it. */
export async function runGateway(stream: Duplex): Promise<void> {
  // A terminal signals the whole process group. Ignore that, because the node controls the gateway's shutdown.
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.on(signal, () => undefined);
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
      await Promise.race([node.failed(reason, isDamage(error)), sleep(systemClock, CLOSE_MS)]);
      process.exit(1);
    })();
    return failing;
  };
  const onFatal = (error: Error): void => void fail(error);
  process.on("uncaughtException", onFatal);
  const serve = async (): Promise<void> => {
    try {
      const gateway = await startGateway(settings, { clock: systemClock, logger, node, onFatal });
      logger.info("serving", { url: gateway.url, pid: process.pid });
      await node.listening(gateway.url);
      await ended;
      await Promise.race([gateway.close(), sleep(systemClock, CLOSE_MS)]);
    } catch (error) {
      await (error instanceof ConfigError ? node.notListening(error.problems.join("; ")) : fail(error));
    }
  };
  // The node may exit before the gateway has started serving.
  await Promise.race([serve(), ended.then(() => sleep(systemClock, 2 * CLOSE_MS))]);
  process.exit();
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
