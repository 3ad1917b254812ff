import { expect } from "chai";
import type { ContractTransactionResponse } from "ethers";
import fc from "fast-check";

import { campaignSize } from "../support/campaignSize.ts";
import { keyPair, type KeyPair } from "./support/bls.ts";
import { createChain } from "./support/chain.ts";
import * as Model from "./support/stakeModel.ts";
import {
  accountsOf,
  addValidators,
  committeeOf,
  DAY,
  deployWorld,
  possession,
  rotate,
  STAKE_SETTINGS,
  TOKENS,
  U,
  type World,
} from "./support/world.ts";

/**
 * Random walks over all functions of the stake table, with jumps in time, against a model. A walk that fails is shrunk.
 * CREMA_CAMPAIGN_RUNS, CREMA_CAMPAIGN_ACTIONS and CREMA_CAMPAIGN_SEED set the size of the campaign.
 */
const WALKS = Number(process.env.CREMA_CAMPAIGN_RUNS ?? campaignSize({ short: 1, full: 6 }));
const STEPS = Number(process.env.CREMA_CAMPAIGN_ACTIONS ?? 80);
const SEED = Number(process.env.CREMA_CAMPAIGN_SEED ?? 1);

const connection = await createChain();
const { ethers, networkHelpers: helpers } = connection;
const accounts = await accountsOf(ethers);
const [operator, , , reporter] = accounts;
const DEAD = "0x000000000000000000000000000000000000dEaD";
const GAS = { gasLimit: 3_000_000n };
const now = async (): Promise<bigint> => BigInt(await helpers.time.latest());

/** Six seated validators. The spare keys have precomputed proofs, which are slow to generate. */
async function deploy() {
  const world = await deployWorld(connection);
  // The token is created in block 1.
  const launchedAt = BigInt((await ethers.provider.getBlock(2))?.timestamp ?? 0);
  await addValidators(world, [100_000n, 150_000n, 200_000n, 250_000n, 300_000n, 1_000_000n]);
  for (const account of accounts) {
    await world.token.mint(account.address, 10n ** 9n * TOKENS);
    await world.token.connect(account).approve(world.stakeTable.target, 2n ** 256n - 1n);
  }
  await rotate(world);
  const slasher = await world.slasher.getAddress();
  await helpers.setBalance(slasher, 10n ** 20n);
  const spare = Array.from({ length: 8 }, (_, index) => keyPair(`spare ${String(index)}`));
  for (const key of spare) world.keys.set(key.hash, key);
  const proofs = spare.map((key) => possession(world, key, operator.address));
  return { world, slasher, spare, proofs, launchedAt, start: await balances(world) };
}

async function balances({ token }: World): Promise<bigint[]> {
  return Promise.all([...accounts.map(({ address }) => address), DEAD].map(async (each) => token.balanceOf(each)));
}

async function modelOf({ world, launchedAt }: Awaited<ReturnType<typeof deploy>>): Promise<Model.StakeModel> {
  const pools = new Map<number, Model.PoolModel>();
  for (const [index, id] of [1, 2, 3, 4, 5, 6].entries()) {
    const { assets, shares } = await world.stakeTable.validator(id);
    pools.set(id, newPool(keyPair(`validator ${String(index)}`), assets, shares));
  }
  const dailyStake = [...pools.values()].reduce((total, { assets }) => total + assets, 0n);
  const lists = { pools, tickets: new Map(), slashes: [], balances: new Map() };
  const dailyAt = await now();
  const seatedAt = new Map([...pools.values()].map(({ keyHash }) => [keyHash, dailyAt]));
  return { ...lists, seatedAt, launchedAt, burned: 0n, donated: 0n, dailyStake, dailyAt };
}

function newPool({ hash }: KeyPair, assets = 0n, shares = 0n): Model.PoolModel {
  const nothing = { change: undefined, slashedFrom: 0n, exitedAt: undefined, slashedAt: undefined, penalty: undefined };
  const owned = new Map([[operator.address, shares]]);
  return { operator: operator.address, keyHash: hash, assets, shares: owned, bond: STAKE_SETTINGS.bond, ...nothing };
}

const ACTIONS = [
  "delegate",
  "undelegate",
  "withdraw",
  "transferTicket",
  "reward",
  "takeSeat",
  "leaveSeat",
  "rotate",
  "slash",
  "settle",
  "exit",
  "withdrawBond",
  "setKey",
  "register",
  "setCommission",
  "donate",
  "wait",
  "waitForBoundary",
] as const;
/** A walk picks these actions more often, so that it does not run out of validators. */
const COMMON = ["delegate", "undelegate", "withdraw", "reward", "takeSeat", "rotate", "waitForBoundary"] as const;
type Step = readonly [(typeof ACTIONS)[number], number, number, number];

/** Sends a transaction. Returns undefined if the contract reverts with one of its custom errors. */
async function attempt(send: () => Promise<ContractTransactionResponse>): Promise<bigint | undefined> {
  try {
    await send();
    return await now();
  } catch (error) {
    expect(String(error)).to.match(/custom error 'StakeTable/);
    return undefined;
  }
}

async function perform(state: Awaited<ReturnType<typeof deploy>>, model: Model.StakeModel, step: Step): Promise<void> {
  const [action, x, y, z] = step;
  const { world, spare, proofs } = state;
  const account = accounts[x % 3] ?? operator;
  const table = world.stakeTable.connect(account);
  const own = world.stakeTable.connect(operator);
  const id = 1 + (y % model.pools.size);
  const pool = model.pools.get(id);
  const amount = z % 3 === 0 ? BigInt(z % 5000) : BigInt(z % 400_000) * TOKENS;
  if (pool === undefined) return;
  const held = pool.shares.get(account.address) ?? 0n;
  const before = await table.validator(id);
  const numbers = [...model.tickets.keys()];
  const number = numbers[z % Math.max(1, numbers.length)] ?? 0n;
  const ticket = model.tickets.get(number);

  switch (action) {
    case "delegate": {
      if ((await attempt(() => table.delegate(id, amount, 0, GAS))) === undefined) return;
      const minted = (await table.validator(id)).shares - before.shares;
      pool.assets += amount;
      pool.shares.set(account.address, held + minted);
      Model.pay(model, account.address, amount);
      return;
    }
    case "undelegate": {
      const shares = z % 2 === 0 ? held : (held * BigInt(z % 1000)) / 1000n;
      const time = await attempt(() => table.undelegate(id, shares, GAS));
      if (time === undefined) return;
      const paid = before.assets - (await table.validator(id)).assets;
      // The payout never exceeds the shares' value, and falls short of it by less than one unit.
      expect(paid * (before.shares + 1000n) <= shares * (before.assets + 1n)).to.equal(true);
      expect((paid + 1n) * (before.shares + 1000n) > shares * (before.assets + 1n)).to.equal(true);
      pool.assets -= paid;
      pool.shares.set(account.address, held - shares);
      const opened = {
        owner: account.address,
        id,
        openedAt: time,
        unlockAt: Model.unlockTime(pool, time),
        amount: paid,
      };
      model.tickets.set(BigInt(model.tickets.size + 1), opened);
      return;
    }
    case "withdraw": {
      if (ticket === undefined) return;
      const time = await attempt(() => table.withdraw(number, GAS));
      const { slashedAt, slashedFrom, penalty } = model.pools.get(ticket.id) ?? pool;
      const isHit = slashedAt !== undefined && Model.isLiable(ticket, slashedFrom, slashedAt);
      const isDue = (time ?? (await now())) >= ticket.unlockAt && (!isHit || penalty !== undefined);
      expect(time !== undefined).to.equal(isDue && ticket.amount !== 0n);
      if (time === undefined) return;
      const burned = isHit ? Model.partOf(ticket.amount, penalty ?? 0n) : 0n;
      model.burned += burned;
      Model.pay(model, ticket.owner, burned - ticket.amount);
      model.tickets.set(number, { ...ticket, amount: 0n });
      return;
    }
    case "transferTicket": {
      const done = await attempt(() => table.transferTicket(number, accounts[y % 3] ?? operator, GAS));
      if (done === undefined || ticket === undefined) return;
      expect(ticket.owner).to.equal(account.address);
      ticket.owner = (accounts[y % 3] ?? operator).address;
      return;
    }
    case "reward": {
      const ids = [...model.pools.keys()];
      if (
        (await attempt(() =>
          table.reward(
            ids,
            ids.map(() => amount),
            GAS,
          ),
        )) === undefined
      )
        return;
      for (const [each, other] of model.pools) {
        const isServing = other.exitedAt === undefined && other.slashedAt === undefined;
        if (!isServing || other.assets < STAKE_SETTINGS.minSeatStake) continue;
        other.assets += amount;
        Model.pay(model, account.address, amount);
        other.shares.set(operator.address, await table.sharesOf(operator.address, each));
      }
      return;
    }
    case "takeSeat":
      await attempt(() => own.takeSeat(id, GAS));
      return;
    case "leaveSeat":
      await attempt(() => own.leaveSeat(id, GAS));
      return;
    case "rotate": {
      const time = await attempt(() => table.rotate(GAS));
      if (time !== undefined) await checkCommittee(world, model, time);
      return;
    }
    case "slash": {
      await helpers.impersonateAccount(state.slasher);
      const slasher = world.stakeTable.connect(await ethers.getSigner(state.slasher));
      const time = await attempt(() => slasher.slash(pool.keyHash, reporter.address, GAS));
      const { slashedAt } = await table.validator(id);
      const from = model.seatedAt.get(pool.keyHash);
      const isLiable =
        time !== undefined && from !== undefined && (pool.exitedAt === undefined || time < pool.exitedAt + U);
      expect(slashedAt).to.equal(pool.slashedAt ?? (isLiable ? time : 0n));
      if (!isLiable || pool.slashedAt !== undefined) return;
      model.slashes.push({ id, time, fraction: Model.fractionOf(model, id, from, time) });
      pool.slashedFrom = from;
      pool.slashedAt = time;
      pool.bond -= STAKE_SETTINGS.bond / 4n;
      Model.pay(model, reporter.address, -STAKE_SETTINGS.bond / 4n);
      return;
    }
    case "settle": {
      const time = await attempt(() => table.settle(id, GAS));
      const isDue = pool.slashedAt !== undefined && (time ?? (await now())) >= pool.slashedAt + U;
      expect(time !== undefined).to.equal(isDue && pool.penalty === undefined);
      if (time === undefined || pool.slashedAt === undefined) return;
      pool.penalty = Model.penaltyOf(model, pool.slashedAt);
      expect((await table.validator(id)).penalty).to.equal(pool.penalty);
      const burned = Model.partOf(pool.assets, pool.penalty);
      pool.assets -= burned;
      model.burned += burned + pool.bond;
      pool.bond = 0n;
      return;
    }
    case "exit":
      pool.exitedAt = (await attempt(() => own.exit(id, GAS))) ?? pool.exitedAt;
      return;
    case "withdrawBond": {
      if ((await attempt(() => table.withdrawBond(id, GAS))) === undefined) return;
      expect(pool.slashedAt).to.equal(undefined);
      Model.pay(model, operator.address, -pool.bond);
      pool.bond = 0n;
      return;
    }
    case "setKey":
    case "register": {
      const index = z % spare.length;
      const [key, proof] = [spare[index], proofs[index]];
      if (key === undefined || proof === undefined) return;
      if (action === "setKey") {
        const time = await attempt(() => own.setKey(id, key.packed, proof, GAS));
        if (time === undefined) return;
        pool.change = { previous: Model.votingKey(pool, time), effectiveAt: time + 2n * DAY };
        pool.keyHash = key.hash;
      } else if ((await attempt(() => own.register(key.packed, proof, 0, "0x", GAS))) !== undefined) {
        model.pools.set(model.pools.size + 1, newPool(key));
        Model.pay(model, operator.address, STAKE_SETTINGS.bond);
      }
      return;
    }
    case "setCommission":
      await attempt(() => own.setCommission(id, z % 10_001, GAS));
      return;
    case "donate":
      await world.token.connect(account).transfer(world.stakeTable.target, amount);
      Model.pay(model, account.address, amount);
      model.donated += amount;
      return;
    case "wait":
      await helpers.time.increase([1n, DAY / 2n, DAY, U / 3n, U][z % 5] ?? 1n);
      return;
    case "waitForBoundary": {
      const time = await now();
      const ahead = Model.boundaries(model).filter((boundary) => boundary > time + 2n);
      const next = ahead[z % Math.max(1, ahead.length)];
      if (next !== undefined) await helpers.time.increaseTo(next - 1n - BigInt(y % 2));
    }
  }
}

/** Checks that the committee's members and weights match the seats and their stake. */
async function checkCommittee(world: World, model: Model.StakeModel, time: bigint): Promise<void> {
  const { members } = await committeeOf(world, await ethers.provider.getBlockNumber());
  const seated = (await world.stakeTable.seats()).flatMap((id) => {
    const pool = model.pools.get(Number(id));
    return pool !== undefined && pool.assets >= STAKE_SETTINGS.minSeatStake ? [{ id: Number(id), pool }] : [];
  });
  const largest = seated.reduce((most, { pool }) => (pool.assets > most ? pool.assets : most), 0n);
  const expected = seated.map(({ id, pool }) => [
    id,
    Number((pool.assets * 65_535n) / largest),
    Model.votingKey(pool, time),
  ]);
  expect(members.map(({ id, weight, hash }) => [id, weight, hash])).to.deep.equal(expected);
  for (const { hash } of members) if (!model.seatedAt.has(hash)) model.seatedAt.set(hash, time);
  if (time < model.dailyAt + DAY) return;
  model.dailyAt = time;
  model.dailyStake = seated.reduce((total, { pool }) => total + pool.assets, 0n);
}

type Prices = Map<number, readonly [assets: bigint, shares: bigint, isSettled: boolean]>;

/** Checks the invariants after a step. Returns the share prices for comparison in the next step. */
async function check(
  { world, start }: Awaited<ReturnType<typeof deploy>>,
  model: Model.StakeModel,
  last: Prices,
): Promise<Prices> {
  const { token, stakeTable: table } = world;
  expect(await token.balanceOf(table.target)).to.equal(Model.owed(model) + model.donated);
  const expected = accounts.map(({ address }, index) => (start[index] ?? 0n) - (model.balances.get(address) ?? 0n));
  expect(await balances(world)).to.deep.equal([...expected, (start[4] ?? 0n) + model.burned]);

  const seats = await table.seats();
  const prices: Prices = new Map();
  for (const [id, pool] of model.pools) {
    const { assets, shares, seat, settled } = await table.validator(id);
    expect(assets).to.equal(pool.assets);
    expect(shares).to.equal([...pool.shares.values()].reduce((total, each) => total + each, 0n));
    const isServing = pool.exitedAt === undefined && pool.slashedAt === undefined;
    expect(seats.filter((each) => each === BigInt(id)).length).to.equal(isServing && seat !== 0n ? 1 : 0);
    const [lastAssets, lastShares, wasSettled] = last.get(id) ?? [assets, shares, settled];
    const hasFallen = (assets + 1n) * (lastShares + 1000n) < (lastAssets + 1n) * (shares + 1000n);
    expect(hasFallen && settled === wasSettled).to.equal(false);
    prices.set(id, [assets, shares, settled]);
  }
  return prices;
}

/** Withdraws all stake. Only donations and rounding dust may remain. */
async function leave(state: Awaited<ReturnType<typeof deploy>>, model: Model.StakeModel): Promise<void> {
  const ids = [...model.pools.keys()];
  for (const id of ids) await perform(state, model, ["exit", 0, id - 1, 0]);
  await helpers.time.increase(U);
  for (const id of ids) await perform(state, model, ["settle", 0, id - 1, 0]);
  for (const id of ids) {
    await perform(state, model, ["withdrawBond", 0, id - 1, 0]);
    for (const account of [0, 1, 2]) await perform(state, model, ["undelegate", account, id - 1, 0]);
  }
  for (const index of model.tickets.keys()) await perform(state, model, ["withdraw", 0, 0, Number(index) - 1]);
}

describe("StakeTable: invariants", () => {
  it("stays solvent, slashes once, keeps shares fair, lowers prices only by penalties, and matches committees to stake", async () => {
    const number = fc.noBias(fc.nat({ max: 2 ** 31 - 1 }));
    const steps = fc.array(fc.tuple(fc.constantFrom(...ACTIONS, ...COMMON, ...COMMON), number, number, number), {
      minLength: STEPS,
      maxLength: STEPS,
      size: "max",
    });
    const walk = async (list: readonly Step[]): Promise<void> => {
      const state = await helpers.loadFixture(deploy);
      const model = await modelOf(state);
      let prices: Prices = new Map();
      for (const step of list) {
        await perform(state, model, step);
        prices = await check(state, model, prices);
      }
      await leave(state, model);
      await check(state, model, new Map());
      const rest = [...model.pools.values()].map(({ assets }) => assets);
      expect(rest.filter((assets) => assets > 1000n)).to.deep.equal([]);
      expect(Model.owed(model)).to.equal(rest.reduce((total, assets) => total + assets, 0n));
    };
    await fc.assert(fc.asyncProperty(steps, walk), { numRuns: WALKS, seed: SEED, endOnFailure: true });
  }).timeout(10 ** 8);
});
