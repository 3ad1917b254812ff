import { isRpcError } from "../../base/http/rpcClient.ts";
import type { BlockCheck } from "../checks/blockCheck.ts";
import { isDeposit } from "../checks/derivation.ts";
import { forksThatBegin, parseRollupConfig, sequencerDrift, type RollupConfig } from "../checks/rollupConfig.ts";
import { checkOrder } from "./order.ts";
import { pendingFor, type PendingPorts } from "./pending.ts";
import { termsOf, type Terms } from "./terms.ts";

export interface OrderCheckPorts extends PendingPorts {
  /** op-node's response to `optimism_rollupConfig`. */
  readonly rollup: unknown;
}

/**
 * Checks that a block follows the order of the namespace (ORDER-2 to ORDER-4). The execution client must have the block's parent.
 * The block's `gasUsed` is trusted here, because executing the block verifies it. Rejects with the signal's reason if it aborts.
 */
export function createOrderCheck({ rollup, ...ports }: OrderCheckPorts): BlockCheck {
  const config = parseRollupConfig(rollup);
  return {
    check: async (payload, signal) => {
      const terms = termsOf(payload);
      if (terms === undefined)
        return { kind: "unknown", reason: "the block's L1 attributes are missing or in an unknown format" };
      const transactions = payload.fields.executionPayload.transactions.filter((each) => !isDeposit(each));
      try {
        const pending = await pendingFor(ports, payload.parent, terms, signal);
        return checkOrder({ ...pending, terms, transactions, mayBeEmpty: mayBeEmpty(config, terms) });
      } catch (error) {
        if (isRpcError(error)) return { kind: "unknown", reason: error.message };
        throw error;
      }
    },
  };
}

/** op-node requires a deposit-only block once the sequencer drift is exceeded (DERIVE-5), and when some forks activate. */
function mayBeEmpty(config: RollupConfig, { timestamp, l1 }: Terms): boolean {
  return (
    timestamp > l1.timestamp + sequencerDrift(config, l1.timestamp) || forksThatBegin(config, timestamp).length > 0
  );
}
