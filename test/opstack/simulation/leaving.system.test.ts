import { describe, expect, it, vi } from "vitest";

import { Writer } from "../../../src/base/codec/writer.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import * as Draft from "../../../src/opstack/chain/draft.ts";
import type { BlockId } from "../../../src/opstack/chain/entry.ts";
import { submitDraft } from "../../../src/opstack/chain/publication.ts";
import { survey } from "../../../src/opstack/chain/survey.ts";
import { ENTRIES_2, SUSPENDED } from "../../../src/opstack/chain/switches.ts";
import { packBinary } from "../../../src/opstack/payload.ts";
import { payloadOf } from "./opNode.ts";
import { World, type NodeSet } from "./world.ts";

const signal = new AbortController().signal;

/** Two sequencers and a follower, at about block 4. */
async function runningChain() {
  const world = new World();
  world.forks = { [ENTRIES_2]: 0 };
  const [a, b, c] = [world.add("a"), world.add("b"), world.add("c", { isSequencer: false })];
  world.begin();
  await world.run(4.5);
  return { world, a, b, c };
}

/** Stops all sidecars, and lets one sequencer build without a conductor for a while. Returns its newest block. */
async function goOnAlone(world: World, lone: NodeSet, seconds = 10): Promise<BlockId> {
  for (const set of world.sets) set.kill();
  lone.opNode.hasConductor = false;
  await world.run(seconds);
  lone.opNode.hasConductor = true;
  await world.run(1);
  return lone.opNode.head;
}

/** Runs the world until the work is done. */
async function finish<T>(world: World, work: Promise<T>): Promise<T> {
  const outcome = { isDone: false };
  const settled = Promise.allSettled([work]).then(() => (outcome.isDone = true));
  for (let steps = 0; !outcome.isDone && steps < 100; steps++) await world.run(0.1);
  await settled;
  return work;
}

/** What `restart` does up to its signature. The draft passes through a file, as if it were signed elsewhere. */
async function prepare(world: World, from: BlockId): Promise<Draft.Draft> {
  const { chain, owner } = world;
  const { settings, head } = await finish(world, survey(world.ownerClient, chain, 0n, signal));
  const present = expectPresent(settings, "settings").settings;
  const draft = Draft.continuing({ chain, present, notes: [] }, from, { head, surveyMs: 0 });
  return Draft.fromJson(Draft.toJson(Draft.sign(Draft.fromJson(Draft.toJson(draft)), owner)));
}

function submit(world: World, draft: Draft.Draft): Promise<unknown> {
  return finish(world, submitDraft({ client: world.ownerClient, nowMs: () => 0, signal }, draft));
}

async function expectReturn(world: World, from: BlockId): Promise<void> {
  await submit(world, await prepare(world, from));
  await world.run(10);
  expect(Math.min(...world.heads)).toBeGreaterThan(Number(from.number) + 5);
  expect(world.sets.map(({ opNode }) => opNode.blockAt(from.number)?.hash)).toEqual(world.sets.map(() => from.hash));
  expect(world.isConsistent).toBe(true);
  expect(world.sets.flatMap(({ session }) => session?.problems)).toEqual([]);
}

const confirmedNumber = ({ session }: NodeSet): number => Number(session?.confirmed.head.number);
const problemsOf = ({ session }: NodeSet): string => session?.problems.join() ?? "";

describe("a chain that has left Crema", () => {
  it("LEAVE-1, LEAVE-5: confirms nothing while it is suspended, and returns with the blocks that one set built", async () => {
    const { world, a, b, c } = await runningChain();
    world.publish({ forks: { ...world.forks, [SUSPENDED]: 0 } });
    // More blocks than fit in one response.
    const from = await goOnAlone(world, a, 70);
    for (const set of [b, c]) void set.start();
    await world.run(5);
    expect([confirmedNumber(b), b.session?.rollCall.away]).toEqual([4, expect.stringContaining("has left Crema")]);
    void a.start();
    await expectReturn(world, from);
  });

  it("LEAVE-2: stays away although an entry becomes final after the outage, and the lone set starts last", async () => {
    const { world, a, b, c } = await runningChain();
    world.ledger.isDown = true;
    await world.run(2);
    for (const set of world.sets) set.departure.begin();
    // The lone sequencer starts afresh, so its block 5 is not the one that is on its way.
    a.opNode.rebuildsAfterFailure = true;
    await world.run(2);
    const from = await goOnAlone(world, a);
    for (const set of [b, c]) void set.start();
    world.ledger.isDown = false;
    await world.run(25);
    expect([confirmedNumber(b), b.opNode.head.number]).toEqual([5, 5n]);
    expect(b.opNode.head.hash).not.toBe(a.opNode.blockAt(5n)?.hash);
    void a.start();
    await expectReturn(world, from);
    expect(world.sets.map(({ departure }) => departure.sinceMs)).toEqual([undefined, undefined, undefined]);
  });

  it("LEAVE-3: is held by one sidecar's record, even if the others have lost theirs", async () => {
    const { world, b, c } = await runningChain();
    c.departure.begin();
    for (const set of world.sets) set.kill();
    await world.run(3);
    for (const set of world.sets) void set.start();
    await world.run(10);
    expect([confirmedNumber(b), problemsOf(b)]).toEqual([4, expect.stringContaining("c was told")]);
  });

  it("LEAVE-3: does not fork if it left without a word, and its sidecars start before the owner acts", async () => {
    const { world, a, b, c } = await runningChain();
    const from = await goOnAlone(world, a);
    for (const set of [b, c]) void set.start();
    await world.run(8);
    expect(problemsOf(b)).toContain("a may have built blocks without Crema");
    void a.start();
    await world.run(12);
    expect([confirmedNumber(b), problemsOf(b)]).toEqual([4, expect.stringContaining("op-sidecar return")]);
    await expectReturn(world, from);
  });

  it("LEAVE-5: gives a set that is ahead on another branch the blocks that it needs to check the chain", async () => {
    const { world, a, b, c } = await runningChain();
    b.opNode.hasConductor = false;
    const from = await goOnAlone(world, a);
    b.opNode.hasConductor = true;
    for (const set of world.sets) void set.start();
    const blocks = a.answers.blocks.bind(a.answers);
    vi.spyOn(a.answers, "blocks").mockImplementation((newest, _count, until) => blocks(newest, 3, until));
    await submit(world, await prepare(world, from));
    await world.run(3);
    expect(b.opNode.head.number).toBeGreaterThan(from.number);
    expect([(await b.execution.payload(from.hash))?.hash, c.opNode.head.hash]).toEqual([from.hash, from.hash]);
    // Nothing is confirmed until the operator has decided about the other branch.
    expect(confirmedNumber(a)).toBe(Number(from.number));
  });

  it("LEAVE-5: takes no block from a peer unless it has the hash that its child names", async () => {
    const { world, a, b, c } = await runningChain();
    const from = await goOnAlone(world, a);
    for (const set of world.sets) void set.start();
    const forged = payloadOf(from.number, b.opNode.head.hash, { transactions: [], timestamp: 1n });
    const envelope: unknown = JSON.parse(JSON.stringify(forged.envelope).replace(forged.hash, from.hash));
    const body = expectPresent(packBinary({ ...forged, envelope }), "a body");
    const lie = new Writer().list([body], (writer, each) => writer.bytes(each)).finish();
    vi.spyOn(a.answers, "blocks").mockResolvedValue(lie);
    await submit(world, await prepare(world, from));
    await world.run(8);
    expect([b.opNode.head.number, problemsOf(c)]).toEqual([4n, expect.stringContaining("does not have the hash")]);
  });
});

describe("LEAVE-3: a chain that has only paused", () => {
  it("goes on without a dead checker after at most the length of the pause", async () => {
    const { world, a, b, c } = await runningChain();
    a.killAll();
    for (const set of [b, c]) set.kill();
    await world.run(10);
    for (const set of [b, c]) void set.start();
    await world.run(14);
    expect(confirmedNumber(b)).toBeGreaterThan(8);
  });

  it("goes on at once if one sidecar has been running throughout", async () => {
    const { world, a, b } = await runningChain();
    await world.run(5);
    a.killAll();
    b.kill();
    await world.run(20);
    void b.start();
    await world.run(4);
    expect(confirmedNumber(b)).toBeGreaterThan(11);
  });
});

describe("LEAVE-4: a restart", () => {
  it("publishes nothing if the head has moved since the draft", async () => {
    const { world, a } = await runningChain();
    const draft = await prepare(world, a.opNode.head);
    await world.run(2);
    await expect(submit(world, draft)).rejects.toThrow(/moved from block 4 to block 6.*Nothing was published/);
    await world.run(2);
    expect(confirmedNumber(a)).toBeGreaterThan(7);
  });

  it("loses no block that is confirmed at the last moment, and works when it is repeated", async () => {
    const { world, a } = await runningChain();
    const draft = await prepare(world, a.opNode.head);
    // Crema's leaders hold back the block entries, and then include them just ahead of the owner's.
    world.ledger.arrange = (waiting) => (waiting.some(([kind]) => kind === 1) ? waiting : []);
    await world.run(1);
    await expect(submit(world, draft)).rejects.toThrow(/moved from block 4 to block 5.*suspended now/);
    world.ledger.arrange = (waiting) => waiting;
    await world.run(3);
    expect(world.heads).toEqual([5, 5, 5]);
    await expectReturn(world, a.opNode.head);
    expect(a.session?.confirmed.serial).toBe(2);
  });
});
