import * as z from "zod";

import { ZERO_HASH, type Hash } from "../../base/crypto/hash.ts";
import type { Rpc } from "../../base/http/rpcClient.ts";
import type { BlockId } from "../chain/entry.ts";
import { hash, type Payload } from "../payload.ts";

/** op-node's name in the status and in the log. */
export const OP_NODE = "op-node (opNodeUrl)";

const blockRef = z.object({
  hash,
  number: z.int().min(0).transform(BigInt),
  timestamp: z.int().min(0).transform(BigInt),
});
const syncStatus = z.object({ unsafe_l2: blockRef, safe_l2: blockRef, finalized_l2: blockRef });

/** A block of the chain, with its time in seconds. */
export interface BlockRef extends BlockId {
  readonly timestamp: bigint;
}

export interface SyncStatus {
  /** op-node's newest block. */
  readonly unsafe: BlockRef;
  /** The latest block derived from L1. */
  readonly safe: BlockRef;
}

/** Just after a start or reset, op-node reports a head with a zero hash. */
class NoHeadError extends Error {
  override readonly name = "NoHeadError";

  constructor() {
    super("op-node does not know its newest block yet");
  }
}

/** The calls that a sidecar makes to its op-node. Each has a deadline, because some of them can hang. */
export interface OpNode {
  status(signal: AbortSignal): Promise<SyncStatus>;
  /** Resolves when op-node has queued the block, which does not mean that it accepts it. */
  post(payload: Payload, signal: AbortSignal): Promise<void>;
  isSequencing(signal: AbortSignal): Promise<boolean>;
  /** `head` has to be op-node's newest block. */
  startSequencer(head: Hash, signal: AbortSignal): Promise<void>;
  /** Can hang if another sequencer has built the newest block. */
  stopSequencer(signal: AbortSignal): Promise<void>;
  /** Has op-node read its heads from the execution client again. */
  reset(signal: AbortSignal): Promise<void>;
}

const TIMEOUT_MS = 5_000;

export function createOpNode(rpc: Rpc): OpNode {
  const call = (method: string, params: readonly unknown[], signal: AbortSignal): Promise<unknown> =>
    rpc.call(method, params, { signal, timeoutMs: TIMEOUT_MS });
  return {
    status: async (signal) => {
      const { unsafe_l2: unsafe, safe_l2: safe } = syncStatus.parse(await call("optimism_syncStatus", [], signal));
      if (unsafe.hash === ZERO_HASH || safe.hash === ZERO_HASH) throw new NoHeadError();
      return { unsafe, safe };
    },
    post: async ({ envelope }, signal) => {
      await call("admin_postUnsafePayload", [envelope], signal);
    },
    isSequencing: async (signal) => (await call("admin_sequencerActive", [], signal)) === true,
    startSequencer: async (head, signal) => {
      await call("admin_startSequencer", [head], signal);
    },
    reset: async (signal) => {
      await call("admin_resetDerivationPipeline", [], signal);
    },
    stopSequencer: async (signal) => {
      await call("admin_stopSequencer", [], signal);
    },
  };
}
