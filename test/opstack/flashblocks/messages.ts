import { toQuantity } from "ethers";

export interface Contents {
  readonly payloadId: string;
  readonly index: number;
  readonly parent: string;
  readonly number: bigint;
  readonly transactions: readonly string[];
}

const ZERO = `0x${"00".repeat(32)}`;

/** A message with the fields of op-alloy's `OpFlashblockPayload`. The results of execution are zero. */
export function messageOf({ payloadId, index, parent, number, transactions }: Contents): Buffer {
  const base = {
    parent_beacon_block_root: ZERO,
    parent_hash: parent,
    fee_recipient: "0x4200000000000000000000000000000000000011",
    prev_randao: ZERO,
    block_number: toQuantity(number),
    gas_limit: "0x1c9c380",
    timestamp: "0x0",
    extra_data: "0x",
    base_fee_per_gas: "0x0",
  };
  const diff = {
    state_root: ZERO,
    receipts_root: ZERO,
    logs_bloom: `0x${"00".repeat(256)}`,
    gas_used: "0x0",
    block_hash: ZERO,
    transactions,
    withdrawals: [],
    withdrawals_root: ZERO,
  };
  const metadata = { block_number: Number(number), new_account_balances: {}, receipts: {} };
  return Buffer.from(JSON.stringify({ payload_id: payloadId, index, ...(index === 0 && { base }), diff, metadata }));
}
