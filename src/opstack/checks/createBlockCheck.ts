import { isRpcError, type Rpc } from "../../base/http/rpcClient.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Payload } from "../payload.ts";
import { invalid, unknown, type BlockCheck, type Verdict } from "./blockCheck.ts";
import { checkForm, compare, isDeposit } from "./derivation.ts";
import { ExecutionClient, type L2Block } from "./executionClient.ts";
import { attributesIn, type L1Attributes } from "./l1Attributes.ts";
import { L1Blocks, NO_EVENTS, type L1Block } from "./l1Blocks.ts";
import { parseRollupConfig, sequencerDrift, unknownForks, wasActive, type RollupConfig } from "./rollupConfig.ts";

/** How far a block may be ahead of this machine's clock. */
const AHEAD_MAX_MS = 1_000;

export interface BlockCheckOptions {
  /** The authenticated port of the sidecar's own execution client. */
  readonly engine: Rpc;
  /** An L1 node that the operator trusts. */
  readonly l1: Rpc;
  /** op-node's response to `optimism_rollupConfig`. */
  readonly rollup: unknown;
  /** The sequencers' `--sequencer.l1-confs`: the number of confirmations that an L1 origin needs. */
  readonly confirmations: number;
  readonly clock: Clock;
  /**
   * Only for emergencies: if present, blocks that derivation would not produce are reported here, and accepted if they can be
   * executed.
   */
  readonly overlook?: ((payload: Payload, verdict: Verdict & { readonly kind: "invalid" }) => void) | undefined;
}

/**
 * Checks blocks by the rules DERIVE-1 to DERIVE-6, starting with the cheap ones, and executes them. The verdict is `unknown` if
 * the signal aborts. Throws `RollupConfigError`.
 */
export function createBlockCheck(options: BlockCheckOptions): BlockCheck {
  const { engine, l1, rollup, confirmations, clock, overlook } = options;
  const config = parseRollupConfig(rollup);
  const client = new ExecutionClient(engine, config);
  const l1Blocks = new L1Blocks({ l1, config, confirmations, clock });

  async function judge(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    const early = checkForks(config, payload.timestamp) ?? checkForm(payload) ?? checkDue(payload, clock);
    if (early !== undefined) return early;
    const attributes = attributesIn(payload.fields.executionPayload.transactions[0] ?? "0x");
    if (attributes === undefined) return invalid("DERIVE-1", "the first transaction does not contain L1 attributes");
    const parent = await client.block(payload.parent, signal);
    if (parent === undefined) return unknown(`the execution client does not have the parent ${payload.parent}`);
    const wrong = checkParent(config, payload, attributes, parent);
    if (wrong !== undefined) return wrong;
    // Execution and the L1 checks are both slow, so run them concurrently.
    const execution = client.execute(payload, signal);
    execution.catch(() => undefined);
    return (await checkOrigin(payload, attributes, parent, signal)) ?? execution;
  }

  async function checkOrigin(
    payload: Payload,
    { origin, sequenceNumber }: L1Attributes,
    parent: L2Block,
    signal: AbortSignal,
  ): Promise<Verdict | undefined> {
    const isNew = sequenceNumber === 0n;
    const l1Block = await l1Blocks.origin(origin, isNew, signal);
    if ("kind" in l1Block) return l1Block;
    if (isNew && l1Block.parent !== parent.origin.hash) {
      return invalid("DERIVE-2", `L1 block ${String(l1Block.number)} is not a child of the parent's L1 origin`);
    }
    const late = await checkDrift(payload, isNew, l1Block, signal);
    if (late !== undefined) return late;
    const events = isNew ? await l1Blocks.events(l1Block, signal) : NO_EVENTS;
    return compare(config, payload, { parent, l1: l1Block, sequenceNumber, events });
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
    if (next === undefined) return unknown(`L1 has no block after ${String(l1Block.number)} yet`);
    return next > timestamp ? undefined : invalid("DERIVE-5", "the block must use the next L1 block as its L1 origin");
  }

  return {
    check: async (payload, signal) => {
      try {
        const verdict = await judge(payload, signal);
        if (overlook === undefined || verdict.kind !== "invalid" || verdict.rule === "execution") return verdict;
        overlook(payload, verdict);
        return await client.execute(payload, signal);
      } catch (error) {
        if (signal.aborted) return unknown("the check was aborted before the nodes responded");
        if (isRpcError(error)) return unknown(error.message);
        throw error;
      }
    },
  };
}

function checkForks(config: RollupConfig, timestamp: bigint): Verdict | undefined {
  const strange = unknownForks(config).find((fork) => timestamp >= (config.forks.get(fork) ?? 0n));
  if (strange !== undefined) return unknown(`this version does not support the active fork ${strange}`);
  return wasActive(config, "ecotone", timestamp)
    ? undefined
    : unknown("blocks before the Ecotone fork cannot be checked");
}

function checkDue({ timestamp }: Payload, clock: Clock): Verdict | undefined {
  const aheadMs = Number(timestamp) * 1_000 - clock.wallMs();
  return aheadMs > AHEAD_MAX_MS
    ? unknown(`the block is ${String(aheadMs)} ms ahead of this machine's clock`)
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
