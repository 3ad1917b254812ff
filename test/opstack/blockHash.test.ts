import { Wallet } from "ethers";
import { describe, expect, it } from "vitest";

import { fromHex, toHex } from "../../src/base/codec/hex.ts";
import { hashOf, rootOf } from "../../src/opstack/blockHash.ts";
import { parsePayload } from "../../src/opstack/payload.ts";
import { recordedBlocks } from "./recordedBlocks.ts";

describe("the hash of a payload's contents", () => {
  const blocks = recordedBlocks();

  it("matches the hash that op-geth computed", () => {
    expect(blocks.length).toBeGreaterThan(4);
    for (const block of blocks) expect(hashOf(block)).toBe(block.hash);
  });

  it("changes when any field changes", () => {
    const [block] = blocks;
    const { executionPayload, ...rest } = structuredClone(block?.envelope) as {
      readonly executionPayload: Readonly<Record<string, string | readonly string[]>>;
    };
    const changed = Object.entries(executionPayload).flatMap(([name, value]) => {
      if (typeof value !== "string" || name === "blockHash") return [];
      const other = value === "0x" ? "0x00" : value.replace(/.$/, (digit) => (digit === "1" ? "2" : "1"));
      return [{ ...rest, executionPayload: { ...executionPayload, [name]: other } }];
    });
    const one = { ...rest, executionPayload: { ...executionPayload, transactions: ["0x7e"] } };
    const noRoot = { executionPayload };
    for (const each of [...changed, one, noRoot]) {
      const payload = parsePayload(each);
      expect(payload).toBeDefined();
      expect(payload && hashOf(payload)).not.toBe(block?.hash);
    }
    expect(changed.length).toBe(14);
  });

  it("covers hundreds of transactions", async () => {
    const wallet = new Wallet("0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80");
    const transfer = { type: 2, chainId: 31337, to: wallet.address, gasLimit: 21_000n };
    const fees = { maxFeePerGas: 2_000_000_000n, maxPriorityFeePerGas: 1n };
    const transactions: Uint8Array[] = [];
    for (let nonce = 0; nonce < 300; nonce++) {
      transactions.push(fromHex(await wallet.signTransaction({ ...transfer, ...fees, nonce, value: nonce })));
    }
    // The expected value comes from an anvil block with the same transactions.
    expect(toHex(rootOf(transactions))).toBe("0xa7a88b60c456a95771df9d74a745ff5154b25fb7cc5d8555b85a4bd072e66f08");
  });
});
