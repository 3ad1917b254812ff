import { expect } from "chai";
import fc from "fast-check";
import { ZeroHash } from "ethers";
import { describe, it } from "mocha";

import { campaignSize } from "../support/campaignSize.ts";
import {
  type Branch,
  blockOn,
  finalized,
  GENESIS,
  historyProof,
  resumption,
  type TestBlock,
} from "./support/branch.ts";
import { keyPair } from "./support/bls.ts";
import { createChain } from "./support/chain.ts";
import { evidence, FORK } from "./support/evidence.ts";
import { hashHeader, structHash, type TestHeader } from "./support/header.ts";
import {
  addValidators,
  checkpointOf,
  committeeOf,
  DAY,
  deployWorld,
  install,
  LATEST,
  possession,
  type TestCommittee,
  TOKENS,
  U,
  type World,
} from "./support/world.ts";

/**
 * Random walks of a network and its contracts, with jumps in time, against a model. Its committees are honest, except that some
 * fork the chain. After each walk, the network recovers. A walk that fails is shrunk. CREMA_CAMPAIGN_RUNS,
 * CREMA_CAMPAIGN_ACTIONS and CREMA_CAMPAIGN_SEED set the size of the campaign.
 */
const WALKS = Number(process.env.CREMA_CAMPAIGN_RUNS ?? campaignSize({ short: 1, full: 4 }));
const STEPS = Number(process.env.CREMA_CAMPAIGN_ACTIONS ?? 60);
const SEED = Number(process.env.CREMA_CAMPAIGN_SEED ?? 1);

const EPOCH = 4n;
const TRUST = 14n * DAY;
const CAPACITY = 1_000_000n;
const PRICE = 50n * TOKENS * 10n ** 9n;
const connection = await createChain();
const { ethers, networkHelpers: helpers } = connection;
const now = async (): Promise<bigint> => BigInt(await helpers.time.latest());

interface FinalBlock extends TestBlock {
  readonly by: TestCommittee;
}

interface State {
  readonly world: World;
  readonly leases: Awaited<ReturnType<typeof deployLeases>>;
  readonly outages: Awaited<ReturnType<typeof deployOutages>>;
  /** All committees by id - 1, and which of them have a file. */
  readonly committees: TestCommittee[];
  readonly installed: Set<bigint>;
  /** Time of each slash by validator. */
  readonly slashes: Map<number, bigint>;
  /** When keys were replaced, by their hash. */
  readonly replaced: Map<string, bigint>;
  /** Bytes per second by day. */
  readonly leased: Map<bigint, bigint>;
  /** What all leases paid for each day. */
  readonly takings: Map<bigint, bigint>;
  /** The chain that the honest part of the network follows: final blocks, the tip last. */
  chain: FinalBlock[];
  /** Final blocks that are not on that chain any more. */
  readonly dropped: FinalBlock[];
  /** The committee that makes blocks final, and what FINAL-5 adds to get their epoch. */
  office: TestCommittee;
  shift: bigint;
  /** Whether the network is waiting for L1 to decide where it resumes. */
  isWaiting: boolean;
  /** The expected state of L1: the latest checkpoint, the committee that may post the next one, and so on. */
  posted: TestBlock;
  l1Office: TestCommittee;
  freshAt: bigint;
  isFrozen: boolean;
  trustedFrom: bigint;
  pending: { readonly by: bigint; readonly epoch: bigint; readonly from: TestBlock; readonly due: bigint } | undefined;
}

const deployLeases = ({ stakeTable, lightClient }: World) =>
  ethers.deployContract("Leases", [stakeTable.target, lightClient.target, CAPACITY, PRICE]);
const deployOutages = ({ lightClient }: World) => ethers.deployContract("Outages", [lightClient.target]);

async function deploy() {
  const world = await deployWorld(connection, { epochLength: EPOCH });
  await addValidators(world, [100_000n, 150_000n, 200_000n, 250_000n, 300_000n, 300_000n, 300_000n, 300_000n]);
  const [leases, outages] = [await deployLeases(world), await deployOutages(world)];
  await world.token.approve(leases.target, 2n ** 256n - 1n);
  await world.stakeTable.rotate();
  const first = await committeeOf(world, await ethers.provider.getBlockNumber());
  await install(world, first);
  const block = await blockOn(world, GENESIS, { height: 1n, epoch: 1n });
  const { header, certificate } = finalized(world, first, block);
  await world.lightClient.advance(header, certificate);
  return { world, leases, outages, first, block };
}

async function begin(): Promise<State> {
  const { world, leases, outages, first, block } = await helpers.loadFixture(deploy);
  const freshAt = block.header.timestamp / 1000n;
  return {
    world: { ...world, places: new Map(world.places) },
    leases,
    outages,
    committees: [first],
    installed: new Set([1n]),
    slashes: new Map(),
    replaced: new Map(),
    leased: new Map(),
    takings: new Map(),
    chain: [{ ...block, by: first }],
    dropped: [],
    office: first,
    shift: 1n,
    isWaiting: false,
    posted: block,
    l1Office: first,
    freshAt,
    isFrozen: false,
    trustedFrom: 1n,
    pending: undefined,
  };
}

const ACTIONS = [
  ...["produce", "produce", "produce", "produce", "post", "post", "post", "post", "rotate", "rotate", "install"],
  ...["freeze", "freezeForked", "freezeForked", "freezeSlashed", "fork", "slash", "setKey", "resume", "applyResume"],
  ...["lease", "pay", "outage", "wait", "wait", "day", "day", "day"],
] as const;
type Action = (typeof ACTIONS)[number];
type Step = readonly [Action, number, number];

/** Sends a transaction that the model expects to succeed or fail. Returns whether it succeeded. */
async function attempt(isExpected: boolean, what: string, send: () => Promise<unknown>): Promise<boolean> {
  await helpers.time.setNextBlockTimestamp((await now()) + 1n);
  const failure = await send().then(
    () => undefined,
    (error: unknown) => String(error),
  );
  if (failure !== undefined)
    expect(failure).to.match(/custom error '(LightClient|Leases|Outages|Merkle|StakeTable|Slasher)/);
  expect(failure === undefined, `${what}: ${failure ?? "done"}`).to.equal(isExpected);
  return isExpected;
}

const trustedUntil = (state: State, { id, createdAt }: TestCommittee): bigint =>
  id < state.trustedFrom ? 0n : createdAt + TRUST;
const isTrusted = (state: State, committee: TestCommittee, time: bigint): boolean =>
  state.installed.has(committee.id) && time < trustedUntil(state, committee);
const isHalted = (state: State, time: bigint): boolean => state.isFrozen || time >= trustedUntil(state, state.l1Office);
const isUp = (state: State, time: bigint): boolean => !isHalted(state, time) && time - state.freshAt <= DAY;
const isNumbered = ({ shift }: State, { height, epoch }: TestHeader): boolean =>
  epoch === (height - 1n) / EPOCH + shift;
const pick = <Item>(list: readonly Item[], index: number): Item => {
  const item = list[index % list.length];
  if (item === undefined) throw new Error("nothing to choose from");
  return item;
};

async function makeBlock(state: State, parent: Branch, height: bigint, fields: Partial<TestHeader> = {}) {
  const next = height % EPOCH === 0n ? BigInt(state.committees.length) : 0n;
  const epoch = (height - 1n) / EPOCH + state.shift;
  const made = await blockOn(state.world, parent, {
    height,
    epoch,
    committee: state.office.id,
    nextCommittee: next,
    viewNumber: height,
    ...fields,
  });
  return { ...made, by: state.office };
}

async function post(state: State, block: FinalBlock): Promise<boolean> {
  const { header, by } = block;
  const next = state.committees[Number(header.nextCommittee) - 1];
  const isExpected =
    !isHalted(state, (await now()) + 1n) &&
    by === state.l1Office &&
    header.height > state.posted.header.height &&
    isNumbered(state, header) &&
    (next === undefined || next === by || state.installed.has(next.id));
  const made = finalized(state.world, by, block);
  const done = await attempt(isExpected, "post", () => state.world.lightClient.advance(made.header, made.certificate));
  if (!done) return false;
  state.posted = block;
  state.freshAt = header.timestamp / 1000n;
  if (next !== undefined) state.l1Office = next;
  return true;
}

/** Two final blocks, the lower one first. */
async function freeze(state: State, one: FinalBlock, two: FinalBlock): Promise<boolean> {
  const [low, high] = one.header.height <= two.header.height ? [one, two] : [two, one];
  const [at, top] = [low.header.height, high.header.height];
  const other = at < top ? (high.branch[Number(at)] ?? ZeroHash) : ZeroHash;
  const isFork =
    at === top
      ? hashHeader(low.header) !== hashHeader(high.header)
      : low.header.nextCommittee > high.header.committee || other !== hashHeader(low.header);
  const time = (await now()) + 1n;
  const areFinal = [low, high].every((each) => isTrusted(state, each.by, time) && isNumbered(state, each.header));
  const proof = at < top ? historyProof(high.branch, at, top) : [];
  const [lower, higher] = [low, high].map((each) => finalized(state.world, each.by, each));
  if (lower === undefined || higher === undefined) return false;
  const done = await attempt(isFork && areFinal, "freeze", () =>
    state.world.lightClient.freeze(lower, higher, other, proof),
  );
  if (done) becomeFrozen(state);
  return done;
}

function becomeFrozen(state: State): void {
  state.isFrozen = true;
  state.isWaiting = true;
  state.trustedFrom = BigInt(state.committees.length) + 1n;
  state.pending = undefined;
}

/** The network follows L1 where the two differ. */
function follow(state: State, tip: TestBlock): void {
  const isKept = ({ header }: FinalBlock) => tip.branch[Number(header.height)] === hashHeader(header);
  state.dropped.push(...state.chain.filter((block) => !isKept(block)));
  state.chain = state.chain.filter(isKept);
}

async function rotate(state: State): Promise<boolean> {
  const { world, slashes } = state;
  const due = await world.stakeTable.nextRotationAt();
  const last = state.committees.at(-1)?.createdAt ?? 0n;
  const isEarly = [...slashes.values()].some((time) => time > last) || state.trustedFrom > state.committees.length;
  const isExpected = (await now()) + 1n >= due || isEarly;
  if (!(await attempt(isExpected, "rotate", () => world.stakeTable.rotate()))) return false;
  const made = await committeeOf(world, await ethers.provider.getBlockNumber());
  expect(made.members.filter(({ id }) => slashes.has(id))).to.deep.equal([]);
  state.committees.push(made);
  return true;
}

async function installAny(state: State, committee: TestCommittee): Promise<void> {
  if (state.installed.has(committee.id)) return;
  await install(state.world, committee);
  state.installed.add(committee.id);
}

async function resume(state: State, committee: TestCommittee, more: bigint): Promise<boolean> {
  const { world, pending, posted } = state;
  const tip = state.chain.at(-1);
  const builds = tip !== undefined && tip.branch[Number(posted.header.height)] === hashHeader(posted.header);
  const from = builds ? tip : posted;
  const epoch = from.header.height / EPOCH + state.shift + more;
  const time = (await now()) + 1n;
  const isNewer =
    pending === undefined || committee.id > pending.by || (committee.id === pending.by && epoch > pending.epoch);
  const isExpected =
    isHalted(state, time) &&
    committee.id > state.l1Office.id &&
    isTrusted(state, committee, time) &&
    isNewer &&
    more > 0n &&
    more <= 65_536n;
  const args = resumption(world, committee, epoch, from, checkpointOf(posted.header));
  if (!(await attempt(isExpected, "resume", () => world.lightClient.resume(...args)))) return false;
  const isConfirmed = epoch === pending?.epoch && hashHeader(from.header) === hashHeader(pending.from.header);
  const due = isConfirmed ? pending.due : (await now()) + 4n * DAY;
  state.pending = { by: committee.id, epoch, from, due };
  state.isWaiting = true;
  return true;
}

async function applyResume(state: State): Promise<boolean> {
  const { world, pending } = state;
  const newest = pick(state.committees, state.committees.length - 1);
  const time = (await now()) + 1n;
  const isExpected = pending !== undefined && time >= pending.due && isTrusted(state, newest, time);
  if (!(await attempt(isExpected, "applyResume", () => world.lightClient.applyResume()))) return false;
  if (pending === undefined) return false;
  follow(state, pending.from);
  state.shift = pending.epoch - pending.from.header.height / EPOCH;
  [state.office, state.l1Office, state.trustedFrom] = [newest, newest, newest.id];
  [state.posted, state.freshAt] = [pending.from, pending.from.header.timestamp / 1000n];
  [state.isFrozen, state.isWaiting, state.pending] = [false, false, undefined];
  return true;
}

async function produce(state: State, skipped: bigint): Promise<void> {
  if (state.isWaiting) return;
  const parent =
    state.posted.header.height > (state.chain.at(-1)?.header.height ?? 0n) ? state.posted : state.chain.at(-1);
  const last = parent?.header.height ?? 0n;
  // Intermediate blocks are skipped, but handovers are not.
  const most = (last / EPOCH + 1n) * EPOCH;
  const height = last + 1n + skipped < most ? last + 1n + skipped : most;
  const block = await makeBlock(state, parent?.branch ?? GENESIS, height);
  state.chain.push(block);
  if (block.header.nextCommittee !== 0n) state.office = pick(state.committees, state.committees.length - 1);
}

async function perform(state: State, [action, x, y]: Step): Promise<void> {
  const { world, leases, outages, chain, committees } = state;
  const time = (await now()) + 1n;
  const everything = [...chain, ...state.dropped];
  switch (action) {
    case "produce":
      await produce(state, BigInt(x % 3));
      return;
    case "post": {
      // Usually post what a relayer would, and sometimes a random block.
      const block = x % 3 === 0 ? pick(everything, y) : nextToPost(state);
      const next = committees[Number(block.header.nextCommittee) - 1];
      if (next !== undefined && y % 4 !== 0) await installAny(state, next);
      await post(state, block);
      return;
    }
    case "rotate":
      await rotate(state);
      return;
    case "install":
      await installAny(state, x % 2 === 0 ? pick(committees, committees.length - 1) : pick(committees, y));
      return;
    case "freeze":
      await freeze(state, pick(everything, x), pick(everything, y));
      return;
    case "freezeForked": {
      const stored = await Promise.all(Array.from({ length: 65 }, (_, index) => world.lightClient.checkpointAt(index)));
      const known = chain.filter(({ header }) => stored.includes(checkpointHash(header)));
      const [low, high] = [known[x % known.length], known[y % known.length]];
      if (low === undefined || high === undefined || low.header.height >= high.header.height) return;
      const [lowAt = 0, highAt = 0] = [low, high].map(({ header }) => stored.indexOf(checkpointHash(header)));
      const [one, two] = [checkpointOf(low.header), checkpointOf(high.header)];
      const proof = historyProof(high.branch, low.header.height, high.header.height);
      await attempt(false, "freezeForked", () =>
        world.lightClient.freezeForked(one, lowAt, two, highAt, hashHeader(low.header), proof),
      );
      return;
    }
    case "fork": {
      const tip = chain.at(-1);
      if (state.isWaiting || tip === undefined || x % 3 !== 0 || tip.by !== state.office) return;
      const { height } = tip.header;
      const other = { ...(await makeBlock(state, tip.branch.slice(0, -1), height, { proposer: 9n })), by: tip.by };
      state.dropped.push(other);
      if (y % 2 === 0) await post(state, other);
      await freeze(state, tip, other);
      if (hashHeader(state.posted.header) === hashHeader(other.header)) follow(state, other);
      return;
    }
    case "slash": {
      // Four of the eight validators remain, which is enough for a committee.
      const alive = state.office.members.filter(({ id }) => !state.slashes.has(id));
      const guilty = alive.slice(0, Math.min(1 + (x % 4), 4 - state.slashes.size));
      const liable = guilty.filter(({ hash }) => time < (state.replaced.get(hash) ?? time) + U);
      if (guilty.length === 0) return;
      // An offence in the current epoch is never too old.
      const epoch = state.posted.header.height / EPOCH + state.shift;
      const [one, two] = [FORK[0], FORK[1]].map((vote) => ({ ...vote, epoch }));
      if (one === undefined || two === undefined) return;
      const done = await attempt(liable.length !== 0, "slash", () =>
        world.slasher.slash(evidence(world, [one, two], guilty)),
      );
      if (done) for (const { id } of liable) state.slashes.set(id, await now());
      return;
    }
    case "setKey": {
      const id = 1 + (x % 8);
      const key = keyPair(`key ${String(state.replaced.size)}`);
      const { keyHash } = await world.stakeTable.validator(id);
      world.keys.set(key.hash, key);
      const proof = possession(world, key, world.operator.address);
      const done = await attempt(!state.slashes.has(id), "setKey", () =>
        world.stakeTable.setKey(id, key.packed, proof),
      );
      if (!done) return;
      // The key in use is the replaced one, or an older one if that was still waiting.
      const { previous } = await world.stakeTable.keyChange(id);
      for (const hash of [keyHash, previous]) state.replaced.set(hash, (await now()) + 2n * DAY);
      return;
    }
    case "freezeSlashed": {
      const { l1Office } = state;
      // Otherwise, the next committee has nearly always taken over by then.
      if (x % 2 === 0) await helpers.time.increase(DAY);
      const later = (await now()) + 1n;
      const slashed = l1Office.members.filter(({ id }) => later > (state.slashes.get(id) ?? later) + DAY);
      const weightOf = (list: TestCommittee["members"]) => list.reduce((sum, { weight }) => sum + weight, 0);
      const isExpected = !isHalted(state, later) && 3 * weightOf(slashed) >= weightOf(l1Office.members);
      const done = await attempt(isExpected, "freezeSlashed", () =>
        world.lightClient.freezeSlashed(l1Office.createdAt, l1Office.encoded),
      );
      if (done) becomeFrozen(state);
      return;
    }
    case "resume":
      await resume(state, x % 2 === 0 ? pick(committees, committees.length - 1) : pick(committees, x), BigInt(y % 4));
      return;
    case "applyResume":
      await applyResume(state);
      return;
    case "lease": {
      const today = time / DAY;
      const [first, length, rate] = [today + BigInt(x % 33), BigInt(y % 10), BigInt((x ^ y) % 400_000)];
      const days = Array.from({ length: Number(length) + 1 }, (_, index) => first + BigInt(index));
      const isFree = days.every((day) => (state.leased.get(day) ?? 0n) + rate < CAPACITY);
      const isValid = rate >= CAPACITY / 1000n && first > today && first + length <= today + 30n && isFree;
      const isExpected = isValid && isUp(state, time);
      const costs = isExpected ? await Promise.all(days.map((day) => leases.quote(rate, day, day))) : [];
      const done = await attempt(isExpected, "lease", () =>
        leases.lease(1, ZeroHash, rate, first, first + length, 2n ** 255n),
      );
      if (!done) return;
      for (const [index, day] of days.entries()) {
        state.leased.set(day, (state.leased.get(day) ?? 0n) + rate);
        state.takings.set(day, (state.takings.get(day) ?? 0n) + (costs[index] ?? 0n));
      }
      return;
    }
    case "pay": {
      const newest = pick(committees, committees.length - 1);
      const isExpected = isUp(state, time) && time / DAY - 1n > (await leases.paidUpTo());
      await attempt(isExpected, "pay", () => leases.pay(newest.createdAt, newest.encoded));
      return;
    }
    case "outage": {
      const { header } = state.posted;
      const isExpected = time >= state.freshAt + DAY;
      await attempt(isExpected, "outage", () => outages.record(checkpointOf(header), header));
      return;
    }
    case "day": {
      await helpers.time.increase(DAY);
      await rotate(state);
      for (let i = 0n; i < EPOCH; i++) await produce(state, 0n);
      await installAny(state, pick(committees, committees.length - 1));
      await post(state, nextToPost(state));
      return;
    }
    case "wait":
      await helpers.time.increase([600n, 600n, 3600n, DAY, DAY, 4n * DAY, TRUST][x % 7] ?? 1n);
  }
}

/** The lowest handover above L1's checkpoint, or the tip. */
function nextToPost({ chain, posted }: State): FinalBlock {
  const above = chain.filter(({ header }) => header.height > posted.header.height);
  return above.find(({ header }) => header.nextCommittee > header.committee) ?? pick(chain, chain.length - 1);
}

/** The checkpoint hash that the light client stores for a block. */
function checkpointHash(header: TestHeader): string {
  return structHash("Checkpoint", { ...checkpointOf(header), block: hashHeader(header) });
}

/** Checks the invariants after a step. */
async function check(state: State): Promise<void> {
  const { world, leases, posted, isFrozen } = state;
  const { lightClient, token } = world;
  expect(await lightClient.lastHash()).to.equal(checkpointHash(posted.header));
  const l1 = await lightClient.state();
  const trust = isFrozen ? l1.trustedUntil : trustedUntil(state, state.l1Office);
  const expected = [posted.header.height, state.shift, state.l1Office.id, trust, state.freshAt];
  expect([l1.height, l1.epochShift, l1.committee, l1.trustedUntil, l1.freshAt]).to.deep.equal(expected);
  expect([await lightClient.isFrozen(), await lightClient.trustedFrom()]).to.deep.equal([isFrozen, state.trustedFrom]);
  expect(await lightClient.checkpointAt(LATEST)).to.equal(isFrozen ? ZeroHash : checkpointHash(posted.header));

  const paidUpTo = await leases.paidUpTo();
  const owed = await Promise.all(
    [...state.takings].map(async ([day, cost]) => (day > paidUpTo || (await lightClient.wasDown(day)) ? cost : 0n)),
  );
  expect(await token.balanceOf(leases.target)).to.equal(owed.reduce((sum, each) => sum + each, 0n));
}

/** Checks that a new committee of honest validators can always continue the chain. */
async function recover(state: State): Promise<void> {
  const due = await state.world.stakeTable.nextRotationAt();
  if ((await now()) < due) await helpers.time.increaseTo(due);
  await rotate(state);
  const newest = pick(state.committees, state.committees.length - 1);
  await installAny(state, newest);
  if (isHalted(state, (await now()) + 1n)) {
    expect(await resume(state, newest, 60_000n)).to.equal(true);
    await helpers.time.increase(4n * DAY);
    expect(await applyResume(state)).to.equal(true);
  } else {
    state.isWaiting = false;
  }
}

describe("network and contracts", () => {
  it("the light client follows, an honest chain is never frozen, leases are paid in full, and the network recovers", async () => {
    const number = fc.noBias(fc.nat({ max: 2 ** 31 - 1 }));
    const steps = fc.array(fc.tuple(fc.constantFrom(...ACTIONS), number, number), {
      minLength: STEPS,
      maxLength: STEPS,
      size: "max",
    });
    const walk = async (list: readonly Step[]): Promise<void> => {
      const state = await begin();
      for (const step of list) {
        await perform(state, step);
        await check(state);
      }
      await recover(state);
      await check(state);
    };
    await fc.assert(fc.asyncProperty(steps, walk), { numRuns: WALKS, seed: SEED, endOnFailure: true });
  }).timeout(10 ** 8);
});
