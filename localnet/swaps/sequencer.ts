/**
 * The sequencer of a demo chain: `node sequencer.ts <settings as JSON>`. It mines a block every second, submits the
 * block's hash to the chain's namespace, and serves the block once that is final. The sequencer is stateless: after a
 * crash, it confirms the node's latest block, which implies all earlier ones.
 */
import * as z from "zod";

import { fromHex } from "../../src/base/codec/hex.ts";
import { listen } from "../../src/base/http/listen.ts";
import { callFor, createRpc, isRpcError, type Rpc } from "../../src/base/http/rpcClient.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import { retryUntilAborted } from "../../src/base/runtime/retry.ts";
import { Serial } from "../../src/base/runtime/serial.ts";
import { isAborted } from "../../src/base/runtime/timeLimit.ts";
import type { BlockId } from "../../src/opstack/chain/entry.ts";
import { hash } from "../../src/opstack/payload.ts";
import { createProxyServer, PUBLIC_LIMITS } from "../../src/opstack/proxy/server.ts";
import { CallError, SERVER_ERROR } from "../../src/opstack/rpcServer.ts";
import { createTagsHandler } from "../../src/opstack/tags/tagsHandler.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import { SdkError } from "../../src/sdk/errors.ts";
import { clientFromNetworkFile, readNetworkFile } from "../../src/sdk/networkFile.ts";
import { saveState } from "../anvil.ts";
import { fixedPause } from "../retries.ts";
import { runDemoProgram } from "./demoProgram.ts";
import { showL1Block } from "./l1Block.ts";

const settingsSchema = z.strictObject({
  networkFile: z.string(),
  chainId: z.int().positive(),
  nodeUrl: z.url(),
  /** The file from which the node restores its state, or null if the state is not saved. */
  stateFile: z.string().nullable(),
  /** The loopback port of the public endpoint. */
  port: z.int().positive(),
});
export type SequencerSettings = z.input<typeof settingsSchema>;

const BLOCK_MS = 1_000;
const RETRY_MS = 100;

const blockSchema = z.object({ number: z.string().transform(BigInt), hash });

/** Returns the hash of the latest finalized L1 block. */
async function settledL1(l1: Rpc): Promise<string> {
  return (await callFor(l1, blockSchema, "eth_getBlockByNumber", ["finalized", false])).hash;
}

await runDemoProgram(
  { name: "sequencer", logLevel: "info", schema: settingsSchema },
  async (settings, logger, signal) => {
    const { networkFile, chainId, nodeUrl, stateFile, port } = settings;
    const [node, l1] = [createRpc({ url: nodeUrl }), createRpc({ url: readNetworkFile(networkFile).l1Url })];
    const client = await clientFromNetworkFile(networkFile);
    const namespace = NamespaceId(BigInt(chainId));
    let shown: BlockId | undefined;

    /** Confirms the node's latest block. The block is saved first, because a confirmed block must survive a crash of the node. */
    async function confirm(): Promise<void> {
      if (stateFile !== null) await saveState(node, stateFile, signal);
      const block = await callFor(node, blockSchema, "eth_getBlockByNumber", ["latest", false]);
      await client.submit(namespace, fromHex(block.hash), { signal });
      shown = block;
    }

    const reads = new Set<Promise<unknown>>();
    const mining = new Serial();

    /** While it mines, the node serves the new state under the previous block number, so other requests have to wait. */
    async function makeBlock(): Promise<void> {
      await showL1Block(node, await settledL1(l1));
      await mining.run(async () => {
        await Promise.allSettled(reads);
        await node.call("evm_mine", []);
      });
    }

    async function forward(...request: Parameters<typeof node.forward>): Promise<string> {
      await mining.idle();
      const answer = node.forward(...request);
      reads.add(answer);
      return answer.finally(() => reads.delete(answer));
    }

    const retries = {
      clock: systemClock,
      backoff: fixedPause(RETRY_MS),
      signal,
      isTransient: (error: unknown): boolean => isRpcError(error) || error instanceof SdkError,
      onFailure: (error: unknown): void => logger.warn("retrying", { reason: messageOf(error) }),
    };

    const confirmed = {
      get: (): Promise<BlockId> =>
        shown === undefined
          ? Promise.reject(new CallError(SERVER_ERROR, "no block has been confirmed since startup"))
          : Promise.resolve(shown),
    };
    const handler = createTagsHandler(confirmed, new Set(["latest", "safe", "finalized"]));
    const server = createProxyServer({ node: { ...node, forward }, handler, logger }, PUBLIC_LIMITS);
    await listen(server, { what: "the sequencer", host: "127.0.0.1", port, settings: "port" });
    for (let dueMs = systemClock.monotonicMs(); !isAborted(signal);) {
      await retryUntilAborted(retries, confirm);
      // After a slow confirmation, keep the normal pace instead of catching up.
      dueMs = Math.max(dueMs + BLOCK_MS, systemClock.monotonicMs());
      await sleep(systemClock, dueMs - systemClock.monotonicMs());
      await retryUntilAborted(retries, makeBlock);
    }
    await server.close();
  },
);
