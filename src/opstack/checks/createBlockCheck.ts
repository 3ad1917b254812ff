import { isRpcError, type Rpc } from "../../base/http/rpcClient.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Payload } from "../payload.ts";
import {
  invalid,
  unknown,
  VALID,
  type BlockCheck,
  type Cause,
  type Invalid,
  type Unknown,
  type Verdict,
} from "./blockCheck.ts";
import { checkForm, compareOrigin, isDeposit } from "./derivation.ts";
import { ExecutionClient, type L2Block } from "./executionClient.ts";
import { attributesIn, type L1Attributes, type ReadAttributes } from "./l1Attributes.ts";
import { L1Blocks, NO_EVENTS, type L1Block } from "./l1Blocks.ts";
import type { References } from "./references.ts";
import { activeUnknownForks, forksThatBegin, sequencerDrift, wasActive, type RollupConfig } from "./rollupConfig.ts";
import type { Schedule } from "./schedule.ts";
import { VariablesCheck } from "./variablesCheck.ts";

/** How far a block may be ahead of this machine's clock. */
const AHEAD_MAX_MS = 1_000;
/** Even in an emergency, a block has to be due and has to be executed. */
const NEVER_OVERLOOKED: ReadonlySet<Cause | undefined> = new Set(["clock", "execution"]);

export interface BlockCheckOptions {
  /** The authenticated port of the sidecar's own execution client. */
  readonly engine: Rpc;
  /** An L1 node that the operator trusts. */
  readonly l1: Rpc;
  readonly schedule: Pick<Schedule, "config" | "interop">;
  readonly references: References;
  /** The sequencers' `--sequencer.l1-confs`: the number of confirmations that an L1 origin needs. */
  readonly confirmations: number;
  readonly clock: Clock;
  /**
   * Only for emergencies: if present, blocks that derivation would not produce, or that cannot be judged, are reported here, and
   * accepted if they can be executed.
   */
  readonly overlook?: ((payload: Payload, verdict: Invalid | Unknown) => void) | undefined;
}

/** Checks blocks by the DERIVE rules, starting with the cheap ones, and executes them. The verdict is `unknown` if the signal aborts. */
export function createBlockCheck(options: BlockCheckOptions): BlockCheck {
  const { engine, l1, schedule, references, confirmations, clock, overlook } = options;
  const { config, interop } = schedule;
  const client = new ExecutionClient(engine, config);
  const l1Blocks = new L1Blocks({ l1, config, confirmations, clock });
  const variablesCheck = new VariablesCheck({ config, l1Blocks, references });

  async function judge(payload: Payload, execute: () => Promise<Verdict>, signal: AbortSignal): Promise<Verdict> {
    const early = checkDue(payload, clock) ?? checkEcotone(config, payload) ?? checkForm(config, payload);
    if (early !== undefined) return early;
    const parent = await client.block(payload.parent, signal);
    if (parent === "missing") {
      return unknown(`the execution client does not have the parent ${payload.parent}`, "execution");
    }
    const attributes = attributesIn(payload.fields.executionPayload.transactions[0] ?? "0x");
    if (attributes === undefined || parent === "unreadable") return unreadable(config, payload, parent);
    const wrong = checkParent(config, payload, attributes, parent);
    if (wrong !== undefined) return wrong;
    // Execution and the L1 checks are both slow, so run them concurrently.
    void execute();
    return orUnknown(checkOrigin(payload, attributes, parent, signal), "l1", signal);
  }

  async function checkOrigin(
    payload: Payload,
    attributes: ReadAttributes,
    parent: L2Block,
    signal: AbortSignal,
  ): Promise<Verdict> {
    const { origin, sequenceNumber, data } = attributes;
    const isNew = sequenceNumber === 0n;
    const l1Block = await l1Blocks.origin(origin, isNew, signal);
    if ("kind" in l1Block) return l1Block;
    if (isNew && l1Block.parent !== parent.origin.hash) {
      return invalid("DERIVE-2", `L1 block ${String(l1Block.number)} is not a child of the parent's L1 origin`);
    }
    const wrong = (await checkDrift(payload, isNew, l1Block, signal)) ?? compareOrigin(payload, attributes, l1Block);
    if (wrong !== undefined) return wrong;
    const events = isNew ? await l1Blocks.events(l1Block, signal) : NO_EVENTS;
    return variablesCheck.check(payload, data, { parent, l1: l1Block, sequenceNumber, events }, signal);
  }

  /** DERIVE-5: a late block may keep its parent's L1 origin only if the next L1 block is newer than the block itself. */
  async function checkDrift(
    { timestamp, fields }: Payload,
    isNew: boolean,
    l1Block: L1Block,
    signal: AbortSignal,
  ): Promise<Verdict | undefined> {
    if (timestamp < l1Block.timestamp) return invalid("DERIVE-5", "the block is older than its L1 origin");
    const maximum = sequencerDrift(config, l1Block.timestamp);
    if (timestamp <= l1Block.timestamp + maximum) return undefined;
    if (!fields.executionPayload.transactions.every(isDeposit)) {
      return invalid(
        "DERIVE-5",
        `a block more than ${String(maximum)} s after its L1 origin may contain only deposits`,
      );
    }
    if (isNew) return undefined;
    const next = await l1Blocks.timestampAt(l1Block.number + 1n, signal);
    if (next === undefined) return unknown(`L1 has no block after ${String(l1Block.number)} yet`, "l1");
    return next > timestamp ? undefined : invalid("DERIVE-5", "the block must use the next L1 block as its L1 origin");
  }

  /** DERIVE-9: nobody signs such a block, unless in an emergency. */
  function withInterop({ timestamp }: Payload, verdict: Verdict): Verdict {
    if (interop === undefined || timestamp < interop.time || verdict.kind === "invalid") return verdict;
    const ifConfirmed = verdict.kind === "valid" ? verdict : verdict.ifConfirmed;
    return ifConfirmed === undefined ? verdict : { ...unknown(interop.reason, "interop"), ifConfirmed };
  }

  return {
    check: async (payload, signal) => {
      let execution: Promise<Verdict> | undefined;
      const execute = (): Promise<Verdict> => {
        execution ??= orUnknown(client.execute(payload, signal), "execution", signal);
        execution.catch(() => undefined);
        return execution;
      };
      const verdict = withInterop(payload, await orUnknown(judge(payload, execute, signal), "execution", signal));
      if (verdict.kind === "valid") return execute();
      if (overlook !== undefined && (verdict.kind === "invalid" || !NEVER_OVERLOOKED.has(verdict.cause))) {
        overlook(payload, verdict);
        return execute();
      }
      if (verdict.kind === "invalid" || verdict.ifConfirmed === undefined) return verdict;
      const executed = await execute();
      return executed.kind === "valid" ? verdict : executed;
    },
  };
}

/** Turns a node's failure into a verdict. */
async function orUnknown(work: Promise<Verdict>, cause: Cause, signal: AbortSignal): Promise<Verdict> {
  try {
    return await work;
  } catch (error) {
    if (signal.aborted)
      return unknown(`${cause === "l1" ? "L1" : "the execution client"} did not respond in time`, cause);
    if (isRpcError(error)) return unknown(error.message, cause);
    throw error;
  }
}

function checkEcotone(config: RollupConfig, { timestamp }: Payload): Verdict | undefined {
  return wasActive(config, "ecotone", timestamp)
    ? undefined
    : unknown("blocks before the Ecotone fork cannot be checked", "format");
}

/** The verdict if the block or its parent has no L1 attributes that this version can read. Only a fork can excuse that. */
function unreadable(config: RollupConfig, { timestamp }: Payload, parent: L2Block | "unreadable"): Verdict {
  const fork = activeUnknownForks(config, timestamp).at(-1);
  const isAtFork = [timestamp, timestamp - config.blockTime].some((time) => forksThatBegin(config, time).length > 0);
  if (parent !== "unreadable" && (fork === undefined || !isAtFork)) {
    return invalid("DERIVE-1", "the first transaction does not contain L1 attributes");
  }
  if (fork === undefined) return unknown("the parent's L1 attributes cannot be read", "format");
  const reason = `this version cannot read the L1 attributes since the fork ${fork}: update Crema`;
  return { ...unknown(reason, "format"), ifConfirmed: VALID };
}

function checkDue({ timestamp }: Payload, clock: Clock): Verdict | undefined {
  const aheadMs = Number(timestamp) * 1_000 - clock.wallMs();
  return aheadMs > AHEAD_MAX_MS
    ? unknown(`the block is ${String(aheadMs)} ms ahead of this machine's clock`, "clock")
    : undefined;
}

function checkParent(
  { blockTime }: RollupConfig,
  { timestamp }: Payload,
  { origin, sequenceNumber }: L1Attributes,
  parent: L2Block,
): Verdict | undefined {
  if (timestamp !== parent.timestamp + blockTime) {
    return invalid(
      "DERIVE-5",
      `the timestamp is ${String(timestamp)} instead of ${String(parent.timestamp + blockTime)}`,
    );
  }
  const isSame = origin.hash === parent.origin.hash && origin.number === parent.origin.number;
  const isNext = origin.number === parent.origin.number + 1n;
  if (isSame ? sequenceNumber === parent.sequenceNumber + 1n : isNext && sequenceNumber === 0n) return undefined;
  const found = `L1 origin ${String(origin.number)}, sequence number ${String(sequenceNumber)}`;
  const before = `${String(parent.origin.number)} and ${String(parent.sequenceNumber)}`;
  return invalid("DERIVE-2", `${found} cannot follow ${before}`);
}
