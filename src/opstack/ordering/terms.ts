import { decodeRlp } from "ethers";
import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { quantity, quantity64 } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { DEPOSIT_TYPE } from "../checks/deposits.ts";
import { isDeposit } from "../checks/derivation.ts";
import type { Payload } from "../payload.ts";

/** The block properties that determine which transactions are eligible. */
export interface Terms {
  readonly parent: Hash;
  /** Seconds. */
  readonly timestamp: bigint;
  readonly gasLimit: bigint;
  readonly baseFee: bigint;
  /** Accounts with a deposit in this block, which changes their nonce and perhaps their balance. */
  readonly depositors: ReadonlySet<string>;
}

/** How full a block is, according to its header. The gas limit applies to both numbers. */
export interface Usage {
  readonly gasUsed: bigint;
  /** Since Jovian, the block's DA footprint. */
  readonly blobGasUsed: bigint;
}

const feeSchema = z.object({ baseFeePerGas: quantity });
const usageSchema = z.object({ gasUsed: quantity64, blobGasUsed: quantity64.nullish() });

/** The payload must be one that an execution client has built or accepted. */
export function termsOf({ parent, timestamp, fields: { executionPayload } }: Payload): Terms {
  const { gasLimit, transactions } = executionPayload;
  const depositors = new Set(transactions.filter(isDeposit).map(depositorOf));
  return { parent, timestamp, gasLimit, baseFee: feeSchema.parse(executionPayload).baseFeePerGas, depositors };
}

export function usageOf({ fields }: Payload): Usage {
  const { gasUsed, blobGasUsed } = usageSchema.parse(fields.executionPayload);
  return { gasUsed, blobGasUsed: blobGasUsed ?? 0n };
}

export function fullnessOf({ gasUsed, blobGasUsed }: Usage): bigint {
  return gasUsed > blobGasUsed ? gasUsed : blobGasUsed;
}

/** The sender, which is a deposit's second field. Empty for a malformed deposit, which no execution client accepts. */
function depositorOf(deposit: Hex): string {
  try {
    const [, from] = decodeRlp(`0x${deposit.slice(DEPOSIT_TYPE.length)}`);
    return String(from);
  } catch {
    return "";
  }
}
