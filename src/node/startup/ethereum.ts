import { join } from "node:path";

import { L1Follower } from "../../l1/follower/l1Follower.ts";
import { createL1Client, type FinalityRule, type L1Client } from "../../l1/rpc/l1Client.ts";
import { networkDecoder } from "../setup/peerAddress.ts";
import type { Context } from "./context.ts";

/** The cache of L1 events in the data directory. */
const L1_EVENTS_FILE = "l1-events";

export function openL1({ config, cluster, ports }: Context): L1Client {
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

export function openFollower({ config, book, ports }: Context, client: L1Client): L1Follower {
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
