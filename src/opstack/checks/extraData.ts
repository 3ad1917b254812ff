import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { isActive, type RollupConfig } from "./rollupConfig.ts";
import { UNSET, type Changes, type SystemConfig } from "./systemConfig.ts";

/**
 * Computes a header's `extraData`, which is empty before Holocene. Holocene uses version 0, with the base fee denominator and
 * elasticity. Jovian uses version 1, which adds the minimum base fee. Returns undefined if op-node does not report the chain's
 * fee constants.
 */
export function extraDataOf(rollup: RollupConfig, timestamp: bigint, config: SystemConfig): Hex | undefined {
  if (!isActive(rollup, "holocene", timestamp)) return "0x";
  const fees = config.denominator === 0n ? rollup.feeConstants : config;
  if (fees === undefined) return undefined;
  const isJovian = isActive(rollup, "jovian", timestamp);
  const writer = new Writer()
    .u8(isJovian ? 1 : 0)
    .u32(Number(fees.denominator))
    .u32(Number(fees.elasticity));
  if (isJovian) writer.u64(config.minBaseFee);
  return toHex(writer.finish());
}

/** Whether `extraData` has the version and length that the known forks give it at this time. */
export function isKnownExtraData(rollup: RollupConfig, timestamp: bigint, extraData: Hex): boolean {
  const model = extraDataOf(rollup, timestamp, { ...UNSET, denominator: 1n }) ?? "0x";
  return extraData.length === model.length && extraData.startsWith(model.slice(0, 4));
}

/** Reads the part of the system config that a header contains, if its format is known. */
export function configIn(rollup: RollupConfig, timestamp: bigint, extraData: Hex): Changes {
  if (!isActive(rollup, "holocene", timestamp) || !isKnownExtraData(rollup, timestamp, extraData)) return {};
  const reader = new Reader(fromHex(extraData));
  reader.u8();
  const fees = { denominator: BigInt(reader.u32()), elasticity: BigInt(reader.u32()) };
  return isActive(rollup, "jovian", timestamp) ? { ...fees, minBaseFee: reader.u64() } : fees;
}
