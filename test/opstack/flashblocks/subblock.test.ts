import { brotliCompressSync } from "node:zlib";

import { expect, test } from "vitest";

import { parseSubblock } from "../../../src/opstack/flashblocks/subblock.ts";
import { genesisOf } from "../simulation/opNode.ts";
import { childOf, subblockOf } from "./chain.ts";

const block = childOf(genesisOf(0n), "0xab");
const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const second = { payload_id: "0x0102030405060708", index: 1, diff: { transactions: ["0xAB"] } };

test("reads a subblock's place and its transactions, and ignores the other fields", () => {
  const base = { parent: block.parent, number: 1n };
  expect(parseSubblock(subblockOf(block, 0))).toMatchObject({ index: 0, base, transactions: ["0x7e"] });
  expect(parseSubblock(json({ ...second, base: null, later: 1 }))).toMatchObject({ index: 1, transactions: ["0xab"] });
});

test.each([
  [brotliCompressSync(subblockOf(block, 0)), "a compressed stream cannot be relayed"],
  [Buffer.from("hello"), "it is not JSON"],
  [json([]), "it is not an object"],
  [json({ jsonrpc: "2.0" }), "payload_id is missing or malformed"],
  [json({ ...second, index: -1 }), "index is missing or malformed"],
  [json({ ...second, index: 0 }), "the first of a block has no base"],
])("says why a message is not a subblock (%#)", (message, reason) => {
  expect(() => parseSubblock(message)).toThrow(reason);
});
