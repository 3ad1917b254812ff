import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { quantity64 } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { callFor, type Rpc } from "../../base/http/rpcClient.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import type { BlockId } from "../chain/entry.ts";
import { hash, hex, type Payload } from "../payload.ts";
import { invalid, unknown, type Verdict } from "./blockCheck.ts";
import { configIn } from "./extraData.ts";
import { attributesIn } from "./l1Attributes.ts";
import { isActive, type RollupConfig } from "./rollupConfig.ts";
import { UNSET, type SystemConfig } from "./systemConfig.ts";

/** Maximum number of blocks cached as potential parents. */
const L2_BLOCKS_MAX = 64;
/** The timeout that the Engine API specifies. */
const EXECUTION_TIMEOUT_MS = 8_000;

/** The data of a block that its child depends on. */
export interface L2Block {
  readonly timestamp: bigint;
  readonly origin: BlockId;
  readonly sequenceNumber: bigint;
  readonly config: SystemConfig;
}

const blockSchema = z.object({
  hash,
  timestamp: quantity64,
  gasLimit: quantity64,
  extraData: hex,
  transactions: z.tuple([z.object({ input: hex })]).rest(z.unknown()),
});

const statusSchema = z.object({ status: z.string(), validationError: z.string().nullish() });

const envelopeSchema = z.object({
  executionPayload: z.record(z.string(), z.unknown()),
  parentBeaconBlockRoot: z.string(),
});

/** The sidecar's own execution client, through its authenticated port. */
export class ExecutionClient {
  readonly #engine: Rpc;
  readonly #config: RollupConfig;
  readonly #recent = new Map<Hash, L2Block>();
  /** Payloads known to be valid. They are keyed by identity, because a different payload can claim the same hash. */
  readonly #valid = new WeakSet<Payload>();

  constructor(engine: Rpc, config: RollupConfig) {
    this.#engine = engine;
    this.#config = config;
  }

  /** A block that the client has executed. Undefined if it does not have the block. */
  async block(id: Hash, signal: AbortSignal): Promise<L2Block | undefined> {
    const { genesis, systemConfig: config } = this.#config;
    if (id === genesis.l2.hash) {
      return { timestamp: genesis.timestamp, origin: genesis.l1, sequenceNumber: 0n, config };
    }
    const known = this.#recent.get(id);
    if (known !== undefined) return known;
    const block = await callFor(this.#engine, blockSchema.nullable(), "eth_getBlockByHash", [id, true], { signal });
    return block === null ? undefined : this.#remember(id, block, block.transactions[0].input);
  }

  /** Executes a block without making it the head. */
  async execute(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    if (this.#valid.has(payload)) return { kind: "valid" };
    const { executionPayload, parentBeaconBlockRoot } = envelopeSchema.parse(payload.envelope);
    const isIsthmus = isActive(this.#config, "isthmus", payload.timestamp);
    const method = isIsthmus ? "engine_newPayloadV4" : "engine_newPayloadV3";
    const params = [executionPayload, [], parentBeaconBlockRoot, ...(isIsthmus ? [[]] : [])];
    const options = { signal, timeoutMs: EXECUTION_TIMEOUT_MS };
    const { status, validationError } = await callFor(this.#engine, statusSchema, method, params, options);
    if (status === "VALID") {
      this.#valid.add(payload);
      const { transactions } = payload.fields.executionPayload;
      this.#remember(payload.hash, payload.fields.executionPayload, transactions[0] ?? "0x");
      return { kind: "valid" };
    }
    if (!status.startsWith("INVALID")) return unknown(`the execution client returned ${status}`);
    return invalid("execution", validationError ?? status);
  }

  #remember(
    id: Hash,
    { timestamp, gasLimit, extraData }: Pick<z.output<typeof blockSchema>, "timestamp" | "gasLimit" | "extraData">,
    first: Hex,
  ): L2Block | undefined {
    const attributes = attributesIn(first);
    if (attributes === undefined) return undefined;
    const { origin, sequenceNumber, config } = attributes;
    const block = {
      timestamp,
      origin,
      sequenceNumber,
      config: { ...UNSET, ...config, gasLimit, ...configIn(this.#config, timestamp, extraData) },
    };
    setNewest(this.#recent, id, block, L2_BLOCKS_MAX);
    return block;
  }
}
