import { describe, expect, it } from "vitest";

import { toHex } from "../../../src/base/codec/hex.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { extraDataOf, configIn } from "../../../src/opstack/checks/extraData.ts";
import { attributesIn, encodeAttributes } from "../../../src/opstack/checks/l1Attributes.ts";
import { cancunBlobBaseFee, type L1Block } from "../../../src/opstack/checks/l1Blocks.ts";
import {
  activeUnknownForks,
  forksThatBegin,
  parseRollupConfig,
  RollupConfigError,
} from "../../../src/opstack/checks/rollupConfig.ts";
import { changesIn, CONFIG_UPDATE, type SystemConfig } from "../../../src/opstack/checks/systemConfig.ts";
import { readRecording } from "./recorded.ts";

const { rollup: recorded } = readRecording("fjord-begins");
const word = (value: bigint | number): string => value.toString(16).padStart(64, "0");

/** Isthmus begins at 1,000 and Jovian at 2,000, with a block each second. */
const rollup = parseRollupConfig({ ...recorded, holocene_time: 0, isthmus_time: 1_000, jovian_time: 2_000 });

const config: SystemConfig = {
  batcher: 0xbbn,
  baseFeeScalar: 1n,
  blobBaseFeeScalar: 2n,
  gasLimit: 3n,
  denominator: 250n,
  elasticity: 6n,
  operatorFeeScalar: 4n,
  operatorFeeConstant: 5n,
  minBaseFee: 6n,
  daFootprintGasScalar: 7n,
};

describe("the L1 attributes", () => {
  const hash = toHash(`0x${"cc".repeat(32)}`);
  const l1: L1Block = {
    number: 8n,
    hash,
    parent: hash,
    timestamp: 9n,
    baseFee: 10n,
    blobBaseFee: 11n,
    prevRandao: hash,
    parentBeaconBlockRoot: hash,
  };
  const scalars = "0000000100000002";
  const numbers = "000000000000000c00000000000000090000000000000008";
  const common = `${scalars}${numbers}${word(10)}${word(11)}${"cc".repeat(32)}${word(0xbb)}`;
  const operatorFee = "000000040000000000000005";

  it.each([
    [999n, `0x440a5e20${common}`],
    [1_000n, `0x440a5e20${common}`],
    [1_001n, `0x098999be${common}${operatorFee}`],
    [2_000n, `0x098999be${common}${operatorFee}`],
    [2_001n, `0x3db6be2b${common}${operatorFee}0007`],
  ])("at %i use their fork's layout, except in its activation block", (timestamp, expected) => {
    const data = encodeAttributes(rollup, timestamp, l1, 12n, config);
    expect(toHex(data)).toBe(expected);
    const { origin, sequenceNumber, config: read } = attributesIn(toHex(data))!;
    expect({ origin, sequenceNumber }).toEqual({ origin: { number: 8n, hash }, sequenceNumber: 12n });
    expect(config).toMatchObject(read);
  });

  it("default an unset data availability gas scalar to 400", () => {
    const data = encodeAttributes(rollup, 2_001n, l1, 12n, { ...config, daFootprintGasScalar: 0n });
    expect(toHex(data).slice(-4)).toBe("0190");
  });
});

describe("extra data", () => {
  it.each([
    [1_999n, "0x00000000fa00000006"],
    [2_000n, "0x01000000fa000000060000000000000006"],
  ])("at %i has the version of its fork", (timestamp, expected) => {
    const extraData = extraDataOf(rollup, timestamp, config)!;
    expect(extraData).toBe(expected);
    expect(config).toMatchObject(configIn(rollup, timestamp, extraData));
  });
});

describe("system config events", () => {
  const U32 = 2n ** 32n;
  const update = (type: number, ...values: readonly bigint[]): object =>
    changesIn(
      [CONFIG_UPDATE, `0x${word(0)}`, `0x${word(type)}`],
      `0x${word(32)}${word(32 * values.length)}${values.map(word).join("")}`,
    );

  it("update the corresponding fields", () => {
    expect(update(0, 0xaan)).toEqual({ batcher: 0xaan });
    expect(update(1, 5n, 7n)).toEqual({ baseFeeScalar: 7n, blobBaseFeeScalar: 0n });
    expect(update(1, 5n, (1n << 248n) + 8n * U32 + 7n)).toEqual({ baseFeeScalar: 7n, blobBaseFeeScalar: 8n });
    expect(update(2, 30_000_000n)).toEqual({ gasLimit: 30_000_000n });
    expect(update(4, 400n * U32 + 8n)).toEqual({ denominator: 400n, elasticity: 8n });
    expect(update(5, (4n << 64n) + 5n)).toEqual({ operatorFeeScalar: 4n, operatorFeeConstant: 5n });
    expect(update(6, 6n)).toEqual({ minBaseFee: 6n });
    expect(update(7, 7n)).toEqual({ daFootprintGasScalar: 7n });
  });

  it("change nothing if derivation ignores them", () => {
    const signer = 3;
    const ignored = [
      update(signer, 1n),
      update(99, 1n),
      update(0, 1n << 160n),
      update(1, 5n),
      update(1, 5n, U32),
      update(1, 5n, 2n << 248n),
      update(2, 1n << 64n),
      update(2, 1n, 2n),
      update(4, 8n),
      update(4, 8n * U32),
      update(7, 1n << 16n),
      changesIn([CONFIG_UPDATE, `0x${word(1)}`, `0x${word(2)}`], `0x${word(32)}${word(32)}${word(1)}`),
      changesIn([CONFIG_UPDATE, `0x${word(0)}`, `0x${word(2)}`], `0x${word(32)}${word(32)}${word(1)}00`),
      changesIn([CONFIG_UPDATE], "0x"),
    ];
    expect(ignored).toEqual(ignored.map(() => ({})));
  });
});

describe("the rollup config", () => {
  it("lists forks that this version does not know", () => {
    const config = parseRollupConfig({ ...recorded, karst_time: 5, lagoon_time: 6, interop_time: null });
    expect([5n, 6n].map((time) => activeUnknownForks(config, time))).toEqual([[], ["lagoon"]]);
  });

  it("sees nested forks, but leaves them out of the ones that the settings repeat", () => {
    const nested = { base: { azul: 7, denim: null }, more: { next_time: 7 }, alt_da: { da_resolve_window: 7 } };
    const config = parseRollupConfig({ ...recorded, ...nested, pectra_blob_schedule_time: 7 });
    expect(forksThatBegin(config, 7n)).toEqual(["base.azul", "more.next"]);
    expect([...config.forks.keys()].filter((fork) => fork.includes("."))).toEqual([]);
  });

  it("treats an ignored fork as unknown, and every later one too", () => {
    const config = parseRollupConfig({ ...recorded, isthmus_time: 1, jovian_time: 2, karst_time: 3 }, ["jovian"]);
    expect(activeUnknownForks(config, 3n)).toEqual(["jovian", "karst"]);
  });

  it("contains the initial system config, with oversized pre-Ecotone scalars clamped", () => {
    const genesis = recorded["genesis"] as { system_config: object };
    const withScalar = (scalar: string): SystemConfig => {
      const system = { ...genesis.system_config, scalar, minBaseFee: 9 };
      return parseRollupConfig({ ...recorded, genesis: { ...genesis, system_config: system } }).systemConfig;
    };
    expect(withScalar(`0x${word(7)}`)).toMatchObject({ baseFeeScalar: 7n, blobBaseFeeScalar: 0n, minBaseFee: 9n });
    expect(withScalar(`0x${word(2n ** 32n)}`)).toMatchObject({ baseFeeScalar: 2n ** 32n - 1n, blobBaseFeeScalar: 0n });
  });

  it("is rejected when it is malformed", () => {
    expect(() => parseRollupConfig({ ...recorded, block_time: "2" })).toThrow(RollupConfigError);
    expect(() => parseRollupConfig(undefined)).toThrow(RollupConfigError);
  });
});

it("computes L1's blob base fee as Cancun does", () => {
  const excess = [0n, 2_314_057n, 2_314_058n, 10n * 1024n * 1024n];
  expect(excess.map(cancunBlobBaseFee)).toEqual([1n, 1n, 2n, 23n]);
});
