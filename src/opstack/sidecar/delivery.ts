import type { Hash } from "../../base/crypto/hash.ts";
import { jsonBytesOf, type Payload } from "../payload.ts";
import type { Engine } from "./engine.ts";
import type { OpNode } from "./opNode.ts";

/** op-node's server takes requests of up to 5 MiB, and has no setting for that. */
export const POSTED_BYTES_MAX = 5 * 1024 * 1024;

export function fitsOpNode(payload: Payload): boolean {
  return jsonBytesOf(payload) <= POSTED_BYTES_MAX;
}

/**
 * Makes a block op-node's head without sending it there. The execution client must have executed it. This is a last resort,
 * because op-node then has to read the recent part of L1 again.
 */
export async function adopt(
  { engine, opNode }: { readonly engine: Pick<Engine, "setHead">; readonly opNode: Pick<OpNode, "reset"> },
  block: Hash,
  signal: AbortSignal,
): Promise<void> {
  await engine.setHead(block, signal);
  await opNode.reset(signal);
}
