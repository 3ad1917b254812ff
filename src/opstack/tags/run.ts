import { listen } from "../../base/http/listen.ts";
import { createRpc } from "../../base/http/rpcClient.ts";
import { Problems } from "../../base/program/problems.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { aborted } from "../../base/runtime/timeLimit.ts";
import { withoutRepeats } from "../../base/runtime/withoutRepeats.ts";
import { addHealthRoutes } from "../healthRoutes.ts";
import { publicHealth } from "../proxy/health.ts";
import { createProxyServer, PUBLIC_LIMITS } from "../proxy/server.ts";
import type { TagsConfig } from "./config.ts";
import { ConfirmedBlock } from "./confirmedBlock.ts";
import { createTagsHandler } from "./tagsHandler.ts";

/** Serves the execution client's interface, with certain block tags replaced by the confirmed block, until the signal aborts. */
export async function runTags(config: TagsConfig, log: Logger, signal: AbortSignal): Promise<void> {
  const { host, port, sidecarUrl } = config;
  const clock = systemClock;
  const logger = withoutRepeats(log, clock);
  const node = createRpc({ url: config.gethUrl });
  const confirmed = new ConfirmedBlock({ geth: node, sidecarUrl, fetch, clock, problems: new Problems(log, clock) });
  const handler = createTagsHandler(confirmed, new Set(config.tags));
  const server = createProxyServer({ node, handler, logger }, PUBLIC_LIMITS);
  addHealthRoutes(
    server,
    publicHealth("tags", () => confirmed.failing()),
  );
  try {
    const address = await listen(server, { what: "the server for users", host, port, settings: "host, port" });
    logger.info("serving", { address, tags: config.tags.join(",") });
    await aborted(signal);
  } finally {
    await server.close();
  }
}
