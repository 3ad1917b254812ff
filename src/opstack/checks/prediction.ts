import { toHex } from "../../base/codec/hex.ts";
import type { Sources } from "./derivation.ts";
import type { L2Block } from "./executionClient.ts";
import { extraDataOf, isKnownExtraData } from "./extraData.ts";
import { encodeAttributes, isKnownLayout } from "./l1Attributes.ts";
import { activeUnknownForks, forksThatBegin, type RollupConfig } from "./rollupConfig.ts";
import { upgradesOf } from "./upgrades.ts";
import type { Variables } from "./variables.ts";

/** What a block's variables have to be, as far as that follows from its parent and from L1. */
export type Prediction =
  | {
      readonly kind: "predicted";
      readonly variables: Variables;
      /** Whether this version knows what every byte of them means. */
      readonly isUnderstood: boolean;
    }
  /** `why` completes the sentence "The block needs a reference, because…". */
  | { readonly kind: "open"; readonly why: string; readonly isAtFork: boolean };

/** DERIVE-7. `hadSystemDeposits` tells whether the parent had any, and is ignored unless an unknown fork is active. */
export function predict(
  rollup: RollupConfig,
  timestamp: bigint,
  sources: Sources,
  hadSystemDeposits: boolean,
): Prediction {
  const { parent, events } = sources;
  const open = (why: string, isAtFork = false): Prediction => ({ kind: "open", why, isAtFork });
  // A fork's second block switches to the new layouts, and gives back the extra gas of the first.
  const earlier = parent.variables === undefined ? [] : forksThatBegin(rollup, parent.timestamp);
  const recent = [...forksThatBegin(rollup, timestamp), ...earlier];
  const unlisted = recent.find((fork) => upgradesOf(rollup, fork) === undefined);
  if (unlisted !== undefined) return open(`it is one of the first two blocks of the fork ${unlisted}`, true);
  const [fork] = activeUnknownForks(rollup, timestamp);
  if (fork === undefined) return derive(rollup, timestamp, sources);

  if (parent.variables === undefined) return open(`the chain begins with the unknown fork ${fork}`, true);
  if (hadSystemDeposits && earlier.length === 0) return open(`the unknown fork ${fork} adds deposits of its own`);
  const update = `its L1 origin has a config update whose effect under the fork ${fork} is unknown`;
  if (isUnderstood(rollup, parent)) {
    return events.updates === "unknown" ? open(update) : derive(rollup, timestamp, sources);
  }
  if (recent.length > 0) return open(`it is one of the first two blocks of the fork ${recent.join(", ")}`, true);
  if (events.updates !== "none") return open(update);
  return { kind: "predicted", variables: { ...parent.variables, systemDeposits: [] }, isUnderstood: false };
}

function isUnderstood(rollup: RollupConfig, { timestamp, variables }: L2Block): boolean {
  if (variables === undefined) return false;
  const { attributes, extraData } = variables;
  return isKnownLayout(rollup, timestamp, attributes) && isKnownExtraData(rollup, timestamp, extraData);
}

/** Applies the rules of the forks that this version knows. */
function derive(rollup: RollupConfig, timestamp: bigint, { parent, l1, sequenceNumber, events }: Sources): Prediction {
  const config = { ...parent.config, ...events.changes };
  const extraData = extraDataOf(rollup, timestamp, config);
  if (extraData === undefined) {
    return { kind: "open", why: "op-node does not report the fee constants (chain_op_config)", isAtFork: false };
  }
  const variables = {
    gasLimit: config.gasLimit,
    extraData,
    attributes: toHex(encodeAttributes(rollup, timestamp, l1, sequenceNumber, config)),
    systemDeposits: forksThatBegin(rollup, timestamp).flatMap((fork) => upgradesOf(rollup, fork) ?? []),
  };
  return { kind: "predicted", variables, isUnderstood: true };
}
