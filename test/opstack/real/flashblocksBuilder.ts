import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";

import { WebSocketServer } from "ws";
import { z } from "zod";

import type { NodeSet } from "../../../localnet/opStack/nodeSet.ts";
import { callFor } from "../../../src/base/http/rpcClient.ts";
import { keepNewest } from "../../../src/base/runtime/keepNewest.ts";
import { messageOf } from "../flashblocks/messages.ts";
import { startEngine, type Ask } from "./engine.ts";

/**
 * Stands in for rollup-boost and its builder, between a real op-node and its execution client. While op-node has a block built,
 * this streams transactions from the client's pool. The block that op-node then gets has exactly those transactions.
 */
export interface FlashblocksBuilder {
  readonly engineUrl: string;
  readonly streamUrl: string;
  /** How many subblocks it has sent. */
  sent: number;
  /** Before it returns a block to op-node, it keeps streaming until this resolves. */
  beforeSealing: () => Promise<unknown>;
  close(): Promise<void>;
}

interface Job {
  readonly method: string;
  readonly state: z.output<typeof forkchoice>;
  readonly attributes: z.output<typeof attributesSchema>;
  /** What has been streamed. */
  readonly transactions: string[];
  isOpen: boolean;
}

const INTERVAL_MS = 200;
const JOBS_MAX = 16;
const forkchoice = z.looseObject({ headBlockHash: z.string() });
const attributesSchema = z.looseObject({ transactions: z.array(z.string()), noTxPool: z.boolean().default(false) });
const started = z.object({ payloadId: z.string() });
const quantity = z.string().transform(BigInt);
const pool = z.object({ pending: z.record(z.string(), z.record(z.string(), z.object({ hash: z.string() }))) });

export async function startFlashblocksBuilder({ engineUrl, rpc }: NodeSet): Promise<FlashblocksBuilder> {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  await once(server, "listening");
  const jobs = new Map<string, Job>();

  /** The pool's transactions that have their senders' next nonces. `nonces` is advanced past them. */
  async function select(parent: string, nonces: Map<string, bigint>): Promise<readonly string[]> {
    const { pending } = await callFor(rpc, pool, "txpool_content", []);
    const selected: string[] = [];
    for (const [sender, byNonce] of Object.entries(pending)) {
      const nonce = nonces.get(sender) ?? (await callFor(rpc, quantity, "eth_getTransactionCount", [sender, parent]));
      const next = byNonce[String(nonce)];
      const raw = next && (await rpc.call("eth_getRawTransactionByHash", [next.hash]));
      const isFound = typeof raw === "string" && raw !== "0x";
      if (isFound) selected.push(raw);
      nonces.set(sender, isFound ? nonce + 1n : nonce);
    }
    return selected;
  }

  async function stream(payloadId: string, job: Job, parentNumber: bigint): Promise<void> {
    const parent = job.state.headBlockHash;
    const nonces = new Map<string, bigint>();
    let transactions: readonly string[] = job.attributes.transactions;
    for (let index = 0; job.isOpen; index++) {
      const message = messageOf({ payloadId, index, parent, number: parentNumber + 1n, transactions });
      for (const client of server.clients) client.send(message, { binary: false });
      job.transactions.push(...transactions);
      builder.sent += 1;
      await delay(INTERVAL_MS);
      transactions = job.attributes.noTxPool ? [] : await select(parent, nonces);
    }
  }

  async function begin(method: string, params: readonly unknown[], payloadId: string): Promise<void> {
    const [state, attributes] = [forkchoice.parse(params[0]), attributesSchema.parse(params[1])];
    const parent = await callFor(rpc, z.object({ number: quantity }), "eth_getBlockByHash", [
      state.headBlockHash,
      false,
    ]);
    for (const earlier of jobs.values()) earlier.isOpen = false;
    const job = { method, state, attributes, transactions: [], isOpen: true };
    keepNewest(jobs.set(payloadId, job), JOBS_MAX);
    // The stream ends if the execution client is killed.
    stream(payloadId, job, parent.number).catch(() => undefined);
  }

  async function seal(method: string, job: Job, ask: Ask): Promise<unknown> {
    await builder.beforeSealing();
    job.isOpen = false;
    const attributes = { ...job.attributes, transactions: job.transactions, noTxPool: true };
    const { payloadId } = started.parse(await ask(job.method, [job.state, attributes]));
    return ask(method, [payloadId]);
  }

  const engine = await startEngine(engineUrl, {
    says: async (method, params, truth, ask) => {
      const payloadId = method.startsWith("engine_forkchoiceUpdated") && started.safeParse(truth).data?.payloadId;
      if (typeof payloadId === "string") await begin(method, params, payloadId);
      const job = method.startsWith("engine_getPayloadV") ? jobs.get(String(params[0])) : undefined;
      return job === undefined ? truth : seal(method, job, ask);
    },
  });
  const builder: FlashblocksBuilder = {
    engineUrl: engine.url,
    streamUrl: `ws://127.0.0.1:${String(z.object({ port: z.number() }).parse(server.address()).port)}`,
    sent: 0,
    beforeSealing: () => Promise.resolve(),
    close: async () => {
      for (const job of jobs.values()) job.isOpen = false;
      for (const client of server.clients) client.terminate();
      server.close();
      await engine.close();
    },
  };
  return builder;
}
