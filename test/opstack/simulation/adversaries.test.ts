import { expect, test, vi } from "vitest";

import { toHex } from "../../../src/base/codec/hex.ts";
import { signEd25519 } from "../../../src/base/crypto/ed25519.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { sleep } from "../../../src/base/runtime/clock.ts";
import * as Entry from "../../../src/opstack/chain/entry.ts";
import { pack, type Payload } from "../../../src/opstack/payload.ts";
import type { Attestation } from "../../../src/opstack/sidecar/attestation.ts";
import type { OfferResult } from "../../../src/opstack/sidecar/offers.ts";
import { submitterOf } from "../../../src/sdk/transactions/lease.ts";
import { campaignSize } from "../../support/campaignSize.ts";
import { signLoosely } from "./looseSignature.ts";
import { payloadOf } from "./opNode.ts";
import { randomOf, World, type NodeSet } from "./world.ts";

const never = new AbortController().signal;

/** A checker's signature request: its op-node's block with only its own signature. */
function requestOf(world: World, from: NodeSet, payload: Payload): Uint8Array {
  const { number, parent, hash } = payload;
  const settings = expectPresent(from.session?.confirmed.settings?.hash, "settings");
  const statement = { number, parent, hash, settings, body: pack(payload) };
  const checker = world.sets.indexOf(from);
  const signature = signEd25519(from.seed, Entry.blockMessage(world.chain, statement, checker));
  return Entry.encode({ kind: "block", ...statement, signatures: [{ checker, signature }] });
}

function childOf(parent: Payload, text: string): Payload {
  const transactions = [toHex(new TextEncoder().encode(text))];
  return payloadOf(parent.number + 1n, parent.hash, { transactions, timestamp: parent.timestamp + 1n });
}

test("CHAIN-2: a checker whose signatures readers reject does not stop the chain", async () => {
  const world = new World();
  const attest = (request: Uint8Array): Attestation | undefined => {
    const entry = Entry.decode(request);
    if (entry?.kind !== "block") return undefined;
    const signature = signLoosely(liar.seed, Entry.blockMessage(world.chain, entry, entry.signatures[0]?.checker ?? 0));
    return { kind: "signed", signature: { checker: 2, signature } };
  };
  world.add("a");
  world.add("b");
  const liar = world.add("liar", { isSequencer: false, attest });
  world.begin();
  await world.run(20);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(17);
});

test("an op-node that was restored from a backup gets the missing blocks", async () => {
  const world = new World();
  for (const name of ["a", "b"]) world.add(name);
  const reader = world.add("reader", { isSequencer: false });
  world.begin();
  await world.run(20);
  reader.opNode.setSafe(3n);
  reader.opNode.rewind(5n);
  await world.run(10);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(27);
  expect(world.isConsistent).toBe(true);
});

test("CHAIN-7: a reader does not start if Crema has pruned the settings before its first block", async () => {
  const world = new World();
  for (const name of ["a", "b"]) world.add(name);
  world.begin();
  await world.run(5);
  world.ledger.oldest = 20;
  const late = world.add("late", { isSequencer: false });
  void late.start();
  await world.run(5);
  expect(late.session).toBeUndefined();
  world.ledger.oldest = 0;
  await world.run(5);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(12);
});

test("CHAIN-3: blocks that op-node drops in an L1 reorg are checked again", async () => {
  const world = new World();
  for (const name of ["a", "b"]) world.add(name);
  const reader = world.add("reader", { isSequencer: false });
  world.begin();
  await world.run(10);
  reader.opNode.setSafe(3n);
  world.wrong.add(expectPresent(reader.opNode.blockAt(6n), "block 6").hash);
  reader.opNode.rewind(5n);
  await world.run(5);
  expect(reader.halt.reason).toMatch(/block 6 is invalid/);
  expect(reader.opNode.head.number).toBe(5n);
});

test("CHAIN-5: a reader that starts later receives no abandoned blocks", async () => {
  const world = new World();
  for (const name of ["a", "b", "c"]) world.add(name);
  world.begin();
  await world.run(10);
  const [first] = world.sets;
  const blocks = Array.from({ length: 8 }, (_, number) =>
    expectPresent(first?.opNode.blockAt(BigInt(number)), "a block"),
  );
  const onL1 = childOf(expectPresent(blocks[7], "block 7"), "what L1 has");
  for (const { opNode, execution } of world.sets) {
    void execution.check(onL1);
    opNode.derive(onL1);
  }
  world.publish({ continueFrom: { number: 8, hash: onL1.hash } });
  await world.run(10);
  const late = world.add("late", { isSequencer: false });
  void late.start();
  await world.run(5);
  expect(late.opNode.blockAt(8n)?.hash ?? onL1.hash).toBe(onL1.hash);
  for (const block of [...blocks.slice(1), onL1]) {
    void late.execution.check(block);
    late.opNode.derive(block);
  }
  await world.run(10);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(25);
  expect(world.isConsistent).toBe(true);
});

test("CHAIN-3: a sidecar halts when L1 and the namespace disagree on a block", async () => {
  const world = new World();
  for (const name of ["a", "b"]) world.add(name);
  const reader = world.add("reader", { isSequencer: false });
  world.begin();
  await world.run(10);
  reader.opNode.derive(childOf(expectPresent(reader.opNode.blockAt(4n), "block 4"), "what L1 has"));
  await world.run(5);
  expect(reader.halt.reason).toMatch(/L1 and Crema disagree on block 5/);
  expect(Math.min(...world.heads.slice(0, 2))).toBeGreaterThanOrEqual(13);
});

test("a block waits if op-node receives its parent over p2p before the sidecar has read it", async () => {
  const world = new World();
  for (const name of ["a", "b"]) world.add(name);
  world.begin();
  await world.run(5.5);
  const { session, opNode } = expectPresent(world.sets[0], "a set");
  const parent = childOf(opNode.head, "from p2p");
  let offerResult: OfferResult | undefined;
  void session?.commit(childOf(parent, "on top")).then((decided) => {
    offerResult = decided;
  });
  await world.run(0.2);
  expect(offerResult).toBeUndefined();
  await world.run(3);
  expect(offerResult?.kind).not.toBe("confirmed");
});

test("a halted sidecar forwards no blocks", async () => {
  const world = new World();
  for (const name of ["a", "b"]) world.add(name);
  const reader = world.add("reader", { isSequencer: false });
  world.begin();
  await world.run(10);
  reader.halt.begin("Crema has forked", 1);
  const before = reader.opNode.head.number;
  await world.run(10);
  expect(reader.opNode.head.number).toBe(before);
});

test("CHAIN-2: one checker cannot keep another busy with many blocks", async () => {
  const world = new World();
  for (const name of ["a", "b", "c"]) world.add(name);
  world.begin();
  await world.run(5);
  const [honest, , thief] = world.sets;
  if (honest?.session === undefined || thief === undefined) throw new Error("expected both sidecars to be running");
  const check = vi.spyOn(honest.execution, "check");
  const { head } = honest.opNode;
  const flood = Array.from({ length: 50 }, (_, i) => requestOf(world, thief, childOf(head, `flood ${String(i)}`)));
  const { attester } = honest.session;
  const answers = Promise.all(flood.map((request) => attester.attest(request, never)));
  await world.run(0.5);
  expect((await answers).filter(({ kind }) => kind === "signed").length).toBeLessThanOrEqual(1);
  expect(check.mock.calls.length).toBeLessThanOrEqual(4);
  await world.run(10);
  expect(Math.min(...world.heads)).toBeGreaterThanOrEqual(13);
});

test("a sidecar does not stop a sequencer that is no longer a checker", async () => {
  const world = new World();
  for (const name of ["a", "b", "former"]) world.add(name);
  world.begin();
  await world.run(5);
  const [, , former] = world.sets;
  if (former === undefined) throw new Error("expected three sets");
  const stop = vi.spyOn(former.opNode, "stopSequencer");
  const checkers = world.sets.slice(0, 2).map(({ name, seed }) => ({ name, key: toHex(submitterOf(seed)) }));
  world.publish({ checkers });
  await world.run(5);
  // The head would change meanwhile, and hide that blocks are rejected.
  world.ledger.isDown = true;
  await world.run(15);
  expect(stop).not.toHaveBeenCalled();
});

/** A Byzantine checker: it sends false responses, submits fabricated blocks, replays entries and floods its peers. */
async function misbehave(world: World, liar: NodeSet, random: (below: number) => number): Promise<void> {
  for (;;) {
    await sleep(liar.clock, 50 + random(400));
    const honest = expectPresent(world.sets[random(2)], "an honest checker");
    const action = random(3);
    if (action === 0) {
      const payload = childOf(honest.opNode.head, `liar ${String(random(1_000_000))}`);
      const request = requestOf(world, liar, payload);
      const answer = await honest.session?.attester.attest(request, never);
      const entry = Entry.decode(request);
      if (answer?.kind !== "signed" || entry?.kind !== "block") continue;
      const submit = (): void => {
        world.ledger.write(Entry.encode({ ...entry, signatures: [...entry.signatures, answer.signature] }));
      };
      // This can happen long after the block was decided.
      if (random(2) === 0) submit();
      else liar.clock.setTimer(random(5_000), submit);
    } else if (action === 1) {
      const seen = world.ledger.blocks.flatMap(({ data }) => data);
      const entry = Entry.decode(expectPresent(seen[random(seen.length)], "an entry"));
      if (entry?.kind === "settings") world.ledger.write(Entry.encode({ ...entry, counter: random(1_000) }));
      if (entry?.kind === "block")
        world.ledger.write(Entry.encode({ ...entry, signatures: entry.signatures.toReversed() }));
    } else {
      for (let i = 0; i < 20; i++) {
        const request = requestOf(world, liar, childOf(honest.opNode.head, `flood ${String(random(1_000_000))}`));
        void honest.session?.attester.attest(request, never);
      }
    }
  }
}

test.for(campaignSize({ short: [1], full: [1, 2, 3] }))(
  "one dishonest checker and malicious Crema leaders cannot stall the chain for long (seed %i)",
  async (seed) => {
    const random = randomOf(seed);
    const world = new World();
    const attest = (request: Uint8Array): Attestation | undefined => {
      const entry = Entry.decode(request);
      const kind = random(4);
      if (entry?.kind !== "block" || kind === 0) return undefined;
      if (kind === 1) return { kind: "refused", reason: "no", isFinal: random(2) === 0 };
      const message = Entry.blockMessage(world.chain, entry, entry.signatures[0]?.checker ?? 0);
      const signature = kind === 2 ? new Uint8Array(64) : signLoosely(liar.seed, message);
      return { kind: "signed", signature: { checker: 2, signature } };
    };
    world.add("a");
    world.add("b");
    const liar = world.add("liar", { isSequencer: true, attest });
    world.begin();
    await world.run(3);
    // A leader can omit and reorder transactions at will.
    world.ledger.arrange = (waiting) => waiting.filter(() => random(3) > 0).sort(() => random(3) - 1);
    void misbehave(world, liar, random);
    const seconds = campaignSize({ short: 12, full: 40 });
    let longestMs = 0;
    let sinceMs = world.scheduler.nowMs;
    let before = Math.min(...world.heads.slice(0, 2));
    for (let i = 0; i < 10 * seconds; i++) {
      await world.run(0.1);
      const head = Math.min(...world.heads.slice(0, 2));
      if (head > before) sinceMs = world.scheduler.nowMs;
      before = head;
      longestMs = Math.max(longestMs, world.scheduler.nowMs - sinceMs);
    }
    expect(longestMs).toBeLessThan(4_000);
    expect(before).toBeGreaterThanOrEqual(seconds - 2);
    expect(world.isConsistent).toBe(true);
  },
);
