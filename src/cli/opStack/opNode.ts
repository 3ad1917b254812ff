import * as z from "zod";

import { isHash, toHash, type Hash } from "../../base/crypto/hash.ts";
import { createRpc, RpcRefusedError } from "../../base/http/rpcClient.ts";
import { sleep, systemClock } from "../../base/runtime/clock.ts";
import type { BlockId } from "../../opstack/chain/entry.ts";
import { PublicationError } from "../../opstack/chain/publication.ts";
import { forkWarnings, readSchedule } from "../../opstack/checks/schedule.ts";
import { createOpNode, type SyncStatus } from "../../opstack/sidecar/opNode.ts";
import { NamespaceId } from "../../protocol/scalars.ts";

const STANDSTILL_MARGIN_MS = 500;

const chainSchema = z.looseObject({
  l2_chain_id: z.int().positive().transform(BigInt),
  block_time: z.int().positive(),
});
const outputSchema = z.object({ blockRef: z.object({ hash: z.string().refine(isHash).transform(toHash) }) });

export interface ChainView {
  readonly namespace: NamespaceId;
  /** The activation time of each fork, in seconds. */
  readonly forks: Readonly<Record<string, number>>;
  /** What the owner should know about them. */
  readonly warnings: readonly string[];
  readonly blockTimeMs: number;
  readonly heads: SyncStatus;
  /** Asks for the heads again. */
  readonly status: () => Promise<SyncStatus>;
  /** Returns a block's hash, or undefined if op-node does not have it. */
  readonly hashAt: (number: bigint) => Promise<Hash | undefined>;
}

export async function queryOpNode(url: string): Promise<ChainView> {
  const rpc = createRpc({ url });
  const schedule = await readSchedule(rpc);
  const forks = [...schedule.config.forks].map(([fork, time]): [string, number] => [fork, Number(time)]);
  const { l2_chain_id: chainId, block_time: blockTime } = chainSchema.parse(schedule.answer);
  const status = (): Promise<SyncStatus> => createOpNode(rpc).status(new AbortController().signal);
  return {
    namespace: NamespaceId(chainId),
    blockTimeMs: 1_000 * blockTime,
    forks: Object.fromEntries(forks),
    warnings: forkWarnings(schedule, systemClock.wallMs()),
    heads: await status(),
    status,
    hashAt: async (number) => {
      try {
        const output = await rpc.call("optimism_outputAtBlock", [`0x${number.toString(16)}`]);
        return outputSchema.safeParse(output).data?.blockRef.hash;
      } catch (error) {
        // Without a response, the owner would be told that a block differs although nobody knows.
        if (error instanceof RpcRefusedError) return undefined;
        throw error;
      }
    },
  };
}

/**
 * LEAVE-4: fails unless op-node's head stays at this block, which was built without Crema, for longer than a block time. Blocks
 * on top of it would be lost.
 */
export async function requireStandstill({ status, blockTimeMs }: ChainView, block: BlockId): Promise<void> {
  await sleep(systemClock, blockTimeMs + STANDSTILL_MARGIN_MS);
  const { unsafe } = await status();
  if (unsafe.hash === block.hash) return;
  throw new PublicationError(
    `op-node's head has moved from block ${String(block.number)} to block ${String(unsafe.number)}. Nothing was published. ` +
      "Restart the sequencer with the --conductor flags, so that it stops building, and run the command again",
  );
}
