import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { RpcRefusedError, type RpcClient } from "../../../src/base/http/rpcClient.ts";
import { BLOCK_BYTES_MAX, costOf, type Candidate } from "../../../src/opstack/ordering/order.ts";
import { ROUND_BUDGET, SENDER_REFUSALS_MAX } from "../../../src/opstack/ordering/selection.ts";
import { campaignSize } from "../../support/campaignSize.ts";
import { addressOf, candidate, ETHER, NOW, type Changes } from "./candidates.ts";
import { l1Attributes } from "./clients.ts";
import { CLIENTS, placesIn, signal, type OrderedSet } from "./orderedChain.ts";

const [alice, bob, carol] = [addressOf(1), addressOf(2), addressOf(3)];
const VALID = { kind: "valid" };
const ABOVE_CAP = { gasLimit: 2n ** 24n + 1n };
const TOO_LITTLE_GAS = { gasLimit: 20_999n };

const flood = (count: number, changes: Changes): Candidate[] =>
  Array.from({ length: count }, (_, index) => candidate(addressOf(100 + index), 0, changes));

/** Builds a block on each client, has each client check both, and returns the places of the block's transactions. */
async function agreed(all: readonly Candidate[], prepare?: (set: OrderedSet) => void): Promise<readonly number[]> {
  const sets = CLIENTS.map(([, open]) => open());
  for (const set of sets) {
    set.add(...all);
    prepare?.(set);
  }
  const [first, second] = await Promise.all(sets.map((set) => set.build()));
  expect(second?.hash).toBe(first?.hash);
  for (const set of sets) expect(await set.check(first!)).toEqual(VALID);
  return placesIn(first!, all);
}

describe("ORDER-2: the execution client decides what is valid", () => {
  it("passes over what it refuses, and what depends on that", async () => {
    const all = [
      candidate(alice, 0, ABOVE_CAP),
      candidate(alice, 1),
      candidate(bob, 0, TOO_LITTLE_GAS),
      candidate(carol, 0),
      candidate(bob, 0),
    ];
    expect(await agreed(all)).toEqual([3, 4]);
  });

  it("follows a rule that only the client knows", async () => {
    const all = [candidate(alice, 0), candidate(bob, 0), candidate(carol, 0)];
    expect(await agreed(all, ({ client }) => client.forbidden.add(all[1]!))).toEqual([0, 2]);
  });

  it("passes over a transaction whose balance an earlier one has spent through a delegation", async () => {
    const all = [candidate(alice, 0), candidate(bob, 0), candidate(carol, 0)];
    expect(await agreed(all, ({ client }) => client.drains.set(all[0]!, bob))).toEqual([0, 2]);
  });

  it("makes a sender wait after too many refusals", async () => {
    const after = (refusals: number) =>
      agreed([...Array.from({ length: refusals }, () => candidate(alice, 0, ABOVE_CAP)), candidate(alice, 0)]);
    expect(await after(SENDER_REFUSALS_MAX - 1)).toHaveLength(1);
    expect(await after(SENDER_REFUSALS_MAX)).toEqual([]);
  });

  it("gives the same block on both clients for any namespace, and checkers accept it", async () => {
    const kinds: Changes[] = [{}, {}, ABOVE_CAP, TOO_LITTLE_GAS, { gasLimit: 9_000_000n }, { value: ETHER / 2n }];
    const entry = fc.tuple(fc.nat(24), fc.nat(1), fc.constantFrom(...kinds));
    const namespaces = fc.array(entry, { maxLength: 90, size: "max" });
    await fc.assert(
      fc.asyncProperty(namespaces, async (entries) => {
        const ageOf = (index: number): number => 7_000 - 400 * Math.floor(index / 5);
        await agreed(
          entries.map(([sender, nonce, kind], index) =>
            candidate(addressOf(sender), nonce, { ...kind, ageMs: ageOf(index) }),
          ),
        );
      }),
      { numRuns: campaignSize({ short: 3, full: 50 }) },
    );
  });
});

describe("ORDER-3: the execution client decides what fits", () => {
  it("ends the block at the first transaction for which no gas is left", async () => {
    const large = { gasLimit: 14_000_000n };
    const all = [candidate(alice, 0, large), candidate(alice, 1, large), candidate(bob, 0, large), candidate(carol, 0)];
    expect(await agreed(all)).toEqual([0, 1]);
    expect(await agreed(all, ({ client }) => client.gasUsed.set(all[0]!, 21_000n))).toEqual([0, 1, 2, 3]);
  });

  it("ends the block at the DA footprint, and passes over a transaction that no block can hold", async () => {
    const all = [
      candidate(carol, 0, { length: 100_001 }),
      candidate(alice, 0, { length: 55_000 }),
      candidate(bob, 0, { length: 55_000 }),
      candidate(carol, 0),
    ];
    expect(await agreed(all)).toEqual([1]);
  });

  it("keeps a limit that the client applies only when it executes a block", async () => {
    const all = [candidate(alice, 0), candidate(bob, 0), candidate(carol, 0)];
    expect(await agreed(all, ({ client }) => (client.transactionsMax = 3))).toEqual([0, 1]);
  });

  it("limits the total size of user transactions", async () => {
    const [[, open]] = CLIENTS;
    const set = open();
    const all = Array.from({ length: 9 }, (_, nonce) => candidate(alice, nonce, { length: BLOCK_BYTES_MAX / 8 }));
    // A client that has not learned of them treats them like deposits, which have no footprint.
    set.fund(alice, ETHER);
    set.window.add(NOW * 1_000n, all);
    const block = await set.build();
    expect([placesIn(block, all).length, await set.check(block)]).toEqual([8, VALID]);
    expect(await set.check(await set.forge(all))).toMatchObject({ rule: "ORDER-3" });
  });
});

describe("ORDER-5: junk neither takes unbounded work nor starves other transactions", () => {
  const rare = { callBytes: undefined };

  it("keeps the order of the namespace until the budget is spent", async () => {
    const after = async (count: number) => {
      const places = await agreed([...flood(count, ABOVE_CAP), candidate(alice, 0, rare), candidate(bob, 0)]);
      return places.map((place) => place - count);
    };
    expect(await after(ROUND_BUDGET - 1)).toEqual([0, 1]);
    expect(await after(ROUND_BUDGET)).toEqual([1, 0]);
  });

  it.each([
    ["are above the gas cap", ABOVE_CAP],
    ["have too little gas", TOO_LITTLE_GAS],
    ["cannot pay for L1 data", {}],
  ])("includes ordinary calls behind 60 transactions that %s", async (_what, changes) => {
    const junk = flood(60, changes);
    const all = [...junk, candidate(alice, 0), candidate(bob, 0), candidate(alice, 1)];
    const sets: OrderedSet[] = [];
    const places = await agreed(all, (set) => {
      for (const each of junk) set.fund(each.sender, costOf(each) + 1_000_000n);
      sets.push(set);
    });
    expect(places).toEqual([60, 61, 62]);
    for (const { client } of sets) expect(client.count("engine_forkchoiceUpdated")).toBeLessThan(20 * ROUND_BUDGET);
  });

  it("spends the budget on two transactions that no block can hold, because op-geth executes them for free", async () => {
    const junk = flood(2, { length: 100_001, gasLimit: 16_000_000n });
    expect(await agreed([...junk, candidate(alice, 0, rare), candidate(bob, 0)])).toEqual([3, 2]);
  });

  it("does not let delegated accounts, which others can drain, go before the rest", async () => {
    const [drained, drain] = [flood(3 * ROUND_BUDGET, {}), candidate(bob, 0)];
    const places = await agreed([drain, ...drained, candidate(alice, 0)], (set) => {
      for (const each of drained) set.fund(each.sender, ETHER, true);
      for (const each of drained) set.client.forbidden.add(each);
    });
    expect(places).toEqual([0, drained.length + 1]);
  });

  it("spends neither a trial nor a proof on senders without ether", async () => {
    const [[, open]] = CLIENTS;
    const [set, honest] = [open(), candidate(alice, 0)];
    set.window.add(NOW * 1_000n, flood(1_500, {}));
    set.add(honest);
    expect(placesIn(await set.build(), [honest])).toEqual([0]);
    expect(["eth_call", "eth_getProof", "engine_getPayload"].map((name) => set.client.count(name))).toEqual([2, 1, 2]);
  });
});

describe.each(CLIENTS)("a checker beside %s", (_name, open) => {
  const due = [candidate(alice, 0), candidate(bob, 0)];
  const all = [...due, candidate(alice, 1, { ageMs: 500 }), candidate(bob, 1, { ageMs: 500 })];
  const openWith = (candidates: readonly Candidate[]): OrderedSet => {
    const set = open();
    set.add(...candidates);
    return set;
  };

  it("ORDER-4: accepts whole Crema blocks, and refuses a block that omits or swaps a transaction", async () => {
    const set = openWith(all);
    const kindOf = async (places: readonly number[]) =>
      (await set.check(await set.forge(places.map((place) => all[place]!)))).kind;
    expect([await kindOf([0, 1]), await kindOf([0, 1, 2, 3])]).toEqual(["valid", "valid"]);
    for (const places of [[], [0], [1], [1, 0], [0, 1, 2], [0, 1, 3], [0, 1, 3, 2]]) {
      expect(await kindOf(places), places.join()).toBe("invalid");
    }
  });

  it("waits for a transaction that it has not read yet, and refuses a sequencer's refunds", async () => {
    const set = openWith(due);
    expect(await set.check(await set.forge(all))).toMatchObject({ kind: "unknown" });
    expect(await set.check(await set.forge([...due, { bytes: "0x7dc0" }]))).toMatchObject({ rule: "ORDER-2" });
  });

  it("builds nothing to check a block that leaves nothing out", async () => {
    const set = openWith(all);
    const block = await set.build();
    const before = set.client.count("engine_");
    expect([await set.check(block), set.client.count("engine_")]).toEqual([VALID, before]);
  });

  it("does not move its client's head to a parent that op-node has not adopted", async () => {
    const set = openWith([candidate(carol, 0, ABOVE_CAP), ...due]);
    const block = await set.build();
    const head = `0x${"99".repeat(32)}`;
    set.client.head = head;
    expect([(await set.check(block)).kind, set.client.head]).toEqual(["unknown", head]);
  });

  it("does not sign a block that omits a transaction because its client breaks down during the check", async () => {
    const set = openWith(due);
    const censored = await set.forge(due.slice(0, 1));
    const call = set.client.call.bind(set.client);
    let isBroken = false;
    set.client.call = (method, params) => {
      isBroken ||= JSON.stringify(params).includes(due[1]!.bytes);
      return isBroken && method.startsWith("engine_")
        ? Promise.reject(new RpcRefusedError(method, -32_603, "refused", undefined))
        : call(method, params);
    };
    expect(await set.check(censored)).toMatchObject({ kind: "unknown" });
  });

  it("allows only deposits in a fork's first block, and beyond the sequencer drift", async () => {
    const set = openWith(due);
    const empty = await set.forge([]);
    expect(await set.check(empty, { forks: { mesa_time: Number(NOW) } })).toEqual(VALID);
    expect(await set.check(empty, { forks: { mesa_time: Number(NOW) - 1 } })).toMatchObject({ rule: "ORDER-3" });
    expect(await set.check(await set.forge([], {}, l1Attributes(NOW - 1_801n)))).toEqual(VALID);
  });

  it("works with versions of the Engine API, and an attribute, that it has never heard of", async () => {
    const set = openWith([candidate(carol, 0, ABOVE_CAP), ...due]);
    set.client.versions = { forkchoiceUpdated: 7, getPayload: 11, newPayload: 9 };
    set.client.required = "slotNumber";
    expect(await set.check(await set.build({ slotNumber: "0x5" }))).toEqual(VALID);
    expect(await set.check(await set.forge([], { slotNumber: "0x5" }))).toMatchObject({ rule: "ORDER-3" });
  });

  it("gets an attribute that the block does not show from op-order, and gives no verdict without it", async () => {
    const set = openWith([candidate(carol, 0, ABOVE_CAP), ...due]);
    set.client.required = "novelty";
    const [block, censored] = [await set.build({ novelty: "0x1" }), await set.forge([], { novelty: "0x1" })];
    expect([(await set.check(block)).kind, (await set.check(censored)).kind]).toEqual(["unknown", "unknown"]);
    const engine: RpcClient = {
      call: (method, params) => {
        if (method.startsWith("engine_forkchoiceUpdated")) return set.builder.begin({ method, params }, signal);
        if (method.startsWith("engine_getPayload")) return set.builder.fetch({ method, params }, signal);
        return set.client.call(method, params);
      },
      callAll: (method, params) => set.client.callAll(method, params),
      forward: () => set.client.forward(),
    };
    expect(await set.check(block, { engine })).toEqual(VALID);
    expect(await set.check(censored, { engine })).toMatchObject({ rule: "ORDER-3" });
  });

  it("ORDER-7: accepts an overdue block without what the release cannot read, or with only deposits", async () => {
    const [delegation, first, second] = [candidate(carol, 0, { callBytes: undefined }), due[0]!, due[1]!];
    const set = openWith([delegation, first, second]);
    const blocks = [
      await set.forge(due),
      await set.forge([]),
      await set.forge([first]),
      await set.forge([second, first]),
    ];
    const kinds = () => Promise.all(blocks.map(async (block) => (await set.check(block)).kind));
    set.stall(0n);
    expect(await kinds()).toEqual(["invalid", "invalid", "invalid", "invalid"]);
    set.stall();
    expect(await kinds()).toEqual(["valid", "valid", "invalid", "invalid"]);
  });

  it("ORDER-7: is offered only deposits on every second attempt at an overdue block", async () => {
    const set = openWith(due);
    const id = await set.begin();
    const lengths = async () => [placesIn(await set.fetch(id), due).length, placesIn(await set.fetch(id), due).length];
    expect(await lengths()).toEqual([2, 2]);
    set.stall();
    expect(await lengths()).toEqual([2, 0]);
  });
});
