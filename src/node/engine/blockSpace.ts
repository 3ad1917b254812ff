import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import type { Transaction } from "../../protocol/Transaction.ts";
import type * as Mempool from "../mempool/mempool.ts";

/** `Payload.encode` adds these bytes for each namespace and for each transaction. */
export const BYTES_PER_NAMESPACE = 8 + 4;
export const BYTES_PER_TRANSACTION = 4;
/** Every block reserves room for a handover index, so any transaction that fits in a block also fits in a handover. */
export const ROOM_RESERVED_BYTES = 4 + BYTES_PER_NAMESPACE + BYTES_PER_TRANSACTION + HandoverIndex.ENVELOPE_BYTES;

/** What these transactions of one namespace add to a payload. */
export function bytesOfNamespace(transactions: readonly Transaction[]): number {
  const bytes = transactions.reduce((sum, { envelope }) => sum + BYTES_PER_TRANSACTION + envelope.length, 0);
  return transactions.length === 0 ? 0 : BYTES_PER_NAMESPACE + bytes;
}

/** MEM-3: the pool rejects transactions that are too large for a block. */
export function limitsFor(limits: Mempool.Limits, block: BlockLimits): Mempool.Limits {
  const room = block.payloadBytesMax - ROOM_RESERVED_BYTES - BYTES_PER_NAMESPACE - BYTES_PER_TRANSACTION;
  const maxTransactionBytes = Math.min(limits.maxTransactionBytes, block.transactionBytesMax, room);
  return { ...limits, maxTransactionBytes };
}
