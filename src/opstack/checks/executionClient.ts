import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { quantity64 } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { callFor, type Rpc } from "../../base/http/rpcClient.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import type { BlockId } from "../chain/entry.ts";
import { hash, hex, type Payload } from "../payload.ts";
import { invalid, unknown, VALID, type Verdict } from "./blockCheck.ts";
import { DEPOSIT_TYPE } from "./deposits.ts";
import { EngineMethod } from "./engineMethod.ts";
import { configIn } from "./extraData.ts";
import { attributesIn, attributesOf, type ReadAttributes } from "./l1Attributes.ts";
import { activeForks, type RollupConfig } from "./rollupConfig.ts";
import { UNSET, type SystemConfig } from "./systemConfig.ts";

/** Maximum number of blocks cached as potential parents. */
const L2_BLOCKS_MAX = 64;
/** The timeout that the Engine API specifies. */
const EXECUTION_TIMEOUT_MS = 8_000;

/** The data of a block that its child depends on. */
export interface L2Block {
  readonly timestamp: bigint;
  readonly origin: BlockId;
  /** The time of the L1 origin, in seconds. */
  readonly l1Time: bigint;
  readonly sequenceNumber: bigint;
  readonly config: SystemConfig;
  /** How many deposits it has, including the L1 attributes. */
  readonly deposits: number;
  /** What a child repeats unless something changes it. Undefined for the genesis block. */
  readonly variables: { readonly gasLimit: bigint; readonly extraData: Hex; readonly attributes: Hex } | undefined;
}

const blockSchema = z.object({
  hash,
  timestamp: quantity64,
  gasLimit: quantity64,
  extraData: hex,
  transactions: z
    .tuple([z.object({ input: hex, sourceHash: hash.optional(), type: z.unknown().optional() })])
    .rest(z.object({ type: z.unknown().optional() })),
});

const statusSchema = z.object({ status: z.string(), validationError: z.string().nullish() });

const envelopeSchema = z.object({
  executionPayload: z.record(z.string(), z.unknown()),
  parentBeaconBlockRoot: z.string().optional(),
});

/** The sidecar's own execution client, through its authenticated port. */
export class ExecutionClient {
  readonly #engine: Rpc;
  readonly #newPayload: EngineMethod;
  readonly #config: RollupConfig;
  readonly #recent = new Map<Hash, L2Block>();
  /** Payloads known to be valid. They are keyed by identity, because a different payload can claim the same hash. */
  readonly #valid = new WeakSet<Payload>();

  constructor(engine: Rpc, config: RollupConfig) {
    this.#engine = engine;
    this.#newPayload = new EngineMethod(engine, "engine_newPayload");
    this.#config = config;
  }

  /** A block that the client has executed. It is "missing" if the client does not have it. */
  async block(id: Hash, signal: AbortSignal): Promise<L2Block | "missing" | "unreadable"> {
    const { genesis, systemConfig: config } = this.#config;
    if (id === genesis.l2.hash) {
      const { timestamp, l1: origin } = genesis;
      return { timestamp, origin, l1Time: timestamp, sequenceNumber: 0n, config, deposits: 0, variables: undefined };
    }
    const known = this.#recent.get(id);
    if (known !== undefined) return known;
    const block = await callFor(this.#engine, blockSchema.nullable(), "eth_getBlockByHash", [id, true], { signal });
    if (block === null) return "missing";
    const [{ input, sourceHash }] = block.transactions;
    const deposits = block.transactions.filter(({ type }) => type === DEPOSIT_TYPE).length;
    return this.#remember(id, block, attributesOf(input, sourceHash), deposits) ?? "unreadable";
  }

  /** Executes a block without making it the head. */
  async execute(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    if (this.#valid.has(payload)) return VALID;
    const { executionPayload, parentBeaconBlockRoot } = envelopeSchema.parse(payload.envelope);
    const { status, validationError } = await this.#newPayload.call(
      {
        era: activeForks(this.#config, payload.timestamp).length,
        // An OP Stack block has neither blobs nor, since version 4, execution requests.
        params: (version) => [executionPayload, [], parentBeaconBlockRoot, ...(version > 3 ? [[]] : [])],
        schema: statusSchema,
        isProof: (result) => result.status === "VALID",
      },
      { signal, timeoutMs: EXECUTION_TIMEOUT_MS },
    );
    if (status === "VALID") {
      this.#valid.add(payload);
      const { executionPayload: block } = payload.fields;
      const deposits = block.transactions.filter((transaction) => transaction.startsWith(DEPOSIT_TYPE));
      this.#remember(payload.hash, block, attributesIn(deposits[0] ?? "0x"), deposits.length);
      return VALID;
    }
    if (!status.startsWith("INVALID")) return unknown(`the execution client returned ${status}`, "execution");
    return invalid("execution", validationError ?? status);
  }

  #remember(
    id: Hash,
    { timestamp, gasLimit, extraData }: Pick<z.output<typeof blockSchema>, "timestamp" | "gasLimit" | "extraData">,
    attributes: ReadAttributes | undefined,
    deposits: number,
  ): L2Block | undefined {
    if (attributes === undefined) return undefined;
    const { origin, sequenceNumber, config, data } = attributes;
    const block = {
      timestamp,
      origin,
      l1Time: attributes.timestamp,
      sequenceNumber,
      config: { ...UNSET, ...config, gasLimit, ...configIn(this.#config, timestamp, extraData) },
      deposits,
      variables: { gasLimit, extraData, attributes: data },
    };
    setNewest(this.#recent, id, block, L2_BLOCKS_MAX);
    return block;
  }
}
