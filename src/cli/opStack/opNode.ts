import * as z from "zod";

import { isHash, toHash, type Hash } from "../../base/crypto/hash.ts";
import { createRpc, RpcRefusedError } from "../../base/http/rpcClient.ts";
import { parseRollupConfig } from "../../opstack/checks/rollupConfig.ts";
import { createOpNode, type SyncStatus } from "../../opstack/sidecar/opNode.ts";
import { NamespaceId } from "../../protocol/scalars.ts";

const chainSchema = z.looseObject({ l2_chain_id: z.int().positive().transform(BigInt) });
const outputSchema = z.object({ blockRef: z.object({ hash: z.string().refine(isHash).transform(toHash) }) });

export interface ChainView {
  readonly namespace: NamespaceId;
  /** The activation time of each fork, in seconds. */
  readonly forks: Readonly<Record<string, number>>;
  readonly heads: SyncStatus;
  /** Returns a block's hash, or undefined if op-node does not have it. */
  readonly hashAt: (number: bigint) => Promise<Hash | undefined>;
}

export async function queryOpNode(url: string): Promise<ChainView> {
  const rpc = createRpc({ url });
  const config = await rpc.call("optimism_rollupConfig", []);
  const forks = [...parseRollupConfig(config).forks].map(([fork, time]): [string, number] => [fork, Number(time)]);
  return {
    namespace: NamespaceId(chainSchema.parse(config).l2_chain_id),
    forks: Object.fromEntries(forks),
    heads: await createOpNode(rpc).status(new AbortController().signal),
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
