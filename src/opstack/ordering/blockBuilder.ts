import * as z from "zod";

import { quantity64 } from "../../base/codec/schemas.ts";
import { toHash, type Hash } from "../../base/crypto/hash.ts";
import { callFor, RpcRefusedError } from "../../base/http/rpcClient.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { isDeposit } from "../checks/derivation.ts";
import { hash, hex, parsePayload, type Payload } from "../payload.ts";
import { CallError } from "../rpcServer.ts";
import { fill, inOrder, type Candidate } from "./order.ts";
import { pendingFor, type Pending, type PendingPorts } from "./pending.ts";
import { termsOf, type Terms } from "./terms.ts";

export interface BlockBuilderPorts extends PendingPorts {
  readonly logger: Logger;
}

/** A method of the Engine API with its version, and its parameters. */
export interface EngineCall {
  readonly method: string;
  readonly params: readonly unknown[];
}

const attributesSchema = z.looseObject({
  timestamp: quantity64,
  transactions: z.array(hex).default([]),
  noTxPool: z.boolean().default(false),
});
const stateSchema = z.looseObject({ headBlockHash: hash });
const startedSchema = z.looseObject({ payloadId: z.string().nullable() });

interface Job {
  readonly call: EngineCall;
  readonly attributes: z.output<typeof attributesSchema>;
  /** The cached block. op-node fetches a block again if it is not confirmed immediately, and must get the same one. */
  built: Promise<unknown> | undefined;
}

/** Maximum number of cached build jobs, the same as in op-geth. */
export const JOBS_MAX = 10;
const UNKNOWN_PAYLOAD = -38_001;
const INVALID_ATTRIBUTES = -38_003;
/** Maximum number of transactions per block that op-geth may reject even though they follow the ordering rules. */
const REFUSALS_MAX = 16;

const refusalSchema = z.object({ err: z.string() });
/** op-geth's message about a transaction that it cannot execute. */
const REFUSED = /failed to force-include tx: (0x[0-9a-f]{64}) .*?err: (.*)/s;
const NO_GAS_LEFT = "gas limit reached";

/** Makes op-geth build blocks from the transactions in the namespace instead of its own pool. */
export class BlockBuilder {
  readonly #ports: BlockBuilderPorts;
  /** By payload id. Undefined for a block that comes from derivation. */
  readonly #jobs = new Map<string, Job | undefined>();
  #state: z.output<typeof stateSchema> | undefined;

  constructor(ports: BlockBuilderPorts) {
    this.#ports = ports;
  }

  /**
   * `engine_forkchoiceUpdated`: starts a block with only its deposits. The other transactions are added when op-node fetches
   * it.
   */
  async begin(call: EngineCall, signal: AbortSignal): Promise<unknown> {
    const { engine } = this.#ports;
    const [state, wanted] = call.params;
    this.#state = stateSchema.safeParse(state).data ?? this.#state;
    const { data: attributes } = attributesSchema.safeParse(wanted);
    if (attributes === undefined) return engine.call(call.method, call.params, { signal });
    const isSequenced = !attributes.noTxPool;
    const params = isSequenced ? [state, { ...attributesIn(wanted), noTxPool: true }] : call.params;
    const started = await callFor(engine, startedSchema, call.method, params, { signal });
    if (started.payloadId !== null) {
      this.#remember(started.payloadId, isSequenced ? { call, attributes, built: undefined } : undefined);
    }
    return started;
  }

  /** `engine_getPayload` */
  async fetch(call: EngineCall, signal: AbortSignal): Promise<unknown> {
    const id = String(call.params[0]);
    // After a restart, the block is unknown. This error makes op-node start again.
    if (!this.#jobs.has(id)) throw new CallError(UNKNOWN_PAYLOAD, "Unknown payload");
    const job = this.#jobs.get(id);
    const { engine } = this.#ports;
    if (job === undefined) return engine.call(call.method, call.params, { signal });
    job.built ??= this.#build(job, call, signal);
    try {
      return await job.built;
    } catch (error) {
      job.built = undefined;
      throw error;
    }
  }

  #remember(id: string, job: Job | undefined): void {
    if (this.#jobs.has(id)) return;
    this.#jobs.set(id, job);
    keepNewest(this.#jobs, JOBS_MAX);
  }

  async #build(job: Job, call: EngineCall, signal: AbortSignal): Promise<unknown> {
    const { engine, logger } = this.#ports;
    const deposits = await engine.call(call.method, call.params, { signal });
    const payload = parsePayload(deposits);
    const terms = payload && termsOf(payload);
    if (payload === undefined || terms === undefined) {
      logger.error("the committee cannot order this block: its L1 attributes are missing or in an unknown format");
      return deposits;
    }
    const pending = await pendingFor(this.#ports, payload.parent, terms, signal);
    const id = await this.#start(job, payload, { ...pending, terms }, signal);
    return id === undefined ? deposits : engine.call(call.method, [id], { signal });
  }

  /** Makes op-geth build a block with as many transactions as possible. Undefined if there are none. */
  async #start(job: Job, { parent }: Payload, choice: Choice, signal: AbortSignal): Promise<string | undefined> {
    const { engine, logger } = this.#ports;
    const refused = new Set<Hash>();
    const begun = job.attributes.transactions.filter(isDeposit);
    let chosen = choose(choice, refused);
    // Stop if op-node has moved on to a newer block, or this would rewind op-geth's head.
    while (chosen.length > 0 && this.#state?.headBlockHash === parent) {
      const transactions = [...begun, ...chosen.map(({ bytes }) => bytes)];
      const attributes = { ...attributesIn(job.call.params[1]), noTxPool: true, transactions };
      try {
        const { payloadId } = await callFor(engine, startedSchema, job.call.method, [this.#state, attributes], {
          signal,
        });
        return payloadId ?? undefined;
      } catch (error) {
        const refusal = refusalIn(error);
        const place = chosen.findIndex((candidate) => candidate.hash === refusal?.transaction);
        if (refusal === undefined || place === -1) throw error;
        if (refusal.reason.startsWith(NO_GAS_LEFT) || refused.size >= REFUSALS_MAX) {
          chosen = chosen.slice(0, place);
          continue;
        }
        logger.error("op-geth rejected a transaction that follows the ordering rules; is there a new fork?", {
          ...refusal,
        });
        refused.add(refusal.transaction);
        chosen = choose(choice, refused);
      }
    }
    return undefined;
  }
}

interface Choice extends Pending {
  readonly terms: Terms;
}

function choose({ candidates, accounts, terms }: Choice, refused: ReadonlySet<Hash>): readonly Candidate[] {
  const left = candidates.filter((candidate) => !refused.has(candidate.hash));
  return fill(inOrder(left, accounts, terms), terms);
}

function attributesIn(wanted: unknown): object {
  return typeof wanted === "object" && wanted !== null ? wanted : {};
}

function refusalIn(error: unknown): { readonly transaction: Hash; readonly reason: string } | undefined {
  if (!(error instanceof RpcRefusedError) || error.code !== INVALID_ATTRIBUTES) return undefined;
  const [, transaction, reason = ""] = REFUSED.exec(refusalSchema.safeParse(error.data).data?.err ?? "") ?? [];
  return transaction === undefined ? undefined : { transaction: toHash(transaction), reason };
}
