import { readFileSync } from "node:fs";

import { expect } from "chai";
import fc from "fast-check";
import { beforeEach, describe, it } from "mocha";

import type { Leases } from "../../types/ethers-contracts/index.js";
import { campaignSize } from "../support/campaignSize.ts";
import { createChain, gasBar } from "./support/chain.ts";
import { word } from "./support/header.ts";
import * as support from "./support/world.ts";

const { DAY, TOKENS } = support;
const CAPACITY = 3_200_000n;
/** 50 tokens for a gigabyte. */
const PRICE = 50n * TOKENS * 10n ** 9n;
const BURNED = "0x000000000000000000000000000000000000dEaD";
const NAMESPACE = 4242n;
/** L1's gas limit for a single transaction (EIP-7825). */
const TRANSACTION_GAS_MAX = 2n ** 24n;

interface Market {
  readonly world: support.World;
  readonly leases: Leases;
}

async function deploy(capacity = CAPACITY, price = PRICE): Promise<Market> {
  const world = await support.deployWorld(await createChain());
  const { ethers, token, stakeTable, lightClient } = world;
  const leases = await ethers.deployContract("Leases", [stakeTable.target, lightClient.target, capacity, price]);
  await token.approve(leases.target, 2n ** 256n - 1n);
  return { world, leases };
}

const today = async ({ world }: Market): Promise<bigint> => BigInt(await world.helpers.time.latest()) / DAY;

async function lease(market: Market, rate: bigint, first: bigint, last = first): Promise<bigint> {
  const before = await market.world.token.balanceOf(market.world.operator);
  await market.leases.lease(NAMESPACE, word("submitter"), rate, first, last, 2n ** 255n);
  return before - (await market.world.token.balanceOf(market.world.operator));
}

/** The price of a day: the marginal price `capacity / free²`, integrated from `leased` to `leased + rate`. */
function priceOf(leased: bigint, rate: bigint, capacity = CAPACITY, price = PRICE): number {
  const [from, to] = [Number(capacity - leased), Number(capacity - leased - rate)];
  const steps = 20_000;
  let sum = 0;
  for (let i = 0; i < steps; i++) sum += 1 / (from + ((to - from) * (i + 0.5)) / steps) ** 2;
  return ((sum * (from - to)) / steps) * Number(capacity) ** 2 * Number(price) * 86_400 * 1e-18;
}

/** The committee's payout for a day. */
const payFor = (rate: bigint): bigint => (PRICE * DAY * rate) / TOKENS;

/** The committee in office, and the height up to which it has advanced the light client. */
class Committees {
  readonly market: Market;
  current: support.TestCommittee;
  height = 0n;

  private constructor(market: Market, first: support.TestCommittee) {
    [this.market, this.current] = [market, first];
  }

  static async begin(market: Market): Promise<Committees> {
    const first = await support.rotate(market.world);
    await support.install(market.world, first);
    const committees = new Committees(market, first);
    await committees.advance();
    return committees;
  }

  async advance(fields: { height: bigint; nextCommittee?: bigint } = { height: this.height + 1n }): Promise<void> {
    const { world } = this.market;
    const header = await support.headerNow(world, { committee: this.current.id, ...fields });
    await world.lightClient.advance(header, support.finalize(world, this.current, header));
    this.height = fields.height;
  }

  /** Makes the next committee, which takes over. */
  async handOver(): Promise<void> {
    const { world } = this.market;
    const next = await support.rotate(world);
    await support.install(world, next);
    const height = (this.height / support.EPOCH_LENGTH + 1n) * support.EPOCH_LENGTH;
    await this.advance({ height, nextCommittee: next.id });
    this.current = next;
  }

  /** Goes to the beginning of a day and keeps the light client live. */
  async startOf(day: bigint): Promise<void> {
    const { world } = this.market;
    while ((await today(this.market)) < day) {
      const now = BigInt(await world.helpers.time.latest());
      const until = now + (5n * DAY) / 6n;
      await world.helpers.time.increaseTo(day * DAY < until ? day * DAY : until);
      const isDue = BigInt(await world.helpers.time.latest()) >= (await world.stakeTable.nextRotationAt());
      await (isDue ? this.handOver() : this.advance());
    }
  }

  pay() {
    return this.market.leases.pay(this.current.createdAt, this.current.encoded);
  }
}

async function paidBy(response: Awaited<ReturnType<Committees["pay"]>>, leases: Leases) {
  const { blockNumber, gasUsed } = (await response.wait()) ?? { blockNumber: 0, gasUsed: 0n };
  const [event] = await leases.queryFilter(leases.filters.CommitteePaid(), blockNumber, blockNumber);
  if (event === undefined) throw new Error("nobody was paid");
  const { paid, burned, day } = event.args;
  return { paid, burned, day, gasUsed };
}

describe("Leases", () => {
  describe("leasing", () => {
    let market: Market;
    let tomorrow: bigint;
    beforeEach(async () => {
      market = await deploy();
      tomorrow = (await today(market)) + 1n;
    });

    it("LEASE-1: the price is the area under a curve that rises without limit", async () => {
      for (const [index, percent] of [0n, 10n, 50n, 89n, 98n].entries()) {
        const day = tomorrow + BigInt(index);
        const leased = (CAPACITY * percent) / 100n;
        if (leased > 0n) await lease(market, leased, day);
        for (const rate of [3_200n, 10_000n, 31_999n]) {
          const quoted = Number(await market.leases.quote(rate, day, day));
          expect(Math.round((1e6 * quoted) / priceOf(leased, rate))).to.equal(1e6);
        }
      }
      const quoted = await market.leases.quote(10_000n, tomorrow, tomorrow);
      expect(quoted / 10n ** 16n).to.equal(4_333n);
    });

    it("LEASE-1: several small orders never cost less than one large order", async () => {
      const snapshot = await market.world.helpers.takeSnapshot();
      const rate = fc.bigInt(3_200n, 400_000n);
      await fc.assert(
        fc.asyncProperty(rate, fc.array(rate, { minLength: 2, maxLength: 5 }), async (before, parts) => {
          await snapshot.restore();
          await lease(market, before, tomorrow);
          const whole = await market.leases.quote(
            parts.reduce((sum, part) => sum + part, 0n),
            tomorrow,
            tomorrow,
          );
          let split = 0n;
          for (const part of parts) split += await lease(market, part, tomorrow);
          expect(split >= whole).to.equal(true);
          expect(split <= whole + BigInt(parts.length)).to.equal(true);
        }),
        { numRuns: campaignSize({ short: 5, full: 20 }) },
      );
    });

    it("LEASE-1: nobody can buy the last byte", async () => {
      const { leases } = market;
      await expect(leases.quote(CAPACITY, tomorrow, tomorrow))
        .to.be.revertedWithCustomError(leases, "LeasesSoldOut")
        .withArgs(tomorrow, CAPACITY);
      await lease(market, CAPACITY - 3_201n, tomorrow + 1n);
      await expect(leases.quote(3_201n, tomorrow, tomorrow + 1n)).to.be.revertedWithCustomError(
        leases,
        "LeasesSoldOut",
      );
      await lease(market, 3_200n, tomorrow + 1n);
      expect(await leases.leased(tomorrow + 1n)).to.equal(CAPACITY - 1n);
      await expect(leases.quote(3_200n, tomorrow + 1n, tomorrow + 1n))
        .to.be.revertedWithCustomError(leases, "LeasesSoldOut")
        .withArgs(tomorrow + 1n, 1n);
    });

    it("LEASE-2: a lease has at least a thousandth of the capacity", async () => {
      const { leases } = market;
      await expect(leases.quote(3_199n, tomorrow, tomorrow))
        .to.be.revertedWithCustomError(leases, "LeasesRateTooLow")
        .withArgs(3_199n, 3_200n);
      await leases.quote(3_200n, tomorrow, tomorrow);
    });

    it("LEASE-2: the smallest leases cannot fill the namespace table of the supplied cluster file", async () => {
      const cluster = readFileSync(new URL("../../deploy/cluster.yaml", import.meta.url), "utf8");
      const namespacesMax = BigInt(/namespacesMax: (\d+)/.exec(cluster)?.[1] ?? 0);
      const { leases } = market;
      // A handover needs two rows for itself.
      const share = CAPACITY / (namespacesMax - 2n);
      await expect(leases.quote(share, tomorrow, tomorrow)).to.be.revertedWithCustomError(leases, "LeasesRateTooLow");
    });

    it("leases whole days from tomorrow to 30 days ahead", async () => {
      const { leases } = market;
      for (const [first, last] of [
        [tomorrow - 1n, tomorrow],
        [tomorrow, tomorrow + 30n],
        [tomorrow + 1n, tomorrow],
        [0n, 2n ** 256n - 1n],
      ] as const) {
        await expect(leases.quote(10_000n, first, last))
          .to.be.revertedWithCustomError(leases, "LeasesDaysInvalid")
          .withArgs(first, last, tomorrow, tomorrow + 29n);
      }
      const cost = await leases.quote(10_000n, tomorrow, tomorrow + 29n);
      expect(cost).to.equal(30n * (await leases.quote(10_000n, tomorrow, tomorrow)));
      expect(await lease(market, 10_000n, tomorrow, tomorrow + 29n)).to.equal(cost);
    });

    it("charges at most maxCost, and holds it until the day is settled", async () => {
      const { leases, world } = market;
      const cost = await leases.quote(1_600_000n, tomorrow, tomorrow);
      const send = (maxCost: bigint) =>
        leases.lease(NAMESPACE, word("submitter"), 1_600_000n, tomorrow, tomorrow, maxCost);
      await expect(send(cost - 1n))
        .to.be.revertedWithCustomError(leases, "LeasesCostTooHigh")
        .withArgs(cost, cost - 1n);
      await expect(send(cost))
        .to.emit(leases, "Leased")
        .withArgs(1n, NAMESPACE, world.operator.address, word("submitter"), 1_600_000n, tomorrow, tomorrow);
      expect(await world.token.balanceOf(leases)).to.equal(cost);
    });

    it("lets only the owner change the submitter", async () => {
      const { leases, world } = market;
      const [, stranger] = await world.ethers.getSigners();
      if (stranger === undefined) throw new Error("the network has one account only");
      await lease(market, 10_000n, tomorrow);
      await expect(leases.setSubmitter(1n, word("other")))
        .to.emit(leases, "SubmitterChanged")
        .withArgs(1n, word("other"));
      for (const id of [1n, 2n]) {
        await expect(leases.connect(stranger).setSubmitter(id, word("thief"))).to.be.revertedWithCustomError(
          leases,
          "LeasesNotOwner",
        );
      }
    });

    it("rejects a price or capacity that would break its arithmetic", async () => {
      const { leases, world } = market;
      for (const [capacity, price] of [
        [999n, PRICE],
        [CAPACITY, 0n],
        [CAPACITY, 2n ** 128n],
      ] as const) {
        const settings = [world.stakeTable.target, world.lightClient.target, capacity, price] as const;
        await expect(world.ethers.deployContract("Leases", [...settings])).to.be.revertedWithCustomError(
          leases,
          "LeasesConfigInvalid",
        );
      }
      const most = [world.stakeTable.target, world.lightClient.target, 2n ** 64n - 1n, 2n ** 128n - 1n] as const;
      const largest = await world.ethers.deployContract("Leases", [...most]);
      expect(await largest.quote(2n ** 63n, tomorrow, tomorrow)).to.be.greaterThan(0n);
    });
  });

  describe("pay", () => {
    let market: Market;
    let committees: Committees;
    let first: bigint;
    beforeEach(async () => {
      market = await deploy();
      await support.addValidators(market.world, [400_000n, 300_000n, 200_000n, 100_000n]);
      committees = await Committees.begin(market);
      first = (await today(market)) + 1n;
    });

    it("LEASE-3: pays members by weight", async () => {
      const { world, leases } = market;
      await lease(market, 100_000n, first);
      await committees.startOf(first + 1n);
      const { paid, burned } = await paidBy(await committees.pay(), leases);
      const due = payFor(100_000n);
      const { members } = committees.current;
      const total = members.reduce((sum, { weight }) => sum + BigInt(weight), 0n);
      const events = await world.stakeTable.queryFilter(world.stakeTable.filters.Rewarded());
      expect(events.map(({ args }) => args.amount)).to.deep.equal(
        members.map(({ weight }) => (due * BigInt(weight)) / total),
      );
      expect(paid + burned).to.equal(due);
      expect(burned).to.be.lessThan(4n);
      expect(await world.token.balanceOf(leases)).to.equal(0n);
    });

    it("LEASE-5: pays the newest committee for the last three finished days, and burns the pay for older ones", async () => {
      const { leases, world } = market;
      const costs = [];
      for (let i = 0n; i < 6n; i++) costs.push(await lease(market, 10_000n * (i + 1n), first + i));
      const settled = costs.slice(0, 5).reduce((sum, cost) => sum + cost);
      await committees.startOf(first + 5n);
      const { paid, burned, day } = await paidBy(await committees.pay(), leases);
      expect(day).to.equal(first + 4n);
      expect(payFor(120_000n) - paid).to.be.within(0n, 3n);
      expect(paid + burned).to.equal(payFor(150_000n));
      expect(await world.token.balanceOf(BURNED)).to.equal(settled - paid);
      expect(await world.token.balanceOf(leases)).to.equal(costs[5]);
      await expect(committees.pay())
        .to.be.revertedWithCustomError(leases, "LeasesNothingToPay")
        .withArgs(first + 4n);
    });

    it("LEASE-5: pays nobody while the light client is not live", async () => {
      const { leases, world } = market;
      await lease(market, 100_000n, first);
      await committees.startOf(first + 1n);
      await world.helpers.time.increase(DAY + 60n);
      await expect(committees.pay()).to.be.revertedWithCustomError(leases, "LeasesNotLive");
      await committees.advance();
      await committees.pay();
    });

    it("LEASE-5: burns the share of members that the stake table skips", async () => {
      const { leases, world } = market;
      await lease(market, 100_000n, first);
      await committees.startOf(first + 1n);
      await world.stakeTable.exit(1n);
      const { paid, burned } = await paidBy(await committees.pay(), leases);
      // The largest of the four has two fifths of the weight, up to rounding of weights.
      expect((1_000n * burned) / (paid + burned)).to.equal(400n);
    });

    it("accepts only the newest committee", async () => {
      const { leases } = market;
      const older = committees.current;
      await committees.startOf(first + 2n);
      await expect(leases.pay(older.createdAt, older.encoded)).to.be.revertedWithCustomError(
        leases,
        "LeasesWrongMembers",
      );
      await expect(leases.pay(older.createdAt, committees.current.encoded)).to.be.revertedWithCustomError(
        leases,
        "LeasesWrongMembers",
      );
      await committees.pay();
    });

    it("LEASE-7: holds exactly what it still has to pay, whatever happens", async () => {
      const { world } = market;
      // A price at which almost every lease needs rounding.
      const price = 1_234_567_891_234_567n;
      const { stakeTable, lightClient } = world;
      const settings = [stakeTable.target, lightClient.target, 100_003n, price] as const;
      const leases = await world.ethers.deployContract("Leases", [...settings]);
      await world.token.approve(leases.target, 2n ** 256n - 1n);
      const odd = { world, leases };
      const snapshot = await world.helpers.takeSnapshot();
      const { current, height } = committees;
      const places = new Map(world.places);

      const action = fc.oneof(
        { weight: 4, arbitrary: fc.record({ rate: fc.bigInt(101n, 9_000n), from: fc.nat(29), days: fc.nat(29) }) },
        { weight: 2, arbitrary: fc.record({ wait: fc.integer({ min: 1, max: 6 }) }) },
      );
      await fc.assert(
        fc.asyncProperty(fc.array(action, { minLength: 15, maxLength: 15 }), async (actions) => {
          await snapshot.restore();
          Object.assign(committees, { current, height });
          world.places.clear();
          places.forEach((place, key) => world.places.set(key, place));
          const takings = new Map<bigint, bigint>();
          for (const next of actions) {
            const now = await today(odd);
            if ("wait" in next) {
              await committees.startOf(now + BigInt(next.wait));
              await leases.pay(committees.current.createdAt, committees.current.encoded).catch(() => undefined);
            } else {
              const from = now + 1n + BigInt(next.from);
              const last = from + BigInt(next.days) > now + 30n ? now + 30n : from + BigInt(next.days);
              const days = Array.from({ length: Number(last - from) + 1 }, (_, index) => from + BigInt(index));
              const costs = await Promise.all(days.map((day) => leases.quote(next.rate, day, day))).catch(() => []);
              if (costs.length > 0) await lease(odd, next.rate, from, last);
              for (const [index, day] of days.entries())
                takings.set(day, (takings.get(day) ?? 0n) + (costs[index] ?? 0n));
            }
            const paidUpTo = await leases.paidUpTo();
            let owed = 0n;
            for (const [day, cost] of takings) if (day > paidUpTo) owed += cost;
            expect(await world.token.balanceOf(leases)).to.equal(owed);
          }
        }),
        { numRuns: campaignSize({ short: 1, full: 5 }) },
      );
    });
  });

  describe("after a long gap between payments", () => {
    it("LEASE-5: a year of leases is settled in one transaction, for 100 members", async () => {
      const market = await deploy();
      const { world, leases } = market;
      for (let month = 0; month < 13; month++) {
        const now = await today(market);
        await lease(market, 10_000n, now + 1n, now + 30n);
        await world.helpers.time.increase(30n * DAY);
      }
      const stakes = Array.from({ length: 100 }, (_, i) => 100_000n + BigInt(i));
      await support.addValidators(world, stakes);
      const committees = await Committees.begin(market);
      const year = await paidBy(await committees.pay(), leases);
      expect(year.gasUsed).to.be.lessThan(TRANSACTION_GAS_MAX / 2n);
      // The network never started, so the year is left to be refunded.
      expect(await leases.refundable(7n)).to.equal(await leases.quote(10_000n, year.day + 2n, year.day + 31n));

      const now = await today(market);
      const { gasUsed } = (await (
        await leases.lease(NAMESPACE, word("submitter"), 10_000n, now + 1n, now + 30n, 2n ** 255n)
      ).wait()) ?? { gasUsed: 0n };
      expect(gasUsed).to.be.lessThan(gasBar({ osaka: 1_300_000n, amsterdam: 5_500_000n }));
      await committees.startOf(now + 2n);
      const day = await paidBy(await committees.pay(), leases);
      expect(day.gasUsed).to.be.lessThan(gasBar({ osaka: 2_200_000n, amsterdam: 4_000_000n }));
    });

    it("settles at most 1,000 days in a call, and the next call continues", async () => {
      const market = await deploy();
      const { world, leases } = market;
      const start = await today(market);
      await lease(market, 10_000n, start + 1n);
      await world.helpers.time.increaseTo((start + 1_000n) * DAY);
      const last = start + 1_001n;
      await lease(market, 10_000n, last);
      await world.helpers.time.increaseTo((last + 1n) * DAY);
      await support.addValidators(world, [400_000n, 300_000n, 200_000n, 100_000n]);
      const committees = await Committees.begin(market);
      const old = await paidBy(await committees.pay(), leases);
      expect(old).to.deep.include({ paid: 0n, day: start + 1_000n });
      const recent = await paidBy(await committees.pay(), leases);
      expect(recent.day).to.equal(last);
    });
  });
});
