import { randomBytes } from "node:crypto";

import { expect, test } from "vitest";

import { toHex } from "../../../src/base/codec/hex.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import * as Entry from "../../../src/opstack/chain/entry.ts";
import { ENTRIES_2 } from "../../../src/opstack/chain/switches.ts";
import { POSTED_BYTES_MAX } from "../../../src/opstack/sidecar/delivery.ts";
import { World } from "./world.ts";

const LARGE = toHex(randomBytes(270_000));

/** Two sequencers and a follower. The pool of both sequencers has a large transaction for block 5. */
function chainOf(forks: World["forks"] = { [ENTRIES_2]: 0 }) {
  const world = new World();
  world.forks = forks;
  world.forced.set(5n, LARGE);
  const [a, b, c] = [world.add("a"), world.add("b"), world.add("c", { isSequencer: false })];
  world.begin();
  return { world, a, b, c };
}

function partsIn({ ledger }: World, number: bigint): readonly Entry.PartEntry[] {
  const entries = ledger.blocks.flatMap(({ data }) => data.map(Entry.decode));
  return entries.flatMap((entry) => (entry?.kind === "part" && entry.number === number ? [entry] : []));
}

function expectLargeBlock(world: World, lowest: number): void {
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(lowest);
  expect(world.isConsistent).toBe(true);
  expect(world.sets[2]?.opNode.blockAt(5n)?.fields.executionPayload.transactions.includes(LARGE)).toBe(true);
}

test("PART-3, PART-5: a large block is submitted once, and a small one takes one transaction", async () => {
  const { world } = chainOf();
  await world.run(10);
  expectLargeBlock(world, 9);
  expect([4n, 5n, 6n].map((number) => partsIn(world, number).length)).toEqual([1, 3, 1]);
});

test("PART-5: a slow lane, shared by sequencers that keep building new blocks, still carries a large block", async () => {
  const { world } = chainOf();
  for (const { opNode } of world.sets) opNode.rebuildsAfterFailure = true;
  let nextMs = 0;
  world.ledger.arrange = (waiting) => {
    const small = waiting.filter(({ length }) => length < 1_000);
    const large = waiting.find(({ length }) => length >= 1_000);
    if (large === undefined || world.scheduler.nowMs < nextMs) return small;
    nextMs = world.scheduler.nowMs + 7_000;
    return [...small, large];
  };
  await world.run(55);
  expectLargeBlock(world, 20);
});

test("PART-4: the standby takes over from a sequencer that dies between two parts, and a restarted reader agrees", async () => {
  const { world, a, c } = chainOf();
  world.ledger.arrange = (waiting) =>
    waiting.filter((data) => {
      const entry = Entry.decode(data);
      return entry?.kind !== "part" || entry.index < 2 || entry.signatures[0]?.checker !== 0;
    });
  await world.run(6);
  expect([world.heads, partsIn(world, 5n).length]).toEqual([[4, 4, 4], 2]);
  a.killAll();
  c.kill();
  c.opNode.setSafe(4n);
  void c.start();
  await world.run(5);
  world.ledger.arrange = (waiting) => waiting;
  a.restart();
  await world.run(5);
  expectLargeBlock(world, 14);
});

test("a sidecar corrects a limit that an endpoint has overstated", async () => {
  const { world } = chainOf();
  world.ledger.statedBytesMax = 2 * 1024 * 1024;
  await world.run(10);
  expectLargeBlock(world, 9);
});

test("PART-1: a block that is too large for format 1 names the remedy, which works", async () => {
  const { world, a } = chainOf({});
  await world.run(14);
  expect(world.heads).toEqual([4, 4, 4]);
  expect(expectPresent(a.session, "a session").problems.join()).toMatch(/too large for Crema.*--entry-format 2/);
  world.publish({ forks: { [ENTRIES_2]: 0 } });
  await world.run(8);
  expectLargeBlock(world, 15);
});

test("PART-1: the format changes with the block that has the time in the settings", async () => {
  const { world } = chainOf({ [ENTRIES_2]: Number(new World().genesis.timestamp) + 4 });
  await world.run(10);
  expectLargeBlock(world, 9);
  expect([3n, 4n].map((number) => partsIn(world, number).length)).toEqual([0, 1]);
});

test("PART-6: a block that op-node's RPC server does not take reaches it through the execution client", async () => {
  const { world, b, c } = chainOf();
  // One sequencer is enough, and keeps the test short.
  b.opNode.stop();
  world.forced.set(5n, toHex(new Uint8Array(POSTED_BYTES_MAX / 2)));
  await world.run(12);
  expect(c.opNode.head.number).toBeGreaterThanOrEqual(11n);
});
