import { describe, expect, it } from "vitest";

import { Bandwidth, DEBT_MS_MAX, RESERVE_MS } from "../../../src/node/mempool/bandwidth.ts";
import { ENTRY_BYTES } from "../../../src/node/mempool/mempool.ts";
import { withHashes } from "../../../src/node/mempool/openPayload.ts";
import type { Lease } from "../../../src/protocol/Lease.ts";
import * as Payload from "../../../src/protocol/Payload.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";
import type { Transaction } from "../../../src/protocol/Transaction.ts";
import { manualClock } from "../../support/manualClock.ts";

const RATE = 80_000;
const MEMBERS = 4;
const BLOCK_MS = 100;
const namespace = NamespaceId(5n);
const lease: Lease = {
  id: 1n,
  namespace,
  submitter: new Uint8Array(32),
  bytesPerSecond: 20_000,
  fromMs: 0n,
  untilMs: 0n,
};

/** Four members whose accepted transactions become final in the next block. */
function createNetwork() {
  const clock = manualClock();
  const nodes = Array.from({ length: MEMBERS }, () => new Bandwidth(clock, RATE));
  for (const node of nodes) node.shareAmong(MEMBERS);
  const pending: Transaction[] = [];
  const paid: Transaction[] = [];
  const waiting = nodes.map(() => 0);
  const submit = (node: number, sender: string, bytes: number, use?: Lease): boolean => {
    const charge = nodes[node]?.find({ sender, bytes, lease: use, waitingBytes: waiting[node] ?? 0 });
    if (charge === undefined) return false;
    charge();
    waiting[node] = (waiting[node] ?? 0) + bytes + ENTRY_BYTES;
    pending.push({ namespace, envelope: new Uint8Array(bytes) });
    return true;
  };
  const finalize = (): void => {
    clock.advance(BLOCK_MS);
    const payload = Payload.fromTransactions([...pending.splice(0), ...paid]);
    const opened = withHashes(Payload.encode(payload), payload);
    for (const node of nodes) node.finalized(opened, paid);
    paid.length = 0;
    waiting.fill(0);
  };
  /** Calls `act` before every block, and returns the sum of its results per second. */
  const run = (seconds: number, act: (block: number) => number): number => {
    let sum = 0;
    for (let block = 0; block < (seconds * 1_000) / BLOCK_MS; block++) {
      sum += act(block);
      finalize();
    }
    return sum / seconds;
  };
  /** Submits until the node refuses, and returns the cost of what it accepted. */
  const flood = (node: number, sender: () => string, bytes: number, use?: Lease): number => {
    let cost = 0;
    while (submit(node, sender(), bytes, use)) cost += bytes + ENTRY_BYTES;
    return cost;
  };
  return { clock, pending, paid, submit, finalize, run, flood };
}

let strangers = 0;
const anyone = (): string => String((strangers += 1));

describe("traffic without a lease", () => {
  it.each([
    { nodes: [0], bytes: 8 },
    { nodes: [0, 1, 2, 3], bytes: 8 },
    { nodes: [0, 1, 2, 3], bytes: 200_000 },
  ])("FREE-1: gets the free rate and no more (nodes $nodes, $bytes bytes each)", ({ nodes, bytes }) => {
    const { run, flood } = createNetwork();
    const act = (): number => nodes.reduce((sum, node) => sum + flood(node, anyone, bytes), 0);
    run(20, act);
    const rate = run(120, act);
    expect(rate).toBeGreaterThan(0.9 * RATE);
    expect(rate).toBeLessThan(1.1 * RATE);
  });

  it("FREE-1: is not charged for what a lease has paid", () => {
    const { run, flood, paid } = createNetwork();
    const rate = run(30, () => {
      paid.push({ namespace, envelope: new Uint8Array(RATE) });
      return flood(0, () => "user", 1_000);
    });
    expect(rate).toBeGreaterThan(0.9 * RATE);
  });

  it("FREE-2: is accepted at one node while any number of addresses flood the others", () => {
    const { run, flood, submit } = createNetwork();
    const accepted = run(60, () => {
      for (const node of [0, 1, 2]) flood(node, anyone, 200_000);
      return Number(submit(3, "user", 100));
    });
    expect(accepted).toBe(1_000 / BLOCK_MS);
  });

  it("FREE-2: is accepted from a light user while heavier ones flood the same node", () => {
    const { run, submit } = createNetwork();
    const flood = (): void => {
      for (let round = 0; round < 20; round++) for (let at = 0; at < 8; at++) submit(0, String(at), 8);
    };
    const accepted = run(60, (block) => {
      flood();
      return block % 10 === 0 ? Number(submit(0, "user", 100)) : 0;
    });
    expect(accepted).toBe(1);
  });

  it("FREE-1: flows again in bounded time after a dishonest leader has filled its blocks", () => {
    const { clock, pending, finalize, submit } = createNetwork();
    const moreThanReserved = (RATE * RESERVE_MS) / 1_000;
    for (let block = 0; block < 20; block++) {
      pending.push({ namespace, envelope: new Uint8Array(4_000_000) });
      finalize();
    }
    clock.advance(DEBT_MS_MAX - 1_000);
    expect(submit(0, "user", moreThanReserved)).toBe(false);
    clock.advance(2_000);
    expect(submit(0, "user", moreThanReserved)).toBe(true);
  });
});

describe("a lease", () => {
  it("FREE-3: gets its rate during a flood, and no more", () => {
    const { run, flood } = createNetwork();
    const act = (): number => {
      flood(0, anyone, 200_000);
      flood(0, anyone, 8);
      return (flood(0, anyone, 1_000, lease) * 1_000) / (1_000 + ENTRY_BYTES);
    };
    run(5, act);
    expect(run(60, act) / lease.bytesPerSecond).toBeCloseTo(1, 1);
  });

  it("FREE-3: uses the free lane beyond its rate", () => {
    const { run, flood } = createNetwork();
    expect(run(30, () => flood(0, () => "rollup", 10_000, lease))).toBeGreaterThan(3 * lease.bytesPerSecond);
  });
});
