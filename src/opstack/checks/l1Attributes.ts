import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes } from "../../base/crypto/hash.ts";
import type { BlockId } from "../chain/entry.ts";
import { attributesSource, callIn } from "./deposits.ts";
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

/** L1 attributes with the call data that they were read from. */
export interface ReadAttributes extends L1Attributes {
  readonly data: Hex;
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

const LAYOUTS = [JOVIAN, ISTHMUS, ECOTONE];

/**
 * Reads the first transaction of a block. Undefined if its layout is not an extension of Ecotone's. This does not check the rest
 * of the transaction.
 */
export function attributesIn(transaction: Hex): ReadAttributes | undefined {
  const layout = LAYOUTS.find(({ selector, length }) =>
    transaction.startsWith(selector.slice(2), transaction.length - 2 * length),
  );
  if (layout !== undefined) return attributesOf(`0x${transaction.slice(-2 * layout.length)}`, undefined);
  const call = callIn(transaction);
  return call && attributesOf(call.data, call.source);
}

/** Reads call data. The deposit's source hash shows whether an unknown layout still has the L1 origin in Ecotone's place. */
export function attributesOf(data: Hex, source: string | undefined): ReadAttributes | undefined {
  const bytes = fromHex(data);
  if (bytes.length < ECOTONE.length) return undefined;
  const reader = new Reader(bytes.subarray(4));
  const [baseFeeScalar, blobBaseFeeScalar] = [BigInt(reader.u32()), BigInt(reader.u32())];
  const [sequenceNumber, timestamp, number] = [reader.u64(), reader.u64(), reader.u64()];
  const [baseFee, blobBaseFee] = [BigInt(toHex(reader.fixed(32))), BigInt(toHex(reader.fixed(32)))];
  const hash = hashFromBytes(reader.fixed(32));
  const batcher = BigInt(toHex(reader.fixed(32)));
  if (!LAYOUTS.some((layout) => has(data, layout)) && source !== attributesSource(hash, sequenceNumber))
    return undefined;
  const operatorFee =
    bytes.length < ISTHMUS.length ? {} : { operatorFeeScalar: BigInt(reader.u32()), operatorFeeConstant: reader.u64() };
  const daFootprint = bytes.length < JOVIAN.length ? {} : { daFootprintGasScalar: BigInt(reader.u16()) };
  const config = { batcher, baseFeeScalar, blobBaseFeeScalar, ...operatorFee, ...daFootprint };
  return { origin: { number, hash }, sequenceNumber, timestamp, baseFee, blobBaseFee, config, data };
}

function has(data: Hex, { selector, length }: Layout): boolean {
  return data.startsWith(selector) && data.length === 2 + 2 * length;
}

/** The parts of the call data that do not describe the L1 origin. */
export function configPartsOf(data: Hex): Readonly<Record<"layout" | "scalars" | "batcher" | "rest", string>> {
  const bytes = (begin: number, end = Infinity): string => data.slice(2 + 2 * begin, 2 + 2 * end);
  return { layout: `0x${bytes(0, 4)}`, scalars: bytes(4, 12), batcher: bytes(132, 164), rest: bytes(164) };
}

/** Whether the call data has the layout that the known forks give it at this time. */
export function isKnownLayout(config: RollupConfig, timestamp: bigint, data: Hex): boolean {
  return has(data, layoutAt(config, timestamp));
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
