import * as z from "zod";

import { RpcRefusedError, type Rpc } from "../../../src/base/http/rpcClient.ts";
import type { Recording } from "./recorded.ts";

/** `EngineEthApi` in reth's `crates/rpc/rpc-api/src/engine.rs`. op-geth serves the whole `eth` API on its Engine port. */
const ETH_METHODS: ReadonlySet<string> = new Set(
  [
    ...["syncing", "chainId", "blockNumber", "call", "getCode", "getBlockByHash", "getBlockByNumber"],
    ...["getBlockReceipts", "sendRawTransaction", "getTransactionReceipt", "getLogs", "getProof"],
  ].map((name) => `eth_${name}`),
);
const NEW_PAYLOAD = [2, 3, 4].map((version) => `engine_newPayloadV${String(version)}`);
const PARAMETERS: Readonly<Record<string, number>> = { engine_newPayloadV3: 3, engine_newPayloadV4: 4 };

const payloadSchema = z.looseObject({ blockHash: z.string(), parentHash: z.string(), blockNumber: z.string() });

/**
 * op-reth's Engine port on a recorded chain, as its source describes it: reth 2.3.0's `crates/engine/tree`, and
 * `op-reth/crates/rpc/src/engine.rs`. It differs from op-geth in what it serves, what it remembers, and how it fails.
 */
export class OpReth implements Rpc {
  readonly #recording: Recording;
  /** The recorded chain's block numbers, by hash. */
  readonly #numbers = new Map<unknown, number>();
  /** Blocks that were executed but not made canonical. They are in memory only, and the `eth` API does not show them. */
  readonly #executed = new Set<string>();
  /** The number of the newest canonical block. */
  head: number;
  /** The methods that were called, but do not exist. */
  readonly missing: string[] = [];

  constructor(recording: Recording, head: number) {
    this.#recording = recording;
    this.head = head;
    for (const number of recording.numbers) {
      const { blockHash, parentHash } = payloadSchema.parse(recording.payload(number).executionPayload);
      this.#numbers.set(blockHash, number).set(parentHash, number - 1);
    }
  }

  /** After a crash, the client also lacks its newest canonical blocks, because it writes them in batches. */
  crash(lostBlocks: number): void {
    this.#executed.clear();
    this.head -= lostBlocks;
  }

  async call(method: string, params: readonly unknown[]): Promise<unknown> {
    if (method === "engine_exchangeCapabilities") return NEW_PAYLOAD;
    if (NEW_PAYLOAD.includes(method)) return this.#newPayload(method, params);
    if (!ETH_METHODS.has(method)) {
      this.missing.push(method);
      throw new RpcRefusedError(method, -32601, "Method not found", undefined);
    }
    if (method === "eth_getBlockByHash" && !this.#isCanonical(params[0])) return null;
    return await this.#recording.node("op-geth").call(method, params);
  }

  /** It never answers -38005: it takes any version whose parameters it can parse. */
  #newPayload(method: string, params: readonly unknown[]): unknown {
    const payload = payloadSchema.parse(params[0]);
    const [isV4, hasRoot] = [method.endsWith("V4"), "withdrawalsRoot" in payload];
    if (params.length < (PARAMETERS[method] ?? Infinity) || (isV4 && !hasRoot)) {
      throw new RpcRefusedError(method, -32602, "Invalid params", undefined);
    }
    // Version 3 drops the field, and the header then has another hash.
    if (hasRoot && !isV4) return { status: "INVALID", latestValidHash: null, validationError: "block hash mismatch" };
    if (!this.#executed.has(payload.parentHash) && !this.#isCanonical(payload.parentHash)) {
      return { status: "SYNCING", latestValidHash: null, validationError: null };
    }
    this.#executed.add(payload.blockHash);
    return { status: "VALID", latestValidHash: payload.blockHash, validationError: null };
  }

  #isCanonical(hash: unknown): boolean {
    return (this.#numbers.get(hash) ?? Infinity) <= this.head;
  }
}
