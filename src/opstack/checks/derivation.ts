import { fromHex, type Hex } from "../../base/codec/hex.ts";
import { keccakHash, ZERO_HASH } from "../../base/crypto/hash.ts";
import type { Payload } from "../payload.ts";
import { invalid, unknown, type Verdict } from "./blockCheck.ts";
import { attributesDeposit, DEPOSIT_TYPE } from "./deposits.ts";
import type { L2Block } from "./executionClient.ts";
import { extraDataOf } from "./extraData.ts";
import { encodeAttributes } from "./l1Attributes.ts";
import type { L1Block, L1Events } from "./l1Blocks.ts";
import { forksThatBegin, type RollupConfig } from "./rollupConfig.ts";
import { UPGRADES } from "./upgrades.ts";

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

/**
 * The allowed payload fields. Any other field is rejected, because clients match names case-insensitively, so `Transactions`
 * could override the `transactions` that were checked.
 */
const FIELDS: ReadonlySet<string> = new Set([
  ...["parentHash", "feeRecipient", "stateRoot", "receiptsRoot", "logsBloom", "prevRandao", "blockNumber", "gasLimit"],
  ...["gasUsed", "timestamp", "extraData", "baseFeePerGas", "blockHash", "transactions", "withdrawals", "blobGasUsed"],
  ...["excessBlobGas", "withdrawalsRoot", "parentBeaconBlockRoot", "executionPayload"],
]);

/** Checks that need no other data. */
export function checkForm({ fields }: Payload): Verdict | undefined {
  const { transactions, feeRecipient, withdrawals } = fields.executionPayload;
  const strange = [...Object.keys(fields), ...Object.keys(fields.executionPayload)].find((name) => !FIELDS.has(name));
  if (strange !== undefined) return invalid("DERIVE-6", `unknown payload field ${strange.slice(0, 40)}`);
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

/** Compares a payload with the result of deriving it from the same sources. */
export function compare(rollup: RollupConfig, payload: Payload, sources: Sources): Verdict | undefined {
  return compareL1(rollup, payload, sources) ?? compareHeader(rollup, payload, sources);
}

function compareL1(
  rollup: RollupConfig,
  payload: Payload,
  { parent, l1, sequenceNumber, events }: Sources,
): Verdict | undefined {
  const { timestamp, fields } = payload;
  const { transactions, gasLimit } = fields.executionPayload;
  const config = { ...parent.config, ...events.changes };
  const attributes = encodeAttributes(rollup, timestamp, l1, sequenceNumber, config);
  if (transactions[0] !== attributesDeposit(l1.hash, sequenceNumber, attributes)) {
    return invalid(
      "DERIVE-1",
      `the first transaction does not match L1 block ${String(l1.number)} and the system config`,
    );
  }
  if (gasLimit !== config.gasLimit) {
    return invalid("DERIVE-1", `the gas limit is ${String(gasLimit)} instead of ${String(config.gasLimit)}`);
  }
  const given = transactions.filter(isDeposit).slice(1);
  const wrong = events.deposits.findIndex((deposit, index) => deposit !== given[index]);
  if (wrong !== -1)
    return invalid("DERIVE-4", `deposit ${String(wrong + 1)} of L1 block ${String(l1.number)} is missing`);
  return compareUpgrades(rollup, payload, given.slice(events.deposits.length));
}

/**
 * The upgrade transactions of forks that activate in this block must follow the user deposits. Jovian's activation block must not
 * contain user transactions.
 */
function compareUpgrades(
  rollup: RollupConfig,
  { timestamp, fields }: Payload,
  given: readonly Hex[],
): Verdict | undefined {
  const forks = forksThatBegin(rollup, timestamp);
  const expected = forks.flatMap((fork) => UPGRADES[fork]);
  const wrong = given.findIndex((deposit, index) => keccakHash(fromHex(deposit)) !== expected[index]);
  if (wrong !== -1) return invalid("DERIVE-4", `a deposit is not from L1: ${(given[wrong] ?? "").slice(0, 80)}…`);
  if (given.length < expected.length)
    return invalid("DERIVE-4", `the upgrade transactions for ${forks.join(", ")} are missing`);
  const mustBeEmpty = forks.includes("jovian") && !fields.executionPayload.transactions.every(isDeposit);
  return mustBeEmpty ? invalid("DERIVE-4", "the Jovian activation block may contain only deposits") : undefined;
}

function compareHeader(
  rollup: RollupConfig,
  { timestamp, fields }: Payload,
  { parent, l1, events }: Sources,
): Verdict | undefined {
  const { prevRandao, extraData } = fields.executionPayload;
  if (prevRandao !== l1.prevRandao)
    return invalid("DERIVE-6", `prevRandao does not match L1 block ${String(l1.number)}`);
  if (fields.parentBeaconBlockRoot !== (l1.parentBeaconBlockRoot ?? ZERO_HASH)) {
    return invalid("DERIVE-6", `parentBeaconBlockRoot does not match L1 block ${String(l1.number)}`);
  }
  const expected = extraDataOf(rollup, timestamp, { ...parent.config, ...events.changes });
  if (expected === undefined) return unknown("op-node does not report the chain's fee constants (chain_op_config)");
  return extraData === expected
    ? undefined
    : invalid("DERIVE-6", `extraData is ${extraData.slice(0, 66)} instead of ${expected}`);
}
