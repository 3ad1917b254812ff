import { concat, MaxUint256, toBeHex } from "ethers";

import type { Attendance, Leases } from "../../../types/ethers-contracts/index.js";
import { advance, blockOn, GENESIS, nextCommittee, resumption, type TestBlock } from "./branch.ts";
import { createChain } from "./chain.ts";
import { digestOf, type TestHeader, word } from "./header.ts";
import { namespaceProof, namespacesRoot, transactionProof, type TestNamespace } from "./inclusion.ts";
import type { Release } from "./released.ts";
import {
  addValidators,
  certify,
  checkpointOf,
  committeeOf,
  DAY,
  deployWorld,
  EPOCH_LENGTH,
  install,
  LATEST,
  register,
  type TestCommittee,
  TOKENS,
  type World,
} from "./world.ts";

export const BURNED = "0x000000000000000000000000000000000000dEaD";
export const CAPACITY = 3_200_000n;
/** 50 tokens for a gigabyte. */
export const PRICE = 50n * TOKENS * 10n ** 9n;
export const RECORD_NAMESPACE = 2n ** 64n - 2n;
export const VERSION_MARK = { namespace: 2n ** 64n - 1n, envelopes: ["0x0002"] };

/** The views that a member led, and how many of them produced a block. */
export type Totals = readonly [led: number, produced: number];

export function recordOf(totals: readonly Totals[]): TestNamespace {
  const envelope = concat(["0x0002", ...totals.flat().map((count) => toBeHex(count, 4))]);
  return { namespace: RECORD_NAMESPACE, envelopes: ["0x0001", envelope] };
}

/** Proves a block that is the latest checkpoint. */
export function latestProof(header: TestHeader) {
  return { header, checkpoint: checkpointOf(header), position: LATEST, history: [] };
}

/** A network with mainnet's parameters. It remembers its committee and its last block, so that a test reads as a story. */
export class Network {
  readonly world: World;
  readonly leases: Leases;
  committee: TestCommittee;
  tip: TestBlock;
  epochShift = 1n;

  private constructor(world: World, leases: Leases, committee: TestCommittee, tip: TestBlock) {
    [this.world, this.leases, this.committee, this.tip] = [world, leases, committee, tip];
  }

  /** Deploys the contracts, seats these stakes, and posts one block. Released contracts get further leases number 1. */
  static async start(stakes: readonly bigint[] = Array<bigint>(4).fill(2_500_000n), release: Release = "current") {
    const settings = { minFirstStake: 10_000_000n * TOKENS };
    // The first block comes at the next noon, and the client counts as down if that is more than a day after its deployment.
    const initialDate = new Date(new Date().setUTCHours(22, 0, 0, 0));
    const world = await deployWorld(await createChain({ initialDate }), settings, "DevelopmentToken", release);
    const { ethers, stakeTable, lightClient, token } = world;
    const args = [stakeTable.target, lightClient.target, CAPACITY, PRICE] as const;
    const { target } = await (release === "current"
      ? ethers.deployContract("Leases", [...args])
      : ethers.deployContract("FurtherLeases", [...args, 1]));
    await token.approve(target, MaxUint256);
    await addValidators(world, stakes);
    // Noon leaves half a day on each side, so no result depends on when the test runs.
    await world.helpers.time.increaseTo((BigInt(await world.helpers.time.latest()) / DAY + 1n) * DAY + DAY / 2n);
    const committee = await nextCommittee(world);
    const tip = await blockOn(world, GENESIS, { height: 5n });
    await advance(world, committee, tip);
    return new Network(world, await ethers.getContractAt("Leases", target), committee, tip);
  }

  /** Starts a network for a file's tests. The returned function resets it. */
  static async shared(...args: Parameters<typeof Network.start>): Promise<() => Promise<Network>> {
    const { world, leases, committee, tip } = await Network.start(...args);
    const snapshot = await world.helpers.takeSnapshot();
    return async () => {
      await snapshot.restore();
      return new Network(
        { ...world, keys: new Map(world.keys), places: new Map(world.places) },
        leases,
        committee,
        tip,
      );
    };
  }

  async now(): Promise<bigint> {
    return BigInt(await this.world.helpers.time.latest());
  }

  async today(): Promise<bigint> {
    return (await this.now()) / DAY;
  }

  get nextHandover(): bigint {
    return (this.tip.header.height / EPOCH_LENGTH + 1n) * EPOCH_LENGTH;
  }

  /** Installs the committee that the last L1 block created. */
  async newestCommittee(): Promise<TestCommittee> {
    const committee = await committeeOf(this.world, await this.world.ethers.provider.getBlockNumber());
    await install(this.world, committee);
    return committee;
  }

  async attendance(): Promise<Attendance> {
    return this.world.ethers.getContractAt("Attendance", await this.leases.ATTENDANCE());
  }

  /** Builds a block on the tip, without posting it. */
  build(fields: Partial<TestHeader> = {}): Promise<TestBlock> {
    const defaults = { height: this.tip.header.height + 1n, committee: this.committee.id };
    return blockOn(this.world, this.tip.branch, { ...defaults, ...fields }, this.epochShift);
  }

  async post(fields: Partial<TestHeader> = {}): Promise<TestHeader> {
    const block = await this.build(fields);
    await advance(this.world, this.committee, block);
    this.tip = block;
    return block.header;
  }

  /** Waits for the next committee, and hands over to it. A block on the way keeps the client from going stale. */
  async handOver(fields: Partial<TestHeader> = {}): Promise<TestHeader> {
    const [now, due] = [await this.now(), await this.world.stakeTable.nextRotationAt()];
    if (due > now + DAY / 2n) {
      await this.world.helpers.time.increase(DAY / 2n);
      await this.post();
    }
    const next = await nextCommittee(this.world);
    const header = await this.post({ height: this.nextHandover, nextCommittee: next.id, ...fields });
    this.committee = next;
    return header;
  }

  /** Ends the committee with a record, and returns the arguments of `prove`. */
  async endCommittee(record: TestNamespace, index = record.envelopes.length - 1) {
    const { createdAt, encoded } = this.committee;
    const header = await this.handOver({ namespaces: namespacesRoot([record]) });
    const proofs = [latestProof(header), namespaceProof([record], 0), transactionProof(record, index)] as const;
    return [...proofs, createdAt, encoded] as const;
  }

  /** Posts a block with the version mark, and proves it. */
  async beginAttendance(): Promise<void> {
    const header = await this.post({ namespaces: namespacesRoot([VERSION_MARK]) });
    await (await this.attendance()).begin(latestProof(header), namespaceProof([VERSION_MARK], 0));
  }

  /** Resumes a halted client at its checkpoint, which takes four days. */
  async resume(signers: TestCommittee): Promise<void> {
    const { lightClient, helpers } = this.world;
    const epoch = this.tip.header.height / EPOCH_LENGTH + ++this.epochShift;
    await lightClient.resume(...resumption(this.world, signers, epoch, this.tip));
    await helpers.time.increase(4n * DAY);
    await lightClient.applyResume();
    this.committee = signers;
  }

  /** Arguments of `retire`. */
  retirement(height: bigint, signers = this.committee, absent: readonly number[] = []) {
    const digest = digestOf(this.world.domain, "Retire", { height, committee: signers.id });
    return [height, signers.id, certify(signers, digest, 0n, absent)] as const;
  }

  /** Ends the deployment at the next handover. */
  async retire(fields: Partial<TestHeader> = {}): Promise<TestHeader> {
    await this.world.lightClient.retire(...this.retirement(this.nextHandover));
    return this.post({ height: this.nextHandover, nextCommittee: this.committee.id, ...fields });
  }

  /** Leases these days, counted from today, and returns the lease's id and cost. */
  async lease(first: bigint, last: bigint, rate = 100_000n): Promise<{ id: bigint; cost: bigint }> {
    const today = await this.today();
    const cost = await this.leases.quote(rate, today + first, today + last);
    await this.leases.lease(4242n, word("submitter"), rate, today + first, today + last, cost);
    return { id: await this.leases.newest(), cost };
  }

  pay() {
    return this.leases.pay(this.committee.createdAt, this.committee.encoded);
  }

  /** Gives an account tokens that the stake table may take. */
  async fund(account: World["operator"], tokens: bigint): Promise<void> {
    await this.world.token.mint(account.address, tokens * TOKENS);
    await this.world.token.connect(account).approve(this.world.stakeTable.target, MaxUint256);
  }

  /** Seats validators of another account, each with this stake. */
  async seat(account: World["operator"], count: number, tokens: bigint): Promise<number[]> {
    await this.fund(account, BigInt(count) * (tokens + 10_000n));
    const table = this.world.stakeTable.connect(account);
    const ids: number[] = [];
    for (let i = 0; i < count; i++) {
      const id = await register(this.world, `newcomer ${String(await table.validatorCount())}`, account);
      await table.delegate(id, tokens * TOKENS, 0);
      await table.takeSeat(id);
      ids.push(id);
    }
    return ids;
  }

  /** Undelegates everything that an account has with these validators. */
  async undelegate(ids: readonly number[], account = this.world.operator): Promise<void> {
    const table = this.world.stakeTable.connect(account);
    for (const id of ids) await table.undelegate(id, await table.sharesOf(account.address, id));
  }
}
