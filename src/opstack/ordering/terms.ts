import { decodeRlp } from "ethers";
import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { quantity64 } from "../../base/codec/schemas.ts";
import { DEPOSIT_TYPE } from "../checks/deposits.ts";
import { isDeposit } from "../checks/derivation.ts";
import { attributesIn, type L1Attributes } from "../checks/l1Attributes.ts";
import type { Payload } from "../payload.ts";
import type { UserTransaction } from "./userTransaction.ts";

/** The block properties that determine which transactions are eligible. */
export interface Terms {
  /** Seconds. */
  readonly timestamp: bigint;
  readonly gasLimit: bigint;
  readonly baseFee: bigint;
  readonly gasUsed: bigint;
  /** Accounts with a deposit in this block, which changes their nonce and perhaps their balance. */
  readonly depositors: ReadonlySet<string>;
  readonly l1: L1Attributes;
}

const gas = z.looseObject({ gasUsed: quantity64, baseFeePerGas: quantity64 });

/** Returns undefined unless the block starts with an L1 attributes deposit in the Ecotone format or later. */
export function termsOf({ timestamp, fields: { executionPayload } }: Payload): Terms | undefined {
  const { gasLimit, transactions } = executionPayload;
  const l1 = attributesIn(transactions[0] ?? "0x");
  const { data } = gas.safeParse(executionPayload);
  if (l1 === undefined || data === undefined) return undefined;
  const depositors = new Set(transactions.filter(isDeposit).map(depositorOf));
  return { timestamp, gasLimit, baseFee: data.baseFeePerGas, gasUsed: data.gasUsed, depositors, l1 };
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

/** Every transaction pays for at least this many bytes of L1 data. */
const DATA_BYTES_MIN = 100n;
const MILLION = 1_000_000n;

/**
 * The worst-case cost of a transaction. The fee for L1 data depends on how well the transaction can be compressed, so this
 * assumes that it cannot be compressed at all.
 */
export function highestCost({ l1 }: Terms, { bytes, gasLimit, maxFee, value }: UserTransaction): bigint {
  const { baseFeeScalar = 0n, blobBaseFeeScalar = 0n } = l1.config;
  const length = BigInt(bytes.length / 2 - 1);
  const byteFee = 16n * l1.baseFee * baseFeeScalar + l1.blobBaseFee * blobBaseFeeScalar;
  const dataFee = ((length > DATA_BYTES_MIN ? length : DATA_BYTES_MIN) * byteFee) / MILLION;
  return gasLimit * maxFee + value + dataFee + operatorFee(l1, gasLimit);
}

function operatorFee({ config }: L1Attributes, gasLimit: bigint): bigint {
  const { operatorFeeScalar = 0n, operatorFeeConstant = 0n, daFootprintGasScalar } = config;
  const isJovian = daFootprintGasScalar !== undefined;
  return (
    (isJovian ? gasLimit * operatorFeeScalar * 100n : (gasLimit * operatorFeeScalar) / MILLION) + operatorFeeConstant
  );
}

/** Since Isthmus, the gas limit must cover a minimum for the transaction's data (EIP-7623). */
export function coversFloor({ l1 }: Terms, { gasLimit, floorGas }: UserTransaction): boolean {
  return l1.config.operatorFeeScalar === undefined || gasLimit >= floorGas;
}
