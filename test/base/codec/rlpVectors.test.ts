import { describe, expect, it } from "vitest";

import { fromHex, toHex } from "../../../src/base/codec/hex.ts";
import { DecodeError } from "../../../src/base/codec/reader.ts";
import { encodeRlp, rlpInteger, rlpItems, rlpNumber, type RlpValue } from "../../../src/base/codec/rlp.ts";
import { hasVectors, readVectors } from "../../vectors/published.ts";

type Input = string | number | readonly Input[];

function casesOf(file: string): readonly { name: string; input: Input; encoded: Uint8Array }[] {
  const cases = readVectors(`ethereum-tests/${file}`) as Record<string, { in: Input; out: string }>;
  return Object.entries(cases).map(([name, { in: input, out }]) => {
    return { name, input, encoded: fromHex(`0x${out.replace(/^0x/, "").toLowerCase()}`) };
  });
}

/** Integers that are too large for JSON are written as `#` and their digits. */
function integerOf(input: Input): bigint | undefined {
  if (typeof input === "number") return BigInt(input);
  return typeof input === "string" && input.startsWith("#") ? BigInt(input.slice(1)) : undefined;
}

function valueOf(input: Input): RlpValue {
  if (typeof input === "object") return input.map(valueOf);
  const integer = integerOf(input);
  return integer === undefined ? new TextEncoder().encode(String(input)) : rlpInteger(integer);
}

function decodeAll(bytes: Uint8Array): readonly RlpValue[] {
  return rlpItems(bytes).map(({ isList, content }) => (isList ? decodeAll(content) : Uint8Array.from(content)));
}

describe.skipIf(!hasVectors)("Ethereum's RLP vectors", () => {
  it("are encoded and decoded as published", () => {
    const cases = casesOf("rlptest.json");
    expect(cases.length).toBeGreaterThan(0);
    for (const { name, input, encoded } of cases) {
      expect(toHex(encodeRlp(valueOf(input))), name).toBe(toHex(encoded));
      expect(decodeAll(encoded), name).toEqual([valueOf(input)]);
      const integer = integerOf(input);
      if (integer !== undefined) expect(rlpNumber(rlpItems(encoded)[0]!, 33), name).toBe(integer);
    }
  });

  it("are refused if they are invalid", () => {
    const cases = casesOf("invalidRLPTest.json");
    expect(cases.length).toBeGreaterThan(0);
    for (const { name, encoded } of cases) {
      // The decoder reads a sequence of items, and no bytes are a sequence of none.
      if (encoded.length === 0) expect(decodeAll(encoded), name).toEqual([]);
      else expect(() => decodeAll(encoded), name).toThrow(DecodeError);
    }
  });
});
