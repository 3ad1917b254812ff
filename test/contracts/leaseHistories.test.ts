import { expect } from "chai";
import { MaxUint256 } from "ethers";
import fc from "fast-check";
import { describe, it } from "mocha";

import type { Leases } from "../../types/ethers-contracts/index.js";
import { campaignSize } from "../support/campaignSize.ts";
import { forkAt, nextCommittee } from "./support/branch.ts";
import { word } from "./support/header.ts";
import { CAPACITY, Network, PRICE } from "./support/network.ts";
import { DAY, type TestCommittee } from "./support/world.ts";

/** No multiple of this is a day or the trust period, so no call falls on the second in which the client goes down. */
const TICK = 5n * 3_600n;
const KINDS = ["wait", "work", "work", "work", "lease", "lease", "refund", "pay", "stall", "fork"] as const;

interface Sale {
  readonly seller: Leases;
  readonly id: bigint;
  /** What each day cost. */
  readonly costs: ReadonlyMap<bigint, bigint>;
  refunded: bigint;
}

/** A network with two `Leases` contracts. It learns its bad days by watching `isLive`, and never asks `wasDown`. */
class History {
  readonly downDays = new Set<bigint>();
  readonly sales: Sale[] = [];
  readonly network: Network;
  readonly sellers: readonly Leases[];
  private newest: TestCommittee;

  constructor(network: Network, further: Leases) {
    [this.network, this.sellers, this.newest] = [network, [network.leases, further], network.committee];
  }

  async step(kind: (typeof KINDS)[number], size: bigint): Promise<void> {
    const { world, committee, epochShift } = this.network;
    if (kind === "wait") await this.wait(size * TICK);
    else if (kind === "work") await this.work();
    else if (kind === "lease") await this.lease(size);
    else if (kind === "refund") await this.refund(this.sales.filter((_, index) => BigInt(index % 2) === size % 2n));
    else if (kind === "pay") await this.pay();
    else if (kind === "stall") await this.stall();
    else if (await this.isRunning()) {
      await world.lightClient.freeze(...(await forkAt(world, committee, 7n, { epoch: epochShift })));
    }
    await this.watch();
  }

  /** Downtime ends only with a call, so it is enough to look before each call and at the end of each day. */
  async wait(seconds: bigint): Promise<void> {
    const { time } = this.network.world.helpers;
    const now = await this.network.now();
    for (let end = ((now + 1n) / DAY + 1n) * DAY - 1n; end < now + seconds; end += DAY) {
      await time.increaseTo(end);
      await this.watch();
    }
    await time.increaseTo(now + seconds);
    await this.watch();
  }

  /** Resumes the network if need be, and posts a block. */
  async work(): Promise<void> {
    const { network } = this;
    await this.wait(TICK);
    if (!(await this.isRunning())) {
      const first = await network.today();
      await network.resume(await nextCommittee(network.world));
      for (let day = first; day <= (await network.today()); day++) this.downDays.add(day);
    }
    if ((await network.now()) < (await network.world.stakeTable.nextRotationAt())) {
      await network.post();
      return;
    }
    await network.handOver();
    this.newest = network.committee;
  }

  async refund(sales: readonly Sale[]): Promise<void> {
    for (const sale of sales) {
      const amount = await sale.seller.refundable(sale.id);
      if (amount === 0n) continue;
      const { ethers, token, operator } = this.network.world;
      await expect(sale.seller.refund(sale.id)).to.changeTokenBalance(ethers, token, operator, amount);
      sale.refunded += amount;
    }
  }

  async pay(): Promise<void> {
    const { lightClient } = this.network.world;
    if (!(await lightClient.isLive(DAY)) && !(await lightClient.isRetired())) return;
    for (const seller of this.sellers) {
      const isDue = (await seller.paidUpTo()) < (await this.network.today()) - 1n;
      if (isDue) await seller.pay(this.newest.createdAt, this.newest.encoded);
    }
  }

  async lease(size: bigint): Promise<void> {
    if (!(await this.network.world.lightClient.isLive(DAY))) return;
    const first = (await this.network.today()) + 1n + (size % 3n);
    const [last, rate] = [first + 3n * size, 10_000n * size];
    for (const seller of this.sellers) {
      const costs = new Map<bigint, bigint>();
      for (let day = first; day <= last; day++) costs.set(day, await seller.quote(rate, day, day));
      await seller.lease(7n, word("submitter"), rate, first, last, MaxUint256);
      this.sales.push({ seller, id: await seller.newest(), costs, refunded: 0n });
    }
  }

  private async stall(): Promise<void> {
    await this.wait(5n * TICK);
    this.newest = await nextCommittee(this.network.world);
    await this.wait(9n * TICK);
    const { id, createdAt, encoded } = this.newest;
    if (await this.isRunning()) await this.network.world.lightClient.freezeStalled(id, createdAt, encoded);
  }

  private isRunning(): Promise<boolean> {
    return this.network.world.lightClient.isLive(MaxUint256);
  }

  private async watch(): Promise<void> {
    if (!(await this.network.world.lightClient.isLive(DAY))) this.downDays.add(await this.network.today());
  }
}

describe("Leases: random histories", () => {
  it("LEASE-7, LEASE-12: after stalls, forks and a retirement, lessees get back exactly the days that were down", async () => {
    const reset = await Network.shared();
    const steps = fc.array(fc.tuple(fc.constantFrom(...KINDS), fc.bigInt(1n, 8n)), { minLength: 15, maxLength: 30 });
    const property = fc.asyncProperty(steps, async (chosen) => {
      const network = await reset();
      const { ethers, stakeTable, lightClient, token } = network.world;
      const args = [stakeTable.target, lightClient.target, CAPACITY / 2n, 3n * PRICE, 1] as const;
      const { target } = await ethers.deployContract("FurtherLeases", [...args]);
      await token.approve(target, MaxUint256);
      const history = new History(network, await ethers.getContractAt("Leases", target));
      await history.lease(8n);
      for (const [kind, size] of chosen) await history.step(kind, size);

      await history.work();
      await network.retire();
      const lastDay = await network.today();
      await history.wait(5n * TICK);
      await history.pay();
      await history.refund(history.sales);
      for (const { costs, refunded } of history.sales) {
        const lost = [...costs].filter(([day]) => day >= lastDay || history.downDays.has(day));
        expect(refunded).to.equal(lost.reduce((sum, [, cost]) => sum + cost, 0n));
      }
      for (const seller of history.sellers) expect(await token.balanceOf(seller)).to.equal(0n);
    });
    await fc.assert(property, { numRuns: campaignSize({ short: 2, full: 12 }), seed: 1, endOnFailure: true });
  }).timeout(10 ** 8);
});
