import fc from "fast-check";
import { describe, expect, it } from "vitest";

import * as BinaryJson from "../../src/opstack/binaryJson.ts";
import { packBinary, unpack } from "../../src/opstack/payload.ts";
import { recordedBlocks } from "./recordedBlocks.ts";

const LIMITS = { depthMax: 100, valuesMax: 10_000 };
const again = (value: unknown, limits = LIMITS): unknown => BinaryJson.decode(BinaryJson.encode(value), limits);

describe("PART-2: the binary body", () => {
  it("keeps any JSON as it is, including fields that no fork has yet", () => {
    const odd: unknown = JSON.parse('{"__proto__":["0x","0x1","0xAB","0x00ff"],"later":{"n":1.5,"is":null}}');
    const isKept = (value: unknown): boolean => JSON.stringify(again(value)) === JSON.stringify(value);
    expect(isKept(odd)).toBe(true);
    fc.assert(fc.property(fc.jsonValue(), isKept));
  });

  it("holds a real block", () => {
    for (const block of recordedBlocks().slice(0, 3)) {
      const body = packBinary(block) ?? new Uint8Array(0);
      expect(unpack(body)?.envelope).toEqual(block.envelope);
    }
  });

  it("is limited in depth and in the number of values", () => {
    const limits = { depthMax: 2, valuesMax: 3 };
    expect([[[1]], [[[]]], [1, 2, 3]].map((value) => again(value, limits))).toEqual([[[1]], undefined, undefined]);
  });

  it("never throws on damaged bytes", () => {
    const bytes = BinaryJson.encode({ list: ["0x01", "text", 2] });
    for (const at of bytes.keys()) {
      for (const byte of [0, 2, 3, 91, 255])
        expect(() => BinaryJson.decode(bytes.with(at, byte), LIMITS)).not.toThrow();
    }
  });
});
