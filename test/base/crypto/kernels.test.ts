import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import fc from "fast-check";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";

import { fingerprintOf } from "../../../scripts/kernels.ts";
import { concatBytes, toHex } from "../../../src/base/codec/hex.ts";
import { keccak256, keccak256Many, keccak256Portable } from "../../../src/base/crypto/hash.ts";
import {
  KERNEL_INPUT_BYTES_MAX,
  kernels,
  loadKernels,
  PIECE_INPUTS_MAX,
  useKernels,
} from "../../../src/base/crypto/kernels.ts";
import { KERNELS_BASE64, KERNELS_FINGERPRINT } from "../../../src/base/crypto/kernelsBinary.ts";
import { loadNativeKernels, preferNativeKernels } from "../../../src/base/crypto/kernelsNative.ts";
import * as Merkle from "../../../src/base/crypto/merkle.ts";
import { multiplyPlainly } from "../../../src/protocol/dispersal/reedSolomon.ts";

const noise = (length: number, seed: number): Uint8Array =>
  new Uint8Array(createHash("shake128", { outputLength: length }).update(String(seed)).digest());
const hexOf = (parts: readonly Uint8Array[]): string => toHex(concatBytes(...parts));
// An earlier test in this process may have started a node, which switches to the addon.
const [portable, native] = [loadKernels(KERNELS_BASE64), loadNativeKernels()];
const flags = new Set(existsSync("/proc/cpuinfo") ? readFileSync("/proc/cpuinfo", "utf8").split(/\s+/) : []);
const hasAvx2 = flags.has("avx2") && flags.has("bmi2");

afterEach(() => {
  vi.unstubAllGlobals();
});

describe("the kernels", () => {
  it("were built from today's source: if not, run `npm run build:kernels`", () => {
    expect(fingerprintOf(KERNELS_BASE64)).toBe(KERNELS_FINGERPRINT);
    expect(kernels).toBeDefined();
  });

  it("are absent, without an error, where they cannot be compiled", () => {
    expect(loadKernels(btoa("not a module"))).toBeUndefined();
    vi.stubGlobal("WebAssembly", undefined);
    expect(loadKernels(KERNELS_BASE64)).toBeUndefined();
  });

  it("use the best instructions that the processor has in a node, and WebAssembly if the addon is missing", () => {
    useKernels(portable);
    preferNativeKernels();
    expect(kernels?.kind).toBe(flags.has("avx512vl") ? "avx512" : hasAvx2 ? "avx2" : "webassembly");
    useKernels(portable);
    expect(loadNativeKernels(fileURLToPath(import.meta.url))).toEqual([]);
  });

  it.runIf(hasAvx2)("refuse, as an addon, every range outside their memory", () => {
    const addon = {
      exports: {} as Record<"hashOne" | "hashMany" | "multiply", (...args: unknown[]) => void> & {
        buffer: ArrayBuffer;
      },
    };
    process.dlopen(addon, fileURLToPath(new URL("../../../src/base/crypto/kernels-linux-x64.node", import.meta.url)));
    const { hashOne, hashMany, multiply, buffer } = addon.exports;
    const end = buffer.byteLength;
    new Uint32Array(buffer, 64, 2).set([end - 1, 2]);
    const calls = [
      () => hashOne(end, 1, 0),
      () => hashOne(0, -1, 0),
      () => hashOne(0, 1, end - 31),
      () => hashOne("0"),
      () => hashMany(0, 64, 1, -1, 0),
      () => hashMany(0, 128, 2, -1, 96),
      () => hashMany(0, end, 1, -1, 0),
      () => multiply(0, 1, 1, 0, end - 63, 64),
      () => multiply(0, 1, 1, 0, 0, 65),
      () => multiply(0, 2 ** 31 - 1, 2 ** 31 - 1, 0, 0, 64),
    ];
    for (const call of calls) expect(call).toThrow(RangeError);
    expect(() => hashOne(end - 1, 1, end - 32)).not.toThrow();
  });
});

describe.each([portable, ...native].flatMap((build) => build ?? []))("the kernels for $kind", (build) => {
  beforeAll(() => useKernels(build));
  afterAll(() => useKernels(portable));

  it.each([undefined, 0, 255])("hash every length up to two blocks as portable code does, with prefix %s", (prefix) => {
    const inputs = Array.from({ length: 275 }, (_, length) => noise(length, length));
    const first = prefix === undefined ? new Uint8Array(0) : Uint8Array.of(prefix);
    const expected = hexOf(inputs.map((input) => keccak256Portable(concatBytes(first, input))));
    expect(toHex(keccak256Many(inputs, prefix))).toBe(expected);
    expect(hexOf(inputs.map((input) => kernels!.hashOne([first, input])))).toBe(expected);
  });

  it("hash any mix of lengths as portable code does", () => {
    fc.assert(
      fc.property(fc.array(fc.nat(700), { maxLength: 11 }), (lengths) => {
        const inputs = lengths.map(noise);
        expect(toHex(kernels!.hashMany(inputs))).toBe(hexOf(inputs.map(keccak256Portable)));
      }),
      { numRuns: 40 },
    );
  });

  it.each([PIECE_INPUTS_MAX, PIECE_INPUTS_MAX + 1])("hash %i inputs, and as many pairs of nodes", (count) => {
    const level = noise(64 * count + 32, count);
    const pairs = Array.from({ length: count }, (_, i) => level.subarray(64 * i, 64 * i + 64));
    const expected = pairs.map((pair) => keccak256(Uint8Array.of(1), pair));
    expect(toHex(keccak256Many(pairs, 1))).toBe(hexOf(expected));
    expect(toHex(Merkle.packedParents(level))).toBe(hexOf([...expected, level.subarray(-32)]));
  });

  it.each([KERNEL_INPUT_BYTES_MAX, KERNEL_INPUT_BYTES_MAX + 1])(
    "hash inputs of %i bytes after shorter ones",
    (length) => {
      const long = new Uint8Array(length).fill(7);
      const short = [noise(65_535, 1), noise(65_536, 2)];
      const hash = keccak256(long);
      expect(toHex(keccak256Many([...short, ...short, long, long, long, long]))).toBe(
        hexOf([...[...short, ...short].map((input) => keccak256(input)), hash, hash, hash, hash]),
      );
    },
  );

  it("multiply as plain code does", () => {
    const shapes = fc.tuple(fc.integer({ min: 1, max: 9 }), fc.nat(5), fc.nat(200));
    const examples: [[number, number, number]][] = [[[255, 1, 1_089]], [[1, 255, 65]], [[3, 1, 65_601]], [[2, 2, 64]]];
    fc.assert(
      fc.property(shapes, ([columns, rows, length]) => {
        const matrix = noise(columns * rows, length);
        const inputs = Array.from({ length: columns }, (_, i) => noise(length, i));
        const outputs = (): Uint8Array[] => Array.from({ length: rows }, () => new Uint8Array(length).fill(9));
        const [fast, plain] = [outputs(), outputs()];
        kernels!.multiply(matrix, inputs, fast);
        multiplyPlainly(matrix, inputs, plain);
        expect(hexOf(fast)).toBe(hexOf(plain));
      }),
      { numRuns: 30, examples },
    );
  });
});
