import { describe, expect, it } from "vitest";

import { continueChain } from "../../../src/opstack/chain/continuation.ts";
import type { BlockId } from "../../../src/opstack/chain/entry.ts";
import { blockId } from "./namespace.ts";

const confirmed = Array.from({ length: 11 }, (_, number) => blockId(BigInt(number + 10)));
const survey = { head: confirmed.at(-1), blocks: new Map(confirmed.map((block) => [block.number, block])) };
const onL1 = (number: bigint): BlockId => (number < 15n ? blockId(number) : blockId(number, "derived"));

/** An op-node with these heads, whose chain diverges from the confirmed one at block 15. */
const choose = (safe: BlockId, unsafe: BlockId, choice?: bigint, found: typeof survey | { head: undefined } = survey) =>
  continueChain({ blocks: new Map(), ...found }, { safe, unsafe }, choice, (number) =>
    Promise.resolve(onL1(number).hash),
  );

describe("CHAIN-5: after a halt, a chain continues from", () => {
  it("the newest confirmed block that op-node has, if L1 agrees", async () => {
    expect(await choose(blockId(12n), blockId(20n))).toMatchObject({ from: blockId(20n), lost: undefined });
    const behind = await choose(blockId(12n), blockId(18n));
    expect(behind).toMatchObject({ from: blockId(18n), lost: { first: 19n, last: 20n } });
  });

  it("L1's block if L1 disagrees, losing all confirmed blocks that differ", async () => {
    const { from, lost } = await choose(onL1(17n), onL1(17n));
    expect(from).toEqual(onL1(17n));
    expect(lost).toEqual({ first: 15n, last: 20n });
  });

  it("L1's block if L1 is ahead of Crema", async () => {
    expect(await choose(blockId(25n), blockId(26n))).toMatchObject({ from: blockId(25n) });
  });

  it("L1's block if op-node's latest block was never confirmed", async () => {
    expect(await choose(blockId(12n), blockId(19n, "stray"))).toMatchObject({
      from: blockId(12n),
      lost: { first: 13n, last: 20n },
    });
  });

  it("op-node's latest block if no block was confirmed", async () => {
    const { from, lost } = await choose(blockId(3n), blockId(5n), undefined, { head: undefined });
    expect([from, lost]).toEqual([blockId(5n), undefined]);
  });

  it("the block that the owner chooses, unless L1 is past it or it is unknown", async () => {
    expect(await choose(blockId(12n), blockId(20n), 14n)).toMatchObject({
      from: blockId(14n),
      lost: { first: 15n, last: 20n },
    });
    await expect(choose(blockId(12n), blockId(20n), 11n)).rejects.toThrow("L1 already has block 12");
    await expect(choose(blockId(12n), blockId(20n), 21n)).rejects.toThrow("neither confirmed nor");
  });
});
