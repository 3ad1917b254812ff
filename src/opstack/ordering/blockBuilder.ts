import * as z from "zod";

import { fromHex } from "../../base/codec/hex.ts";
import { quantity64 } from "../../base/codec/schemas.ts";
import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { callFor, type RpcClient } from "../../base/http/rpcClient.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { aborted, withTimeout } from "../../base/runtime/timeLimit.ts";
import { hash, hex, type Payload } from "../payload.ts";
import { CallError, SERVER_ERROR } from "../rpcServer.ts";
import { AccountReader, authoritiesOf } from "./accounts.ts";
import { createValidator } from "./engineCalls.ts";
import type { NamespaceReader } from "./namespaceReader.ts";
import type { NamespaceWindow } from "./namespaceWindow.ts";
import { isOverdue, WAIT_MS, type Candidate } from "./order.ts";
import { candidatesIn, choiceFrom } from "./pending.ts";
import { longestPrefix } from "./search.ts";
import { select, type Choice, type Selection } from "./selection.ts";
import { termsOf } from "./terms.ts";
import { NO_BLOCK, startedSchema, Trials, UNKNOWN_PAYLOAD, type TrialPorts } from "./trials.ts";

export interface BlockBuilderPorts {
  /** The execution client's authenticated port. */
  readonly engine: RpcClient;
  readonly reader: Pick<NamespaceReader, "windowFor">;
  readonly clock: Clock;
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
const stateSchema = z.looseObject({ headBlockHash: hash, safeBlockHash: z.unknown().optional() });

/** A block that op-node wants to sequence. */
interface Job {
  readonly call: EngineCall;
  readonly parent: Hash;
  readonly attributes: z.output<typeof attributesSchema>;
  /** The cached block. op-node fetches a block again if it is not confirmed immediately, and must get the same one. */
  built: Promise<Payload> | undefined;
  isDelivered: boolean;
}

/** op-node's attempts to get a block on one parent. */
interface Attempts {
  readonly parent: Hash;
  /** How many blocks in a row, up to the parent, had only deposits because they were overdue. */
  readonly givenUp: number;
  count: number;
  /** The last block of deposits that was offered instead of the full one. */
  fallback: Hash | undefined;
}

/** ORDER-7: after this many, deposits are offered first. One may be an accident, at the end of an outage. */
const GIVEN_UP_MAX = 2;
/** Maximum number of cached build jobs, the same as in op-geth. */
export const JOBS_MAX = 10;

/** Makes the execution client build blocks from the transactions in the namespace instead of its own pool. */
export class BlockBuilder {
  readonly #ports: BlockBuilderPorts;
  readonly #accounts: AccountReader;
  readonly #isValid: TrialPorts["isValid"];
  /** By payload id. */
  readonly #jobs = new Map<string, Job>();
  /** The client's ids of blocks that are passed through: those from derivation, and a checker's trials. */
  readonly #passing = new Map<string, string>();
  #head: Hash | undefined;
  /** What the execution client refused in the last block. */
  #suspects: ReadonlySet<Hash> = new Set();
  #attempts: Attempts | undefined;

  constructor(ports: BlockBuilderPorts) {
    this.#ports = ports;
    this.#accounts = new AccountReader(ports.engine);
    this.#isValid = createValidator(ports.engine);
  }

  /**
   * `engine_forkchoiceUpdated`: starts a block with only its deposits. The other transactions are added when op-node fetches
   * it.
   */
  async begin(call: EngineCall, signal: AbortSignal): Promise<unknown> {
    const { engine } = this.#ports;
    const [given, wanted, ...more] = call.params;
    const { data: state } = stateSchema.safeParse(given);
    const { data: attributes } = attributesSchema.safeParse(wanted);
    const isTrial = state?.safeBlockHash === NO_BLOCK && attributes?.noTxPool === true;
    if (!isTrial) this.#head = state?.headBlockHash ?? this.#head;
    if (state === undefined || attributes === undefined) return engine.call(call.method, call.params, { signal });
    const parent = state.headBlockHash;
    const known = isTrial ? this.#attributesAfter(parent) : {};
    const params = [given, { ...known, ...fieldsIn(wanted), noTxPool: true }, ...more];
    const started = await callFor(engine, startedSchema, call.method, params, { signal });
    const { payloadId: id } = started;
    if (typeof id !== "string") return started;
    if (attributes.noTxPool) {
      // The block of deposits has the same id whoever asks for it, but only op-node's job may get more transactions.
      const alias = this.#jobs.has(id) ? keccakHash(fromHex(id)).slice(0, id.length) : id;
      setNewest(this.#passing, alias, id, JOBS_MAX);
      return { ...started, payloadId: alias };
    }
    if (this.#jobs.get(id)?.isDelivered !== false) {
      setNewest(this.#jobs, id, { call, parent, attributes, built: undefined, isDelivered: false }, JOBS_MAX);
    }
    return started;
  }

  /** `engine_getPayload` */
  async fetch(call: EngineCall, signal: AbortSignal): Promise<unknown> {
    const { engine, reader, logger } = this.#ports;
    const id = String(call.params[0]);
    const job = this.#jobs.get(id);
    if (job === undefined) {
      const own = this.#passing.get(id);
      // After a restart, the block is unknown. This error makes op-node start again.
      if (own === undefined) throw unknownPayload();
      return engine.call(call.method, [own, ...call.params.slice(1)], { signal });
    }
    const trials = this.#trialsFor(job, call.method);
    const attempts = this.#attemptsOn(job.parent);
    // A full block that fails takes longer than a block time, so trying each one first would leave the chain ever further behind.
    const isFallbackNext = ++attempts.count % 2 === (attempts.givenUp < GIVEN_UP_MAX ? 0 : 1);
    const window = await reader.windowFor(job.attributes, signal);
    if (isOverdue(job.attributes, window.readToMs) && isFallbackNext) {
      logger.error("the block is a minute overdue; offering one with only its deposits", { parent: job.parent });
      const fallback = await trials.block([], signal);
      attempts.fallback = fallback.hash;
      return fallback.envelope;
    }
    // The work outlives this call, so that a slow block is ready when op-node asks again.
    job.built ??= this.#buildInTime(trials, window).catch((error: unknown) => {
      job.built = undefined;
      throw error;
    });
    const payload = await Promise.race([job.built, aborted(signal)]);
    if (payload === undefined) throw signal.reason;
    job.isDelivered = true;
    return payload.envelope;
  }

  #attemptsOn(parent: Hash): Attempts {
    const last = this.#attempts;
    if (last?.parent === parent) return last;
    const givenUp = last?.fallback === parent ? last.givenUp + 1 : 0;
    this.#attempts = { parent, givenUp, count: 0, fallback: undefined };
    return this.#attempts;
  }

  /** op-node's own attributes, which may have fields of a fork that a checker does not know. */
  #attributesAfter(parent: Hash): object {
    return fieldsIn([...this.#jobs.values()].findLast((job) => job.parent === parent)?.call.params[1]);
  }

  #trialsFor({ call, parent, attributes: { transactions } }: Job, fetch: string): Trials {
    const [, wanted, ...moreParams] = call.params;
    const guard = (): void => {
      // op-node has moved on, perhaps to another branch, and a trial would take the client back.
      if (this.#head !== parent) throw unknownPayload();
    };
    return new Trials(
      { engine: this.#ports.engine, guard, isValid: this.#isValid },
      { parent, attributes: { ...fieldsIn(wanted), transactions }, methods: { start: call.method, fetch }, moreParams },
    );
  }

  #buildInTime(trials: Trials, window: NamespaceWindow): Promise<Payload> {
    const error = (): Error => new CallError(SERVER_ERROR, "the block could not be built within a minute");
    const limit = { clock: this.#ports.clock, ms: Number(WAIT_MS), error };
    return withTimeout(limit, (signal) => this.#build(trials, window, signal));
  }

  async #build(trials: Trials, window: NamespaceWindow, signal: AbortSignal): Promise<Payload> {
    const terms = termsOf(await trials.block([], signal));
    const choice = await choiceFrom({ window, reader: this.#accounts }, candidatesIn(window, terms), terms, signal);
    let selection = await this.#select(choice, trials, "builds", signal);
    // Executing every trial a second time is slow, and makes no difference if the result is valid.
    if (selection.taken.length > 0 && !(await trials.passes(selection.taken, signal))) {
      selection = await this.#select(choice, trials, "passes", signal);
    }
    const { taken, refused, isFlooded } = selection;
    const { logger } = this.#ports;
    this.#suspects = new Set(refused.map((candidate) => candidate.hash));
    const details = { parent: terms.parent, refused: [...this.#suspects].join(",") };
    if (isFlooded) logger.warn("the execution client refused many transactions, so ordinary calls go first", details);
    else if (refused.length > 0) logger.debug("the execution client refused transactions", details);
    return trials.block(taken, signal);
  }

  #select(choice: Choice, trials: Trials, test: "builds" | "passes", signal: AbortSignal): Promise<Selection> {
    const usage = (list: readonly Candidate[]) => trials.usage(list, signal);
    const probe = {
      passes: (list: readonly Candidate[]) => trials[test](list, signal),
      gasLeft: async (list: readonly Candidate[]) => choice.terms.gasLimit - (await usage(list)).gasUsed,
      isSuspect: (candidate: Candidate) => this.#suspects.has(candidate.hash),
    };
    return select(choice, {
      usage,
      accepted: (taken, wanted) => longestPrefix(probe, taken, wanted),
      authorities: (taken) => authoritiesOf(this.#ports.engine, taken, signal),
    });
  }
}

function unknownPayload(): CallError {
  return new CallError(UNKNOWN_PAYLOAD, "Unknown payload");
}

function fieldsIn(wanted: unknown): object {
  return typeof wanted === "object" && wanted !== null ? wanted : {};
}
