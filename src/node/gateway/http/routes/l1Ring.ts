import type * as z from "zod";

import type { Clock } from "../../../../base/runtime/clock.ts";
import { messageOf } from "../../../../base/runtime/errors.ts";
import type { Logger } from "../../../../base/runtime/logger.ts";
import { withTimeout } from "../../../../base/runtime/timeLimit.ts";
import type { Ring } from "../../../../l1/lightClient/ring.ts";
import type * as Views from "../../../../protocol/api/views.ts";
import { ProblemError, RETRY_AFTER_MS } from "../errors/problem.ts";

/** However many clients ask, L1 is read at most this often. */
export const RING_AGE_MS = 2_000;
/** How long a request waits for L1. The read continues afterwards, so a retry can use its result. */
export const RING_WAIT_MS = 5_000;
const L1_TIMEOUT_MS = 10_000;

const REMEDY = "pass the `checkpoint` height and `position` of one of the light client's CheckpointKept events";

/** Rejects with `ProblemError` if L1 cannot be read. */
export type ReadRing = () => Promise<Ring>;

type Network = z.output<typeof Views.network>;

/**
 * Reads the light client's checkpoints when a client needs them. This uses the endpoint that the node publishes for
 * browsers, so that strangers cannot use up the endpoints on which its votes depend.
 */
export function l1Ring(network: Network | undefined, clock: Clock, logger: Logger): ReadRing {
  const url = network?.l1Url;
  if (network === undefined || url === undefined) {
    const detail = `this node has no browserL1Url from which to read checkpoints: ask another node, or ${REMEDY}`;
    return () => Promise.reject(new ProblemError("l1-unavailable", detail));
  }
  let opened: Promise<ReadRing> | undefined;
  let reading: Promise<Ring | undefined> | undefined;
  let freshUntilMs = -Infinity;

  const read = async (): Promise<Ring | undefined> => {
    freshUntilMs = Infinity;
    try {
      opened ??= open(network, url, clock);
      const reader = await opened;
      return await reader();
    } catch (error) {
      logger.warn("cannot read checkpoints from browserL1Url", { reason: messageOf(error) });
      return undefined;
    } finally {
      freshUntilMs = clock.monotonicMs() + RING_AGE_MS;
    }
  };
  const error = (): Error =>
    new ProblemError("l1-unavailable", `this node cannot read L1 now: try again, or ${REMEDY}`, {}, RETRY_AFTER_MS);

  return async () => {
    if (reading === undefined || clock.monotonicMs() >= freshUntilMs) reading = read();
    const shared = reading;
    const ring = await withTimeout({ clock, ms: RING_WAIT_MS, error }, () => shared);
    if (ring === undefined) throw error();
    return ring;
  };
}

/** Nothing else in a gateway needs ethers, so it is loaded only now. */
async function open(network: Network, url: string, clock: Clock): Promise<ReadRing> {
  const { Endpoints } = await import("../../../../l1/rpc/endpoints.ts");
  const { RpcProvider } = await import("../../../../l1/rpc/rpcProvider.ts");
  const { ringReader } = await import("../../../../l1/lightClient/ring.ts");
  const chainId = BigInt(network.chainId);
  const provider = new RpcProvider(new Endpoints({ urls: [url], chainId, timeoutMs: L1_TIMEOUT_MS, clock }), chainId);
  return ringReader(provider, network.lightClient, network.deployedAtBlock);
}
