import { expect, test } from "vitest";

import { ENTRIES_2 } from "../../../src/opstack/chain/switches.ts";
import { OPEN_MAX, SUPERSEDED } from "../../../src/opstack/sidecar/offers.ts";
import { campaignSize } from "../../support/campaignSize.ts";
import { payloadOf } from "./opNode.ts";
import { randomOf, World } from "./world.ts";

function chainOf(...names: readonly string[]): World {
  const world = new World();
  world.forks = { [ENTRIES_2]: 0 };
  for (const name of names) world.add(name);
  world.begin();
  return world;
}

test("TURN-2, TURN-3: three sequencers build one chain at its block time", async () => {
  const world = chainOf("a", "b", "c");
  await world.run(30);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(27);
  expect(world.isConsistent).toBe(true);
});

test("TURN-1: when the active sequencer dies, another one continues, and the first one catches up", async () => {
  const world = chainOf("a", "b", "c");
  await world.run(10);
  const [first] = world.sets;
  first?.killAll();
  await world.run(10);
  const [stale, ...others] = world.heads;
  expect(Math.min(...others)).toBeGreaterThanOrEqual(16);
  expect(stale).toBeLessThan(12);
  first?.restart();
  await world.run(10);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(26);
  expect(world.isConsistent).toBe(true);
});

test("a block that only its builder accepts is never confirmed, and another sequencer builds instead", async () => {
  const world = new World();
  world.add("a", {
    isSequencer: true,
    spoil: (payload) => {
      const wrong = payloadOf(payload.number, payload.parent, {
        transactions: ["0xbad0"],
        timestamp: payload.timestamp,
      });
      world.wrong.add(wrong.hash);
      return wrong;
    },
  });
  world.add("b");
  world.add("c");
  world.begin();
  await world.run(30);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(20);
  expect(world.isConsistent).toBe(true);
});

test("CHAIN-3: a checker that rejects valid blocks halts only itself", async () => {
  const world = chainOf("a", "b", "c");
  await world.run(5);
  const [broken] = world.sets;
  if (broken !== undefined) broken.execution.isBroken = true;
  await world.run(20);
  expect(broken?.halt.reason).toMatch(/is invalid/);
  expect(Math.min(...world.heads.slice(1))).toBeGreaterThanOrEqual(20);
});

test("the chain stalls while Crema is unavailable, then catches up", async () => {
  const world = chainOf("a", "b", "c");
  await world.run(10);
  world.ledger.isDown = true;
  await world.run(20);
  expect(Math.max(...world.heads)).toBeLessThanOrEqual(11);
  world.ledger.isDown = false;
  await world.run(30);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(56);
  expect(world.isConsistent).toBe(true);
});

test("TURN-2: in an outage, a sidecar pursues a bounded number of op-node's blocks", async () => {
  const world = chainOf("a", "b");
  await world.run(3);
  world.ledger.isDown = true;
  await world.run(2);
  const { session, opNode } = world.sets[0]!;
  const { number, hash, timestamp } = opNode.head;
  const results: unknown[] = [];
  for (let index = 0; index < OPEN_MAX + 2; index++) {
    const payload = payloadOf(number + 1n, hash, { transactions: [`0x0${index}`], timestamp: timestamp + 1n });
    void session!.commit(payload).then((result) => results.push(result));
    await world.run(1);
  }
  expect(session!.offers.inFlight).toBe(OPEN_MAX);
  expect(results).toEqual([SUPERSEDED, SUPERSEDED, SUPERSEDED]);
  world.ledger.isDown = false;
  await world.run(5);
  expect(Math.min(...world.heads)).toBeGreaterThan(Number(number) + 2);
  expect(world.isConsistent).toBe(true);
});

test("a node that is cut off stops at once, and follows again later", async () => {
  const world = chainOf("a", "b", "c");
  await world.run(10);
  const [first] = world.sets;
  if (first !== undefined) first.isCut = true;
  await world.run(15);
  expect(world.heads[0]).toBeLessThanOrEqual(11);
  expect(Math.min(...world.heads.slice(1))).toBeGreaterThanOrEqual(20);
  if (first !== undefined) first.isCut = false;
  await world.run(15);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(35);
  expect(world.isConsistent).toBe(true);
});

test("a sequencer that falls silent is restarted", async () => {
  const world = chainOf("a");
  world.publish({ signatures: 1 });
  await world.run(10);
  const [only] = world.sets;
  if (only !== undefined) only.opNode.isSilent = true;
  await world.run(30);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(35);
});

test("a follower has the same chain without building anything", async () => {
  const world = new World();
  world.add("a");
  world.add("b");
  world.add("reader", { isSequencer: false });
  world.begin();
  await world.run(20);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(17);
  expect(world.isConsistent).toBe(true);
});

test("a chain with an invalid confirmed block halts, and continues from the block that the owner chooses", async () => {
  const world = new World();
  let isSpoiling = false;
  const spoil = (payload: ReturnType<typeof payloadOf>) => {
    if (!isSpoiling) return payload;
    const { number, parent, timestamp } = payload;
    return payloadOf(number, parent, { transactions: ["0xbad0"], timestamp });
  };
  for (const name of ["a", "b", "c"]) world.add(name, { isSequencer: true, spoil });
  world.begin();
  await world.run(10);
  // All checkers have the same bug: they sign a block, and only later find it invalid.
  isSpoiling = true;
  await world.run(2);
  isSpoiling = false;
  const before = world.heads[0] ?? 0;
  for (const set of world.sets) set.halt.begin("derivation has another block", 1);
  await world.run(10);
  expect(Math.max(...world.heads)).toBeLessThanOrEqual(before + 1);
  const good = world.sets[0]?.opNode.blockAt(8n);
  for (const set of world.sets) set.opNode.rewind(8n);
  world.publish({ continueFrom: { number: 8, hash: good?.hash ?? world.genesis.hash } });
  await world.run(30);
  const late = world.add("late", { isSequencer: false });
  void late.start();
  await world.run(10);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(50);
  expect(world.isConsistent).toBe(true);
});

test.for(campaignSize({ short: [1], full: [1, 2, 3, 4, 5, 6, 7, 8] }))(
  "no confirmed block is replaced under random faults (seed %i)",
  async (seed) => {
    const random = randomOf(seed);
    const world = chainOf("a", "b", "c");
    const seen = new Map<bigint, string>();
    const look = (): void => {
      for (const { opNode } of world.sets) {
        for (let number = 1n; number <= opNode.head.number; number++) {
          const hash = opNode.blockAt(number)?.hash ?? "";
          expect(seen.get(number) ?? hash).toBe(hash);
          seen.set(number, hash);
        }
      }
    };
    for (let round = 0; round < campaignSize({ short: 4, full: 12 }); round++) {
      const set = world.sets[random(3)];
      if (set === undefined) continue;
      const fault = random(4);
      if (fault === 0) set.killAll();
      if (fault === 1) set.isCut = true;
      if (fault === 2) world.ledger.isDown = true;
      if (fault === 3) set.opNode.isSilent = true;
      await world.run(1 + random(6));
      if (fault === 0) set.restart();
      set.isCut = false;
      world.ledger.isDown = false;
      await world.run(random(5));
      look();
    }
    const before = Math.max(...world.heads);
    await world.run(20);
    look();
    expect(Math.min(...world.heads)).toBeGreaterThan(before + 10);
  },
);

test("a single sequencer whose block is rejected builds another one", async () => {
  const world = new World();
  let left = 1;
  world.add("a", {
    isSequencer: true,
    spoil: (payload) => {
      if (payload.number !== 5n || left-- <= 0) return payload;
      const { number, parent, timestamp } = payload;
      const wrong = payloadOf(number, parent, { transactions: ["0xbad0"], timestamp });
      world.wrong.add(wrong.hash);
      return wrong;
    },
  });
  world.begin();
  world.publish({ signatures: 1 });
  await world.run(40);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(30);
});
