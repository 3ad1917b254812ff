import { beforeAll, describe, expect, it } from "vitest";

import { FIRST_VERSION } from "../../src/protocol/Rules.ts";
import { Height, NamespaceId, U64_MAX } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import { createLeaseUser, leaseWithKey, submitterOf } from "../../src/sdk/transactions/lease.ts";
import { flooder } from "./byzantine/flooder.ts";
import { ProcessClock } from "./virtualTime.ts";
import { quickConfig, World, type ValidatorPlan } from "./world.ts";

const TRANSACTION_BYTES = 4_000;
const STEP_MS = 20;
const START_MS = 1_000;
const OFFERING_MS = 4_000;
/** Leaves time for the last transactions to become final after the load stops. */
const END_MS = START_MS + OFFERING_MS + 3_000;

const honest: ValidatorPlan = { weights: [1n], isHonest: true };

/** Tracks the outcomes of a group of transactions. */
class Tally {
  readonly acceptedAtMs = new Map<string, number>();
  readonly tookMs = new Map<string, number>();
  refused = 0;

  get lost(): number {
    return this.acceptedAtMs.size - this.tookMs.size;
  }

  get p99Ms(): number {
    const sorted = [...this.tookMs.values()].sort((a, b) => a - b);
    return sorted[Math.floor(sorted.length * 0.99)] ?? Infinity;
  }

  /** How many became final while the load was still running. */
  inTime = 0;
}

type Submit = (transaction: Transaction.Transaction, tally: Tally) => Promise<void>;

/** Submits `perStep` transactions every 20 ms to the honest validators in turn. */
async function offer(
  perStep: number,
  plan: readonly ValidatorPlan[] = [honest, honest, honest, honest],
  prepare: (world: World, submit: Submit) => void = () => undefined,
  changes: Parameters<typeof quickConfig>[0] = {},
): Promise<Tally> {
  const world = new World({ seed: 7n, config: quickConfig({ epochLength: 10_000, ...changes }), validators: plan });
  const users = plan.flatMap(({ isHonest }, index) => (isHonest ? [index] : []));
  const tallies = new Set<Tally>();
  let serial = 0;
  const submit: Submit = async (transaction, tally) => {
    serial += 1;
    tallies.add(tally);
    const outcome = await world.machines[users[serial % users.length] ?? 0]?.engine?.submit(transaction);
    if (outcome?.kind === "accepted") tally.acceptedAtMs.set(Transaction.hash(transaction), world.scheduler.nowMs);
    else tally.refused += 1;
  };
  const all = new Tally();
  for (let atMs = START_MS; atMs < START_MS + OFFERING_MS; atMs += STEP_MS) {
    world.scheduler.at(atMs, () => {
      for (let count = 0; count < perStep; count++) {
        const data = new Uint8Array(TRANSACTION_BYTES);
        new DataView(data.buffer).setUint32(0, serial);
        void submit(Transaction.plain(NamespaceId(BigInt(serial % 5)), data), all);
      }
    });
  }
  prepare(world, submit);
  world.start();
  await world.run(100);
  const reader = world.machines[users[0] ?? 0]?.engine;
  let height = 0n;
  reader?.subscribe((newest) => {
    const { nowMs } = world.scheduler;
    while (height < newest) {
      height += 1n;
      void reader.payload(Height(height)).then((payload) => {
        for (const envelope of (payload ?? []).flatMap(({ envelopes }) => envelopes)) {
          const hash = Transaction.hash({ envelope });
          for (const { acceptedAtMs, tookMs } of tallies) {
            const sinceMs = acceptedAtMs.get(hash);
            if (sinceMs !== undefined) tookMs.set(hash, nowMs - sinceMs);
          }
          if (all.acceptedAtMs.has(hash) && nowMs <= START_MS + OFFERING_MS) all.inTime += 1;
        }
      });
    }
  });
  await world.run(END_MS);
  expect(world.trace.fatal).toEqual([]);
  return all;
}

const LONG_TRANSACTIONS = {
  transactionBytesMax: 2 ** 21,
  transactionsMax: 10_000,
  namespacesMax: 100,
  payloadBytesMax: 2 ** 23,
};

describe("load", () => {
  let light: Tally;
  beforeAll(async () => {
    light = await offer(1);
  });

  it("LOAD-2: under overload, blocks stay full and accepted transactions are final within a second", async () => {
    const [full, far] = [await offer(8), await offer(20)];
    for (const { acceptedAtMs, lost, p99Ms } of [light, full, far]) {
      expect(acceptedAtMs.size).toBeGreaterThan(150);
      expect(lost).toBe(0);
      expect(p99Ms).toBeLessThan(1_000);
    }
    expect(light.refused).toBeLessThan(10);
    expect(far.refused).toBeGreaterThan(far.acceptedAtMs.size);
    expect(far.inTime).toBeGreaterThan(0.9 * full.inTime);
  });

  it("LIMIT-1: a member that floods the others delays a transaction by no more than one lost view", async () => {
    const flooded = await offer(1, [honest, honest, honest, { weights: [1n], isHonest: false, tamper: flooder }]);
    expect(flooded.lost).toBe(0);
    expect(flooded.p99Ms).toBeLessThan(light.p99Ms + 3 * quickConfig().deltaMs);
  });

  it("LOAD-4: transactions of 1 and 1.9 MB are final within seconds, with and without a small lease", async () => {
    const seed = new Uint8Array(32).fill(9);
    const namespace = NamespaceId(77n);
    const long = new Tally();
    const others = await offer(
      1,
      undefined,
      (world, submit) => {
        const lease = { id: 1n, namespace, submitter: submitterOf(seed), bytesPerSecond: 10_000 };
        world.l1.leases = [{ ...lease, fromMs: 0n, untilMs: U64_MAX }];
        const clock = new ProcessClock(world.scheduler, world.config.genesisTimeMs, 0);
        const use = createLeaseUser([leaseWithKey(1n, namespace, seed)], world.domain.salt, clock);
        for (const [index, bytes] of [1_000_000, 1_900_000].entries()) {
          const data = new Uint8Array(bytes);
          world.scheduler.at(START_MS + 500 + 1_000 * index, () => {
            void submit(Transaction.plain(NamespaceId(78n), data), long);
            void use(namespace, data).then(
              (signed) => signed && submit(Transaction.leased(namespace, data, signed), long),
            );
          });
        }
      },
      { limits: LONG_TRANSACTIONS },
    );
    expect([long.acceptedAtMs.size, long.refused, long.lost]).toEqual([4, 0, 0]);
    expect(long.p99Ms).toBeLessThan(3_000);
    expect(others.lost).toBe(0);
    expect(others.p99Ms).toBeLessThan(1_000);
  });

  it("LOAD-4: a constant stream of large transactions does not delay other users", async () => {
    const long = new Tally();
    const prepare = (world: World, submit: Submit): void => {
      for (let index = 0; index < 40; index++) {
        const data = new Uint8Array(1_900_000).fill(index);
        world.scheduler.at(START_MS + 100 * index, () => {
          void submit(Transaction.plain(NamespaceId(78n), data), long);
        });
      }
    };
    const others = await offer(1, undefined, prepare, { limits: LONG_TRANSACTIONS });
    expect(long.refused).toBeGreaterThan(0);
    expect(others.lost).toBe(0);
    expect(others.refused).toBeLessThan(10);
    expect(others.p99Ms).toBeLessThan(1_000);
  });

  it("LEASE-8: a flood causes no rejections or delays for leased transactions", async () => {
    const seed = new Uint8Array(32).fill(9);
    const namespace = NamespaceId(77n);
    const leased = new Tally();
    await offer(20, undefined, (world, submit) => {
      const lease = { id: 1n, namespace, submitter: submitterOf(seed), bytesPerSecond: 100_000 };
      world.l1.leases = [{ ...lease, fromMs: 0n, untilMs: U64_MAX }];
      const clock = new ProcessClock(world.scheduler, world.config.genesisTimeMs, 0);
      const use = createLeaseUser([leaseWithKey(1n, namespace, seed)], world.domain.salt, clock);
      for (let index = 0; index < 60; index++) {
        world.scheduler.at(START_MS + 500 + 50 * index, () => {
          const data = Uint8Array.of(index);
          void use(namespace, data).then((signed) => {
            if (signed !== undefined) return submit(Transaction.leased(namespace, data, signed), leased);
            throw new Error("this namespace has a lease");
          });
        });
      }
    });
    expect([leased.acceptedAtMs.size, leased.refused, leased.lost]).toEqual([60, 0, 0]);
    expect(leased.p99Ms).toBeLessThan(500);
  });

  it.each([
    ["today's software", undefined],
    ["two members of the first release", FIRST_VERSION],
  ])("LEASE-17: with %s, each transaction of a signed batch is final, and its lease pays once", async (_, older) => {
    const [seed, namespace] = [new Uint8Array(32).fill(9), NamespaceId(77n)];
    const world = new World({ seed: 7n, config: quickConfig(), validators: [honest, honest, honest, honest] });
    if (older !== undefined) for (const machine of world.machines.slice(2)) machine.versionMax = older;
    const lease = { id: 1n, namespace, submitter: submitterOf(seed), bytesPerSecond: 1_000_000 };
    world.l1.leases = [{ ...lease, fromMs: 0n, untilMs: U64_MAX }];
    const clock = new ProcessClock(world.scheduler, world.config.genesisTimeMs, 0);
    const lessee = createLeaseUser([leaseWithKey(1n, namespace, seed)], world.domain.salt, clock);
    const [batches, size] = [12, 100];
    const kinds: string[] = [];
    world.start();
    for (let index = 0; index < batches; index++) {
      await world.run(START_MS + 50 * index);
      const datas = Array.from({ length: size }, (_, at) => Uint8Array.of(index, at));
      const batch = await lessee.signBatch(namespace, datas);
      void world.machines[index % 2]?.engine?.submitBatch(batch).then((outcomes) => {
        kinds.push(...outcomes.map(({ kind }) => kind));
      });
    }
    await world.run(START_MS + 50 * batches + 1_000);
    expect(kinds).toEqual(Array.from({ length: batches * size }, () => "accepted"));
    for (const { engine } of world.machines) {
      expect(engine?.core.leaseChargedBytes()).toBe(batches * size * (Transaction.LEASED_OVERHEAD_BYTES + 2));
      expect(engine?.sizes()).toMatchObject({ mempoolTransactions: 0 });
    }
    expect([world.network.complaints, world.trace.fatal]).toEqual([[], []]);
  });

  it("FREE-1: all members together accept no more free traffic than the limit, and none of it waits", async () => {
    const freeBytesPerSecond = 100_000;
    const [unlimited, limited] = [await offer(4), await offer(4, undefined, undefined, { freeBytesPerSecond })];
    const secondsOf = ({ acceptedAtMs }: Tally): number => (acceptedAtMs.size * TRANSACTION_BYTES) / freeBytesPerSecond;
    // Besides its rate, the lane has one second saved up, and the reserves have five.
    const mostSeconds = OFFERING_MS / 1_000 + 1 + 5;
    expect(secondsOf(unlimited)).toBeGreaterThan(2 * mostSeconds);
    expect(secondsOf(limited)).toBeLessThan(mostSeconds);
    expect(secondsOf(limited)).toBeGreaterThan(OFFERING_MS / 1_000);
    expect(limited.lost).toBe(0);
    expect(limited.p99Ms).toBeLessThan(1_000);
  });

  it("VIEW-2: a member that is down does not cost a timeout in each new epoch", async () => {
    const config = quickConfig({ deltaMs: 500, epochLength: 10 });
    const world = new World({ seed: 7n, config, validators: [honest, honest, honest, honest] });
    world.start();
    await world.run(START_MS);
    world.machines[3]?.crash();
    await world.run(START_MS + 2 * config.skipTimeoutMs);
    const timesMs: number[] = [];
    world.machines[0]?.engine?.subscribe(() => timesMs.push(world.scheduler.nowMs));
    await world.run(world.scheduler.nowMs + 8_000);
    expect(timesMs.length).toBeGreaterThan(3 * config.epochLength);
    const gapsMs = timesMs.slice(1).map((atMs, index) => atMs - (timesMs[index] ?? 0));
    expect(Math.max(...gapsMs)).toBeLessThan(2 * config.deltaMs);
  });

  it("CHECK-2: clocks that all run half a minute fast for two seconds cause no delay once they are right again", async () => {
    const jump = (world: World, skewMs: number) => (): void => {
      for (const machine of world.machines) machine.jump(skewMs);
    };
    const { lost, p99Ms } = await offer(1, undefined, (world) => {
      world.scheduler.at(2_000, jump(world, 30_000));
      world.scheduler.at(4_000, jump(world, 0));
    });
    expect(lost).toBe(0);
    expect(p99Ms).toBeLessThan(1_000);
  });
});
