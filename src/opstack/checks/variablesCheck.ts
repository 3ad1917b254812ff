import type { Hex } from "../../base/codec/hex.ts";
import type { Payload } from "../payload.ts";
import { invalid, unknown, VALID, type Invalid, type Verdict } from "./blockCheck.ts";
import { isDeposit, type Sources } from "./derivation.ts";
import { attributesIn, type L1Attributes } from "./l1Attributes.ts";
import { NO_EVENTS, type L1Blocks, type L1Events } from "./l1Blocks.ts";
import { newFieldsOf } from "./payloadFields.ts";
import { predict } from "./prediction.ts";
import type { References } from "./references.ts";
import { activeUnknownForks, forksThatBegin, type RollupConfig } from "./rollupConfig.ts";
import { differenceOf, variablesOf, type Variables } from "./variables.ts";

export interface VariablesCheckPorts {
  readonly config: RollupConfig;
  readonly l1Blocks: L1Blocks;
  readonly references: References;
}

/** A block whose L1 origin has been checked. */
interface Candidate {
  readonly payload: Payload;
  readonly sources: Sources;
  readonly variables: Variables;
}

/** DERIVE-7: compares a block's variables with the predicted ones, or else with those of a reference block. */
export class VariablesCheck {
  readonly #ports: VariablesCheckPorts;

  constructor(ports: VariablesCheckPorts) {
    this.#ports = ports;
  }

  /** `attributes` is the call data of the block's first transaction. Throws if L1 does not respond. */
  async check(payload: Payload, attributes: Hex, sources: Sources, signal: AbortSignal): Promise<Verdict> {
    const { config, references } = this.#ports;
    const variables = variablesOf(payload, attributes, sources.events.deposits);
    if ("kind" in variables) return variables;
    const isJovian = config.known.has("jovian") && forksThatBegin(config, payload.timestamp).includes("jovian");
    if (isJovian && !hasOnlyDeposits(payload)) return ONLY_DEPOSITS;
    const verdict = await this.#compare({ payload, sources, variables }, signal);
    const field = newFieldsOf(payload).find((name) => !references.hasField(name));
    if (verdict.kind !== "valid" || field === undefined) return verdict;
    const reason = `neither op-node's blocks nor the confirmed ones have had the payload field ${field}`;
    return { ...unknown(reason, "reference"), ifConfirmed: VALID };
  }

  async #compare(candidate: Candidate, signal: AbortSignal): Promise<Verdict> {
    const { config } = this.#ports;
    const { payload, sources, variables } = candidate;
    const forks = activeUnknownForks(config, payload.timestamp);
    const hadSystemDeposits = forks.length > 0 && (await this.#hadSystemDeposits(sources, signal));
    const prediction = predict(config, payload.timestamp, sources, hadSystemDeposits);
    if (prediction.kind === "open") {
      const verdict = await this.#byReference(candidate, prediction.why, VALID, signal);
      if (verdict.kind === "valid" && prediction.isAtFork) await this.#lookAhead(candidate, signal);
      return verdict;
    }
    const difference = differenceOf(variables, prediction.variables);
    if (difference === undefined) return VALID;
    if (forks.length === 0) return difference.verdict;
    const mayBeNewRule = isForkBetween(config, sources.parent.l1Time, sources.l1.timestamp);
    const isSuspect = !mayBeNewRule && (prediction.isUnderstood || difference.isFirm);
    const why = `${difference.verdict.reason}, unless the unknown fork ${forks.join(", ")} has changed that`;
    return this.#byReference(candidate, why, isSuspect ? difference.verdict : VALID, signal);
  }

  async #hadSystemDeposits({ parent }: Sources, signal: AbortSignal): Promise<boolean> {
    if (parent.deposits <= 1) return false;
    const { deposits } =
      parent.sequenceNumber === 0n ? await this.#ports.l1Blocks.events(parent.origin, signal) : NO_EVENTS;
    return parent.deposits > 1 + deposits.length;
  }

  async #byReference(
    candidate: Candidate,
    why: string,
    ifConfirmed: typeof VALID | Invalid,
    signal: AbortSignal,
  ): Promise<Verdict> {
    const { references } = this.#ports;
    const { payload, sources } = candidate;
    const own = references.on(payload.parent);
    let refusal: Invalid | undefined;
    for (const reference of own) {
      const verdict = await this.#against(candidate, reference, signal);
      if (verdict?.kind === "valid") return verdict;
      refusal ??= verdict;
    }
    if (refusal !== undefined) return { ...refusal, reason: `${refusal.reason}, according to op-node's own block` };
    if (own.length > 0 && sources.sequenceNumber === 0n) references.needNextOrigin(payload.parent);
    const lack = own.length === 0 ? "op-node has built none on its parent" : "op-node's has another L1 origin";
    return { ...unknown(`it needs a reference block, because ${why}, but ${lack}`, "reference"), ifConfirmed };
  }

  /** Undefined if the two blocks cannot be compared. */
  async #against(
    { payload, sources, variables }: Candidate,
    reference: Payload,
    signal: AbortSignal,
  ): Promise<typeof VALID | Invalid | undefined> {
    const attributes = attributesIn(reference.fields.executionPayload.transactions[0] ?? "0x");
    if (attributes === undefined) return undefined;
    const isSameOrigin = attributes.origin.hash === sources.l1.hash;
    const events = isSameOrigin ? sources.events : await this.#eventsOf(attributes, signal);
    if (events === undefined) return undefined;
    // An unknown fork may combine an update with changes of its own, as Karst does with the gas limit.
    if (!isSameOrigin && (events.updates !== "none" || sources.events.updates !== "none")) return undefined;
    const expected = variablesOf(reference, attributes.data, events.deposits);
    if ("kind" in expected) return undefined;
    const difference = differenceOf(variables, expected);
    const { config } = this.#ports;
    if (difference !== undefined) {
      const isFirm = difference.isFirm && !isForkBetween(config, attributes.timestamp, sources.l1.timestamp);
      return isSameOrigin || isFirm ? difference.verdict : undefined;
    }
    const upgrades = expected.systemDeposits.length > 0 && forksThatBegin(config, payload.timestamp).length > 0;
    return upgrades && hasOnlyDeposits(reference) && !hasOnlyDeposits(payload) ? ONLY_DEPOSITS : VALID;
  }

  /** Undefined if L1 does not have the origin. */
  async #eventsOf({ origin, sequenceNumber }: L1Attributes, signal: AbortSignal): Promise<L1Events | undefined> {
    if (sequenceNumber !== 0n) return NO_EVENTS;
    const { l1Blocks } = this.#ports;
    const block = await l1Blocks.origin(origin, true, signal);
    return "kind" in block ? undefined : l1Blocks.events(block, signal);
  }

  /** DERIVE-8: a checker that never submits may already have the next L1 origin, and has no block with which to say so. */
  async #lookAhead({ payload, sources }: Candidate, signal: AbortSignal): Promise<void> {
    if (sources.sequenceNumber === 0n) return;
    const { l1Blocks, references } = this.#ports;
    const next = await l1Blocks.after(sources.l1, signal);
    if (next === undefined || next.timestamp > payload.timestamp) return;
    if ((await l1Blocks.events(next, signal)).updates !== "none") references.needNextOrigin(payload.parent);
  }
}

const ONLY_DEPOSITS = invalid("DERIVE-4", "a block with a fork's upgrade transactions may contain only deposits");

/** Takes the times of two L1 origins. Some rules of a fork apply only once the L1 origin has reached the fork's time. */
function isForkBetween(config: RollupConfig, one: bigint, other: bigint): boolean {
  return activeUnknownForks(config, one).length !== activeUnknownForks(config, other).length;
}

function hasOnlyDeposits({ fields }: Payload): boolean {
  return fields.executionPayload.transactions.every(isDeposit);
}
