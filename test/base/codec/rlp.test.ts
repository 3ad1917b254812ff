import { encodeRlp, type RlpStructuredDataish } from "ethers";
import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { fromHex, toHex } from "../../../src/base/codec/hex.ts";
import { DecodeError } from "../../../src/base/codec/reader.ts";
import { rlpItems, rlpListHeader, rlpNumber, type RlpItem } from "../../../src/base/codec/rlp.ts";

const lengths = fc.oneof(fc.nat(60), fc.constantFrom(255, 256));
const bytes = lengths.chain((length) => fc.uint8Array({ minLength: length, maxLength: length })).map(toHex);
const { list } = fc.letrec<{ list: RlpStructuredDataish[]; item: RlpStructuredDataish }>((tie) => ({
  item: fc.oneof({ depthSize: "small" }, bytes, tie("list")),
  list: fc.array(tie("item"), { maxLength: 5 }),
}));

const structureOf = ({ isList, content }: RlpItem): RlpStructuredDataish =>
  isList ? rlpItems(content).map(structureOf) : toHex(content);

/** The structure of encoded bytes; undefined if they are refused. */
function decode(encoded: Uint8Array): RlpStructuredDataish | undefined {
  try {
    const [only, ...rest] = rlpItems(encoded);
    return only === undefined || rest.length > 0 ? undefined : structureOf(only);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

describe("RLP", () => {
  it("reads what ethers writes", () => {
    fc.assert(
      fc.property(list, (structure) => {
        expect(decode(fromHex(encodeRlp(structure)))).toEqual(structure);
      }),
    );
  });

  it("accepts only the canonical encoding", () => {
    const short = fc.uint8Array({ maxLength: 80 });
    const damaged = fc.tuple(list, fc.nat(), fc.nat(255)).map(([structure, place, value]) => {
      const encoded = fromHex(encodeRlp(structure));
      encoded[place % encoded.length] = value;
      return encoded;
    });
    fc.assert(
      fc.property(fc.oneof(short, damaged), (encoded) => {
        const structure = decode(encoded);
        if (structure !== undefined) expect(encodeRlp(structure)).toBe(toHex(encoded));
      }),
      { numRuns: 500 },
    );
  });

  it("writes a list header", () => {
    for (const length of [0, 55, 56, 255, 256]) {
      const encoded = fromHex(encodeRlp(Array.from({ length }, () => "0x01")));
      expect(encoded.subarray(0, encoded.length - length)).toEqual(rlpListHeader(length));
    }
  });

  it("rejects numbers that are too long or have leading zeros", () => {
    const item = (...content: number[]): RlpItem => ({ isList: false, content: Uint8Array.from(content), end: 0 });
    expect([rlpNumber(item(), 2), rlpNumber(item(1, 0), 2)]).toEqual([0n, 256n]);
    for (const wrong of [item(0), item(0, 1), item(1, 0, 0), { ...item(1), isList: true }]) {
      expect(() => rlpNumber(wrong, 2)).toThrow(DecodeError);
    }
  });
});
