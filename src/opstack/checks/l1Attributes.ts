import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes } from "../../base/crypto/hash.ts";
import type { BlockId } from "../chain/entry.ts";
import type { L1Block } from "./l1Blocks.ts";
import { wasActive, type RollupConfig } from "./rollupConfig.ts";
import type { Changes, SystemConfig } from "./systemConfig.ts";

/** The L1 attributes in a block's first transaction. */
export interface L1Attributes {
  readonly origin: BlockId;
  /** How many blocks before this one have the same L1 origin. */
  readonly sequenceNumber: bigint;
  /** Time of the L1 origin, in seconds. */
  readonly timestamp: bigint;
  readonly baseFee: bigint;
  readonly blobBaseFee: bigint;
  readonly config: Changes;
}

/** A function of the `L1Block` contract, and the length of its call data. */
interface Layout {
  readonly selector: Hex;
  readonly length: number;
}

const ECOTONE: Layout = { selector: "0x440a5e20", length: 164 };
/** Adds the operator fee. */
const ISTHMUS: Layout = { selector: "0x098999be", length: 176 };
/** Adds the gas scalar for data availability. */
const JOVIAN: Layout = { selector: "0x3db6be2b", length: 178 };

const DA_FOOTPRINT_GAS_SCALAR = 400n;

/**
 * Reads the first transaction of a block. This ignores everything before the call data, because the whole transaction is
 * compared with the expected one later.
 */
export function attributesIn(transaction: Hex): L1Attributes | undefined {
  const layout = [JOVIAN, ISTHMUS, ECOTONE].find(({ selector, length }) =>
    transaction.startsWith(selector.slice(2), transaction.length - 2 * length),
  );
  if (layout === undefined) return undefined;
  const reader = new Reader(fromHex(`0x${transaction.slice(-2 * layout.length + 8)}`));
  const [baseFeeScalar, blobBaseFeeScalar] = [BigInt(reader.u32()), BigInt(reader.u32())];
  const [sequenceNumber, timestamp, number] = [reader.u64(), reader.u64(), reader.u64()];
  const [baseFee, blobBaseFee] = [BigInt(toHex(reader.fixed(32))), BigInt(toHex(reader.fixed(32)))];
  const hash = hashFromBytes(reader.fixed(32));
  const batcher = BigInt(toHex(reader.fixed(32)));
  const operatorFee =
    layout === ECOTONE ? {} : { operatorFeeScalar: BigInt(reader.u32()), operatorFeeConstant: reader.u64() };
  const daFootprint = layout === JOVIAN ? { daFootprintGasScalar: BigInt(reader.u16()) } : {};
  const config = { batcher, baseFeeScalar, blobBaseFeeScalar, ...operatorFee, ...daFootprint };
  return { origin: { number, hash }, sequenceNumber, timestamp, baseFee, blobBaseFee, config };
}

/** A fork's activation block still uses the old layout, because that block is the one that upgrades the contract. */
function layoutAt(config: RollupConfig, timestamp: bigint): Layout {
  if (wasActive(config, "jovian", timestamp)) return JOVIAN;
  return wasActive(config, "isthmus", timestamp) ? ISTHMUS : ECOTONE;
}

export function encodeAttributes(
  rollup: RollupConfig,
  timestamp: bigint,
  l1: L1Block,
  sequenceNumber: bigint,
  config: SystemConfig,
): Uint8Array {
  const { selector, length } = layoutAt(rollup, timestamp);
  const word = (value: bigint): Uint8Array => fromHex(`0x${value.toString(16).padStart(64, "0")}`);
  const writer = new Writer()
    .fixed(fromHex(selector), 4)
    .u32(Number(config.baseFeeScalar))
    .u32(Number(config.blobBaseFeeScalar))
    .u64(sequenceNumber)
    .u64(l1.timestamp)
    .u64(l1.number)
    .fixed(word(l1.baseFee), 32)
    .fixed(word(l1.blobBaseFee), 32)
    .fixed(hashBytes(l1.hash), 32)
    .fixed(word(config.batcher), 32)
    .u32(Number(config.operatorFeeScalar))
    .u64(config.operatorFeeConstant)
    .u16(Number(config.daFootprintGasScalar === 0n ? DA_FOOTPRINT_GAS_SCALAR : config.daFootprintGasScalar));
  // Each layout only adds fields at the end.
  return writer.finish().subarray(0, length);
}
