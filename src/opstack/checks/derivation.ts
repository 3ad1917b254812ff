import { fromHex, type Hex } from "../../base/codec/hex.ts";
import { ZERO_HASH } from "../../base/crypto/hash.ts";
import type { Payload } from "../payload.ts";
import { invalid, type Invalid } from "./blockCheck.ts";
import { attributesDeposit, DEPOSIT_TYPE, POST_EXECUTION_TYPE } from "./deposits.ts";
import type { L2Block } from "./executionClient.ts";
import type { ReadAttributes } from "./l1Attributes.ts";
import type { L1Block, L1Events } from "./l1Blocks.ts";
import { ambiguousField, newFieldsOf } from "./payloadFields.ts";
import { activeUnknownForks, type RollupConfig } from "./rollupConfig.ts";

/** Everything that a block is derived from, except the user transactions. */
export interface Sources {
  readonly parent: L2Block;
  /** The L1 origin. */
  readonly l1: L1Block;
  readonly sequenceNumber: bigint;
  /** The events of a new L1 origin. */
  readonly events: L1Events;
}

export const SEQUENCER_FEE_VAULT = "0x4200000000000000000000000000000000000011";

/** Checks that need no other data. */
export function checkForm(rollup: RollupConfig, payload: Payload): Invalid | undefined {
  const { transactions, feeRecipient, withdrawals } = payload.fields.executionPayload;
  const areRulesKnown = activeUnknownForks(rollup, payload.timestamp).length === 0;
  const strange = areRulesKnown ? newFieldsOf(payload)[0] : ambiguousField(payload);
  if (strange !== undefined) return invalid("DERIVE-6", `unknown payload field ${strange.slice(0, 40)}`);
  if (areRulesKnown && transactions.some((transaction) => transaction.startsWith(POST_EXECUTION_TYPE))) {
    return invalid("DERIVE-4", "a post-execution transaction is not allowed before Lagoon");
  }
  if (feeRecipient !== SEQUENCER_FEE_VAULT)
    return invalid("DERIVE-6", `unexpected fee recipient ${feeRecipient.slice(0, 42)}`);
  if (!Array.isArray(withdrawals) || withdrawals.length > 0)
    return invalid("DERIVE-6", "withdrawals must be an empty list");
  const firstOfUsers = transactions.findIndex((transaction) => !isDeposit(transaction));
  const isMixed = firstOfUsers !== -1 && transactions.slice(firstOfUsers).some(isDeposit);
  return isMixed ? invalid("DERIVE-4", "a deposit follows a non-deposit transaction") : undefined;
}

export function isDeposit(transaction: Hex): boolean {
  return transaction.startsWith(DEPOSIT_TYPE);
}

/** Whether a user has signed the transaction, as opposed to derivation or the execution client having added it. */
export function isUserTransaction(transaction: Hex): boolean {
  return !isDeposit(transaction) && !transaction.startsWith(POST_EXECUTION_TYPE);
}

/** Compares what a block says about its L1 origin with that L1 block. No fork since Ecotone has changed these rules. */
export function compareOrigin({ fields }: Payload, attributes: ReadAttributes, l1: L1Block): Invalid | undefined {
  const { transactions, prevRandao } = fields.executionPayload;
  const { origin, sequenceNumber, timestamp, baseFee, blobBaseFee, data } = attributes;
  const mismatch = `does not match L1 block ${String(l1.number)}`;
  const isSame =
    origin.number === l1.number &&
    timestamp === l1.timestamp &&
    baseFee === l1.baseFee &&
    blobBaseFee === l1.blobBaseFee;
  if (!isSame || transactions[0] !== attributesDeposit(l1.hash, sequenceNumber, fromHex(data))) {
    return invalid("DERIVE-1", `the first transaction ${mismatch}`);
  }
  if (prevRandao !== l1.prevRandao) return invalid("DERIVE-6", `prevRandao ${mismatch}`);
  return fields.parentBeaconBlockRoot === (l1.parentBeaconBlockRoot ?? ZERO_HASH)
    ? undefined
    : invalid("DERIVE-6", `parentBeaconBlockRoot ${mismatch}`);
}
