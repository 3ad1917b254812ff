import { keccakHash } from "../../base/crypto/hash.ts";
import { U64_MAX } from "../../protocol/scalars.ts";

/** The settings in the `SystemConfig` contract on L1 that blocks depend on. */
export interface SystemConfig {
  /** Address, as a number. */
  readonly batcher: bigint;
  readonly baseFeeScalar: bigint;
  readonly blobBaseFeeScalar: bigint;
  readonly gasLimit: bigint;
  /** Since Holocene. Until they are set, both are 0, and the chain's constants apply. */
  readonly denominator: bigint;
  readonly elasticity: bigint;
  /** Since Isthmus. */
  readonly operatorFeeScalar: bigint;
  readonly operatorFeeConstant: bigint;
  /** Since Jovian. */
  readonly minBaseFee: bigint;
  readonly daFootprintGasScalar: bigint;
}

export type Changes = Partial<SystemConfig>;

/** The system config before anything is set. */
export const UNSET: SystemConfig = {
  batcher: 0n,
  baseFeeScalar: 0n,
  blobBaseFeeScalar: 0n,
  gasLimit: 0n,
  denominator: 0n,
  elasticity: 0n,
  operatorFeeScalar: 0n,
  operatorFeeConstant: 0n,
  minBaseFee: 0n,
  daFootprintGasScalar: 0n,
};

export const CONFIG_UPDATE = keccakHash(new TextEncoder().encode("ConfigUpdate(uint256,uint8,bytes)"));

const U16_MAX = (1n << 16n) - 1n;
const U32_MAX = (1n << 32n) - 1n;
const ADDRESS_MAX = (1n << 160n) - 1n;

/** Splits ABI-encoded data into words of 32 bytes. */
function wordsOf(data: string): readonly bigint[] {
  return (data.slice(2).match(/.{64}/g) ?? []).map((word) => BigInt(`0x${word}`));
}

/** The highest type of update that Jovian has. */
const TYPE_MAX = 7n;

/** Whether this version knows the event's version and type. */
export function isKnownUpdate([, version, type]: readonly string[]): boolean {
  return version !== undefined && type !== undefined && BigInt(version) === 0n && BigInt(type) <= TYPE_MAX;
}

/** Reads the changes in a `ConfigUpdate` event. Like derivation, this ignores malformed ones. */
export function changesIn(topics: readonly string[], data: string): Changes {
  const [, version, kind] = topics;
  const [offset, length, ...values] = wordsOf(data);
  const isWhole = data.length === 2 + 64 * (2 + values.length) && length === BigInt(32 * values.length);
  if (topics.length !== 3 || BigInt(version ?? 1) !== 0n || offset !== 32n || !isWhole) return {};
  const [value = 0n, second] = values;
  const type = Number(kind);
  if (type === 1) return values.length === 2 && second !== undefined ? (scalarsOf(second) ?? {}) : {};
  return values.length === 1 ? changeOf(type, value) : {};
}

function changeOf(type: number, value: bigint): Changes {
  switch (type) {
    case 0:
      return value <= ADDRESS_MAX ? { batcher: value } : {};
    case 2:
      return value <= U64_MAX ? { gasLimit: value } : {};
    case 4:
      return feeParametersOf(value);
    case 5:
      return operatorFeeOf(value);
    case 6:
      return value <= U64_MAX ? { minBaseFee: value } : {};
    case 7:
      return value <= U16_MAX ? { daFootprintGasScalar: value } : {};
    default:
      return {};
  }
}

/** Fee scalars. The first byte is their version. Undefined if derivation ignores them. */
export function scalarsOf(value: bigint): Pick<SystemConfig, "baseFeeScalar" | "blobBaseFeeScalar"> | undefined {
  const [version, scalars] = [value >> 248n, value & ((1n << 248n) - 1n)];
  if (version > 1n || scalars > (version === 0n ? U32_MAX : U64_MAX)) return undefined;
  return { baseFeeScalar: scalars & U32_MAX, blobBaseFeeScalar: scalars >> 32n };
}

/** Only the last eight bytes are used. Derivation ignores them if only one of the two is 0. */
export function feeParametersOf(value: bigint): Changes {
  const [denominator, elasticity] = [(value >> 32n) & U32_MAX, value & U32_MAX];
  return (denominator === 0n) !== (elasticity === 0n) ? {} : { denominator, elasticity };
}

export function operatorFeeOf(value: bigint): Pick<SystemConfig, "operatorFeeScalar" | "operatorFeeConstant"> {
  return { operatorFeeScalar: (value >> 64n) & U32_MAX, operatorFeeConstant: value & U64_MAX };
}
