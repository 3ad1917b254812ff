import * as z from "zod";

import { quantity64 } from "../codec/schemas.ts";
import { callFor, isRpcError, type Rpc } from "../http/rpcClient.ts";
import type { Clock } from "../runtime/clock.ts";
import { ConfigError } from "../runtime/configError.ts";
import { retryUntilAborted, type Backoff } from "../runtime/retry.ts";
import type { Problems } from "./problems.ts";

const BACKOFF: Backoff = { firstMs: 1_000, maxMs: 1_000 };
/** A node whose newest block is older than this may still be syncing. `eth_syncing` is false until a node has found peers. */
export const HEAD_AGE_MS_MAX = 5 * 60_000;

export interface StartupPorts {
  readonly problems: Problems;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

class NodeBehindError extends Error {
  override readonly name = "NodeBehindError";
}

/**
 * Retries while a node is unavailable, and reports it as the failing `part`. Returns undefined if the signal aborts first. By
 * default, the node is taken to speak JSON-RPC.
 */
export function untilAnswered<T>(
  { problems, clock, signal }: StartupPorts,
  part: string,
  ask: () => Promise<T>,
  isUnavailable: (error: unknown) => boolean = isRpcError,
): Promise<T | undefined> {
  const isTransient = (error: unknown): boolean => isUnavailable(error) || error instanceof NodeBehindError;
  const onFailure = (error: unknown): void => problems.failed(part, error);
  return retryUntilAborted({ clock, signal, backoff: BACKOFF, isTransient, onFailure }, async () => {
    const answer = await ask();
    problems.worked(part);
    return answer;
  });
}

const headSchema = z.looseObject({ number: quantity64, timestamp: quantity64 });

/**
 * Runs a check that throws `ConfigError` if a contract is missing. A node that is still syncing lacks the contract as well, so
 * the error then becomes one that `untilAnswered` retries.
 */
export async function onceSynced<T>(rpc: Rpc, { clock, signal }: StartupPorts, check: () => Promise<T>): Promise<T> {
  try {
    return await check();
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const head = await callFor(rpc, headSchema, "eth_getBlockByNumber", ["latest", false], { signal });
    const ageMs = clock.wallMs() - Number(head.timestamp) * 1_000;
    // The node may have caught up since the check.
    if (ageMs <= HEAD_AGE_MS_MAX) return check();
    const age = `its newest block ${String(head.number)} is ${String(Math.floor(ageMs / 60_000))} minutes old`;
    throw new NodeBehindError(`${error.problems.join("; ")}, but the node may still be syncing: ${age}`);
  }
}
