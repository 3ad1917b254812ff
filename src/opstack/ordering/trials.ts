import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { callFor, RpcRefusedError, RpcResultError, type Rpc } from "../../base/http/rpcClient.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import { parsePayload, type Payload } from "../payload.ts";
import type { Candidate } from "./order.ts";
import { fullnessOf, usageOf, type Usage } from "./terms.ts";

/** The timeout that the Engine API specifies. */
export const BUILD_TIMEOUT_MS = 8_000;
/** More than the trials of one block, given ORDER-5's budgets. */
const OUTCOMES_MAX = 1_024;
export const UNKNOWN_PAYLOAD = -38_001;
export const INVALID_ATTRIBUTES = -38_003;

/** As the safe or finalized block, this leaves the client's own unchanged. */
export const NO_BLOCK = `0x${"00".repeat(32)}`;

export const startedSchema = z.looseObject({ payloadId: z.string().nullish() });

/** How to make an execution client build a block. */
export interface Recipe {
  readonly parent: Hash;
  /** The payload attributes, with the deposits as their transactions. */
  readonly attributes: { readonly transactions: readonly Hex[] };
  /** `engine_forkchoiceUpdated` and `engine_getPayload`, each with its version. */
  readonly methods: { readonly start: string; readonly fetch: string };
  /** Any parameters that a version takes after the attributes. */
  readonly moreParams: readonly unknown[];
}

export interface TrialPorts {
  readonly engine: Rpc;
  /** Throws if building on the parent could move the client's head. */
  readonly guard: (signal: AbortSignal) => void | Promise<void>;
  /** `engine_newPayload`: whether the client accepts a block. Throws if it cannot tell. */
  readonly isValid: (payload: Payload, signal: AbortSignal) => Promise<boolean>;
}

/** The parameters of `engine_forkchoiceUpdated` for a block with exactly these user transactions. */
export function trialParams(
  { parent, attributes }: Pick<Recipe, "parent" | "attributes">,
  list: readonly Candidate[],
): readonly unknown[] {
  const transactions = [...attributes.transactions, ...list.map(({ bytes }) => bytes)];
  const state = { headBlockHash: parent, safeBlockHash: NO_BLOCK, finalizedBlockHash: NO_BLOCK };
  return [state, { ...attributes, transactions, noTxPool: true }];
}

interface Outcome {
  /** Undefined if the client did not build a block with all the transactions. */
  readonly usage: Usage | undefined;
  isValid?: boolean;
}

/**
 * Asks an execution client whether a list of transactions makes a block. Only the result counts, because clients fail in different
 * ways: op-geth refuses the attributes, while op-reth leaves a transaction out, or later says that the payload is unknown.
 */
export class Trials {
  readonly #ports: TrialPorts;
  readonly #recipe: Recipe;
  readonly #outcomes = new Map<Hash, Outcome>();
  /** The last block that was built. Blocks are too large to keep them all. */
  #last: { readonly key: Hash; readonly payload: Payload } | undefined;

  constructor(ports: TrialPorts, recipe: Recipe) {
    this.#ports = ports;
    this.#recipe = recipe;
  }

  /** The block with transactions that are known to make one. Throws the client's error otherwise. */
  async block(list: readonly Candidate[], signal: AbortSignal): Promise<Payload> {
    const key = keyOf(list);
    if (this.#last?.key === key) return this.#last.payload;
    const payload = await this.#build(list, signal);
    if (payload !== undefined) return payload;
    throw new RpcResultError(this.#recipe.methods.fetch, "the block lacks a transaction that is known to be valid");
  }

  /** The usage of a block that is known to exist. */
  async usage(list: readonly Candidate[], signal: AbortSignal): Promise<Usage> {
    return this.#outcomes.get(keyOf(list))?.usage ?? usageOf(await this.block(list, signal));
  }

  /** Whether the client builds a block with all of these transactions, within the gas limit (ORDER-3). */
  async builds(list: readonly Candidate[], signal: AbortSignal): Promise<boolean> {
    // A client that cannot even build the deposits would seem to refuse every transaction.
    await this.usage([], signal);
    const key = keyOf(list);
    if (!this.#outcomes.has(key) && (await this.#attempt(list, signal)) === undefined) {
      setNewest(this.#outcomes, key, { usage: undefined }, OUTCOMES_MAX);
    }
    return this.#outcomes.get(key)?.usage !== undefined;
  }

  /** Whether the client also accepts that block. A builder may not apply all of a fork's limits to forced transactions. */
  async passes(list: readonly Candidate[], signal: AbortSignal): Promise<boolean> {
    if (!(await this.builds(list, signal))) return false;
    if (await this.#isValid(list, signal)) return true;
    if (list.length > 0 && (await this.#isValid([], signal))) return false;
    throw new RpcResultError("engine_newPayload", "the execution client rejects its own block of deposits");
  }

  async #isValid(list: readonly Candidate[], signal: AbortSignal): Promise<boolean> {
    const known = this.#outcomes.get(keyOf(list))?.isValid;
    if (known !== undefined) return known;
    const isValid = await this.#ports.isValid(await this.block(list, signal), signal);
    const outcome = this.#outcomes.get(keyOf(list));
    if (outcome !== undefined) outcome.isValid = isValid;
    return isValid;
  }

  async #attempt(list: readonly Candidate[], signal: AbortSignal, isRepeat = false): Promise<Payload | undefined> {
    try {
      return await this.#build(list, signal);
    } catch (error) {
      if (!(error instanceof RpcRefusedError) || !Object.values(this.#recipe.methods).includes(error.method))
        throw error;
      if (error.code === INVALID_ATTRIBUTES) return undefined;
      // No client refuses a transaction in this way yet, so it has probably broken down since it built the deposits.
      if (error.code !== UNKNOWN_PAYLOAD) await this.#build([], signal);
      // Any other error may be a fluke: a payload is also unknown if it was evicted, or if another process has just fetched it.
      return isRepeat ? undefined : this.#attempt(list, signal, true);
    }
  }

  async #build(list: readonly Candidate[], signal: AbortSignal): Promise<Payload | undefined> {
    const { engine, guard } = this.#ports;
    const { methods, attributes, moreParams } = this.#recipe;
    const options = { signal, timeoutMs: BUILD_TIMEOUT_MS };
    await guard(signal);
    const params = [...trialParams(this.#recipe, list), ...moreParams];
    const { payloadId } = await callFor(engine, startedSchema, methods.start, params, options);
    if (typeof payloadId !== "string") throw new RpcResultError(methods.start, "no block was started");
    const payload = parsePayload(await engine.call(methods.fetch, [payloadId], options));
    if (payload === undefined) throw new RpcResultError(methods.fetch, "it is not a payload");
    const { transactions, gasLimit } = payload.fields.executionPayload;
    const usage = usageOf(payload);
    const first = attributes.transactions.length;
    const hasAll = list.every(({ bytes }, index) => transactions[first + index] === bytes);
    if (!hasAll || fullnessOf(usage) > gasLimit) return undefined;
    const key = keyOf(list);
    if (this.#outcomes.get(key)?.usage === undefined) setNewest(this.#outcomes, key, { usage }, OUTCOMES_MAX);
    this.#last = { key, payload };
    return payload;
  }
}

function keyOf(list: readonly Candidate[]): Hash {
  return keccakHash(new TextEncoder().encode(list.map(({ hash }) => hash).join("")));
}
