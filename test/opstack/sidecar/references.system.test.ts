import { expect, onTestFinished, test, vi } from "vitest";

import { Writer } from "../../../src/base/codec/writer.ts";
import { keccakHash, ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { sleep } from "../../../src/base/runtime/clock.ts";
import { invalid, unknown, VALID, type BlockCheck, type Unknown } from "../../../src/opstack/checks/blockCheck.ts";
import { attributesDeposit } from "../../../src/opstack/checks/deposits.ts";
import { attributesIn } from "../../../src/opstack/checks/l1Attributes.ts";
import { References } from "../../../src/opstack/checks/references.ts";
import { parsePayload, type Payload } from "../../../src/opstack/payload.ts";
import type { OpNode } from "../../../src/opstack/sidecar/opNode.ts";
import { Session, type SessionPorts } from "../../../src/opstack/sidecar/session.ts";
import { QUICK_REBUILDS } from "../../../src/opstack/sidecar/watchdog.ts";
import { payloadOf } from "../simulation/opNode.ts";
import { World, type NodeSet } from "../simulation/world.ts";

/** This block can be judged only against a reference with the same L1 origin. */
const FORK = 3n;

interface Role {
  readonly builds?: "sequencer" | "references";
  /** How many times op-node builds the fork's block with the old L1 origin, before it sees the next one. */
  readonly staleBuilds?: number;
  /** Whether the sidecar sees a config update in the next L1 origin, and so has a valid block built again. */
  readonly looksAhead?: boolean;
  readonly stopMs?: number;
  readonly ifConfirmed?: NonNullable<Unknown["ifConfirmed"]>;
}

function childOf(parent: Payload, builder: string, sequenceNumber: bigint): Payload {
  const data = new Writer().u32(0x440a5e20).u64(0n).u64(sequenceNumber).fixed(new Uint8Array(80), 80);
  const origin = new Uint8Array(64).fill(Number(sequenceNumber));
  const transactions = [attributesDeposit(ZERO_HASH, sequenceNumber, data.fixed(origin, 64).finish())];
  const { envelope } = payloadOf(parent.number + 1n, parent.hash, { transactions, timestamp: parent.timestamp + 1n });
  const { executionPayload, ...rest } = envelope as { readonly executionPayload: object };
  const blockHash = keccakHash(new TextEncoder().encode(`${parent.hash} ${builder} ${String(sequenceNumber)}`));
  const block = parsePayload({ ...rest, executionPayload: { ...executionPayload, transactions, blockHash } });
  return expectPresent(block, "a payload");
}

const isNewOrigin = ({ fields }: Payload): boolean =>
  attributesIn(fields.executionPayload.transactions[0] ?? "0x")?.sequenceNumber === 0n;

function checkOf(references: References, { ifConfirmed = VALID, looksAhead = false }: Role): BlockCheck {
  return {
    check: (payload) => {
      const own = references.on(payload.parent);
      const isComparable = own.some((reference) => isNewOrigin(reference) === isNewOrigin(payload));
      if (payload.number === FORK && looksAhead) references.needNextOrigin(payload.parent);
      if (payload.number !== FORK || isComparable) return Promise.resolve(VALID);
      if (own.length > 0 && isNewOrigin(payload)) references.needNextOrigin(payload.parent);
      return Promise.resolve({ ...unknown("it needs a reference block", "reference"), ifConfirmed });
    },
  };
}

/** Like op-node, this sequencer builds a block again only after a stop, and cannot stop while it waits for an answer. */
function sequencerOf(set: NodeSet, { staleBuilds = 0, stopMs }: Role, stops: string[]): OpNode {
  const { opNode, clock } = set;
  let [isActive, stale] = [false, staleBuilds];
  let block: Payload | undefined;
  let answer: Promise<unknown> | undefined;
  async function run(): Promise<void> {
    for (;;) {
      await sleep(clock, 50);
      const { head } = opNode;
      if (!isActive || clock.wallMs() < Number(head.timestamp + 1n) * 1_000) continue;
      if (block?.parent !== head.hash)
        block = childOf(head, set.name, head.number + 1n === FORK && stale-- > 0 ? 1n : 0n);
      const offered = block;
      answer = set.session
        ?.commit(offered)
        .then(({ kind }) => (kind === "confirmed" ? opNode.post(offered) : undefined));
      await answer;
    }
  }
  void run();
  return {
    status: () => opNode.status(),
    post: (payload) => opNode.post(payload),
    reset: () => opNode.reset(),
    isSequencing: () => Promise.resolve(isActive),
    startSequencer: () => Promise.resolve(void (isActive = true)),
    stopSequencer: async () => {
      await answer;
      stops.push(set.name);
      [isActive, block] = [false, undefined];
      if (stopMs !== undefined) await sleep(clock, stopMs);
    },
  };
}

function chainOf(roles: Readonly<Record<string, Role>>) {
  const world = new World();
  const stops: string[] = [];
  const changes = new Map<unknown, Partial<SessionPorts>>();
  for (const [name, role] of Object.entries(roles)) {
    const set = world.add(name, { isSequencer: role.builds !== undefined });
    const references = new References();
    const [check, opNode] = [checkOf(references, role), sequencerOf(set, role, stops)];
    changes.set(set.opNode, { references, check, opNode, isReferenceOnly: role.builds === "references" });
  }
  const begin = Session.begin.bind(Session);
  const spy = vi.spyOn(Session, "begin");
  spy.mockImplementation((ports, ...rest) => begin({ ...ports, ...changes.get(ports.opNode) }, ...rest));
  onTestFinished(() => spy.mockRestore());
  world.begin();
  const session = (index: number): Session => expectPresent(world.sets[index]?.session, "a session");
  return { world, stops, session };
}

test("a checker with referenceOnly signs at a fork, and never submits, even when it is first and the sequencer is gone", async () => {
  const { world, session } = chainOf({ checker: { builds: "references" }, sequencer: { builds: "sequencer" } });
  await world.run(4.5);
  expect([world.heads, session(0).confirmed.state.submitter]).toEqual([[4, 4], 1]);
  const [, sequencer] = world.sets;
  vi.spyOn(expectPresent(sequencer?.session, "a session"), "commit").mockReturnValue(new Promise(() => undefined));
  await world.run(3);
  expect(world.heads).toEqual([4, 4]);
});

test.each(["sequencer", "references"] as const)(
  "DERIVE-8: a %s op-node with the old L1 origin builds again, within a block time",
  async (builds) => {
    const { world, stops } = chainOf({ first: { builds: "sequencer" }, late: { builds, staleBuilds: 2 } });
    await world.run(Number(FORK) + 1);
    expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(Number(FORK));
    expect([stops, world.isConsistent]).toEqual([["late", "late"], true]);
  },
);

test("DERIVE-8: a sequencer goes on at once if its first block is confirmed while it stops", async () => {
  const { world, stops } = chainOf({
    first: { builds: "sequencer", staleBuilds: 1, looksAhead: true, stopMs: 600 },
    checker: { builds: "references", staleBuilds: 1 },
  });
  await world.run(Number(FORK) + 2);
  expect([stops, world.isConsistent]).toEqual([["first"], true]);
  expect(Math.min(...world.heads)).toBeGreaterThan(Number(FORK));
});

test("DERIVE-8: an op-node whose L1 node lags for over a minute is restarted ever more rarely, until the chain goes on", async () => {
  const staleBuilds = QUICK_REBUILDS + 2;
  const { world, stops } = chainOf({ first: { builds: "sequencer" }, late: { builds: "references", staleBuilds } });
  await world.run(72);
  expect(stops.filter((name) => name === "late").length).toBeLessThan(staleBuilds);
  expect(Math.min(...world.heads)).toBeLessThan(Number(FORK));
  await world.run(8);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(Number(FORK));
});

test("a checker without a reference block says why the chain has stalled", async () => {
  const { world, session } = chainOf({ sequencer: { builds: "sequencer" }, follower: {} });
  await world.run(8);
  expect(session(1).doubt).toMatchObject({ block: FORK, cause: "reference" });
  expect(session(1).problems).toContain("block 3 cannot be judged: it needs a reference block");
});

test("DERIVE-10: a reader passes a fork at once, but halts at a change that nothing explains", async () => {
  const sequencer: Role = { builds: "sequencer" };
  const ifConfirmed = invalid("DERIVE-4", "a deposit is not from L1");
  const { world, session } = chainOf({ a: sequencer, b: sequencer, reader: {}, suspicious: { ifConfirmed } });
  await world.run(Number(FORK) + 0.9);
  expect(world.heads).toEqual([3, 3, 3, 2]);
  await world.run(4);
  expect([session(2).doubt, session(2).problems]).toEqual([undefined, []]);
  expect(world.sets.map(({ halt }) => halt.isActive)).toEqual([false, false, false, true]);
});
