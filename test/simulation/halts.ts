import type { Random } from "../../src/base/runtime/random.ts";
import type { AppliedResume } from "../../src/l1/follower/l1View.ts";
import type { ResumeRequest } from "../../src/protocol/api/resume.ts";
import { quorum, totalWeight, type Committee } from "../../src/protocol/Committee.ts";
import { CommitteeId, Epoch, Height } from "../../src/protocol/scalars.ts";
import type { ReadableNode } from "../support/readable.ts";
import { lineageOf } from "./checkers/lineage.ts";
import { below, pick, type FaultCounts } from "./faults.ts";
import type { StoredFact, World } from "./world.ts";

export interface HaltPlan {
  /** After this time, the operators always agree. */
  readonly stabilizationMs: number;
  readonly honest: readonly number[];
}

/** L1's checkpoint before anything is posted. */
const GENESIS = { height: 0n, committee: 1n };
/** How often operators are asked to sign one resume before they agree on another. */
const TRIES = 3;
/** The share of honest machines that restart without L1 after a halt, how soon they do, and how long L1 stays away. */
const BLIND_SHARE = 0.3;
const BLIND_WITHIN_MS = 5_000;
const BLIND_MS = 4_000;
/** The share of checkpoints and resumes that lie below the newest upgrade, if there is one. */
const UNDOING_SHARE = 0.7;

/**
 * Simulates a halt of the light client on L1, and its recovery by a newer committee. The operators agree on a resume
 * out of band and have their nodes sign it. L1 applies the certified resume some time later.
 */
export class Halts {
  readonly #world: World;
  readonly #plan: HaltPlan;
  readonly #random: Random;
  readonly #restarts: Random;
  readonly #counts: FaultCounts;
  #agreed: AppliedResume | undefined;
  #tries = 0;
  #isCertified = false;
  /** The highest epoch agreed on so far. Its signers will not sign for a lower one. */
  #named = Epoch(0n);

  constructor(world: World, plan: HaltPlan, random: Random, counts: FaultCounts) {
    this.#world = world;
    this.#plan = plan;
    this.#random = random;
    this.#restarts = world.random("restarts without L1");
    this.#counts = counts;
  }

  /** The light client expires or freezes at this moment. */
  begin(atMs: number): void {
    const { scheduler, l1 } = this.#world;
    scheduler.at(atMs, () => {
      const since = this.#upgradeToUndo();
      const older = since === undefined ? undefined : this.#newestBlock(since);
      const { height, committee } = older ?? this.#newestBlock() ?? l1.checkpoint ?? GENESIS;
      l1.checkpoint = { height: Height(height), committee: CommitteeId(committee) };
      const state = this.#random.fraction() < 0.5 ? "expired" : "frozen";
      l1.halt(state);
      this.#count(state);
      const newest = l1.committees.at(-1)?.id ?? 0n;
      if (newest <= committee || newest < l1.trustedFrom) this.#world.rotate();
      this.#isCertified = false;
      this.#gather();
      for (const index of this.#plan.honest) {
        if (this.#restarts.fraction() >= BLIND_SHARE) continue;
        scheduler.after(this.#restarts.fraction() * BLIND_WITHIN_MS, () => this.#restartWithoutL1(index));
      }
    });
  }

  /** ETH-14: depending on its lag, the machine may or may not have seen the halt by now. */
  #restartWithoutL1(index: number): void {
    const { scheduler, machines, l1Views } = this.#world;
    const { stabilizationMs } = this.#plan;
    const [machine, view] = [machines[index], l1Views[index]];
    if (machine?.isUp !== true || view === undefined || scheduler.nowMs >= stabilizationMs) return;
    this.#count("restartsWithoutL1");
    view.setReachable(false);
    machine.crash();
    machine.restart();
    scheduler.at(Math.min(scheduler.nowMs + BLIND_MS, stabilizationMs), () => view.setReachable(true));
  }

  /**
   * The block that the relayer posted last: a non-handover block on the current chain. If the chain may have forked,
   * all honest nodes must have it, because signers of a resume need it and a fork prevents them from fetching it.
   */
  #newestBlock(belowHeight?: bigint): StoredFact | undefined {
    const { l1, trace, config, options } = this.#world;
    const honest = new Set(this.#plan.honest);
    const generationOf = lineageOf(trace, l1.resumes);
    const owners = new Map<string, Set<number>>();
    for (const { machine, hash } of trace.stored) owners.set(hash, (owners.get(hash) ?? new Set()).add(machine));
    return trace.stored.findLast((block) => {
      const { machine, height, hash } = block;
      if (!honest.has(machine) || height % BigInt(config.epochLength) === 0n) return false;
      if (belowHeight !== undefined && height >= belowHeight) return false;
      const isShared = options.side === undefined || [...honest].every((one) => owners.get(hash)?.has(one));
      return isShared && generationOf(block) === l1.resumes.length;
    });
  }

  /** Usually the handover after which the newest rules took effect. */
  #upgradeToUndo(): bigint | undefined {
    const since = this.#engines().reduce((most, { core }) => Math.max(most, Number(core.upgrades().since)), 0);
    return since > 0 && this.#random.fraction() < UNDOING_SHARE ? BigInt(since) : undefined;
  }

  #later(maxMs: number, work: () => void | Promise<void>): void {
    this.#world.scheduler.after(100 + this.#random.fraction() * maxMs, () => void work());
  }

  /** The operators keep coordinating until a resume is certified. */
  #gather(): void {
    this.#later(2_000, () => {
      if (this.#isCertified) return;
      // Schedule the next attempt first, because a request to a node that crashes never resolves.
      this.#gather();
      return this.#confer();
    });
  }

  async #confer(): Promise<void> {
    const certified = await this.#certified();
    if (this.#isCertified) return;
    if (certified !== undefined) {
      this.#isCertified = true;
      if (this.#random.fraction() < 0.3) this.#world.rotate();
      this.#later(6_000, () => {
        this.#apply(certified);
      });
      return;
    }
    const newest = this.#certifier()?.id ?? CommitteeId(0n);
    if (this.#agreed === undefined || this.#tries >= TRIES) {
      this.#agreed = await this.#agree();
      this.#tries = 0;
    } else if (newest > this.#agreed.committee) {
      // The next committee may sign for the same block and epoch; members of both then sign both.
      this.#agreed = { ...this.#agreed, committee: newest };
      this.#count("resumesOfNextCommittee");
    }
    this.#tries += 1;
    if (this.#agreed !== undefined) this.#askOperators(this.#agreed);
  }

  #engines(): ReadableNode[] {
    const { machines } = this.#world;
    return this.#plan.honest.flatMap((index) => (machines[index]?.isUp === true ? (machines[index].engine ?? []) : []));
  }

  /** The newest committee, if it may certify a resume. */
  #certifier(): Committee | undefined {
    const { l1 } = this.#world;
    const newest = l1.committees.findLast(({ createdNumber }) => createdNumber <= l1.finalizedAt(0));
    const isNewer = newest !== undefined && newest.id > (l1.checkpoint?.committee ?? 0n);
    return isNewer && newest.id >= l1.trustedFrom ? newest : undefined;
  }

  /** Picks an unused epoch and a block that a quorum of the newest committee has, occasionally an older one. */
  async #agree(): Promise<AppliedResume | undefined> {
    const { l1, machines } = this.#world;
    const committee = this.#certifier();
    const { checkpoint } = l1;
    const speaker = pick(this.#random, this.#engines());
    if (checkpoint === undefined || committee === undefined || speaker === undefined) return undefined;
    const [{ height: newest }, since] = [await speaker.status(), this.#upgradeToUndo() ?? 0n];
    const top = since > checkpoint.height && since <= newest ? since - 1n : newest;
    const depth = this.#random.fraction() < 0.3 ? below(this.#random, Number(top - checkpoint.height) + 1) : 0;
    for (let height: bigint = top - BigInt(depth); height >= checkpoint.height; height--) {
      const block = await speaker.blockAt(Height(height));
      if (block === undefined) continue;
      let weight = 0n;
      for (const member of committee.members) {
        const machine = machines[Number(member.validator) - 1];
        const own = machine?.isUp === true ? await machine.engine?.blockAt(block.header.height) : undefined;
        const isHere = own?.hash === block.hash;
        if (isHere) weight += member.weight;
      }
      if (weight < quorum(totalWeight(committee))) continue;
      return { epoch: await this.#nextEpoch(), block: block.hash, committee: committee.id, height: Height(height) };
    }
    return undefined;
  }

  async #nextEpoch(): Promise<Epoch> {
    const states = await Promise.all(this.#engines().map((engine) => engine.status()));
    const seen = states.map(({ epoch }): bigint => epoch);
    const highest = [...seen, this.#named].reduce((most, epoch) => (epoch > most ? epoch : most), 0n);
    this.#named = Epoch(highest + 1n + BigInt(below(this.#random, 3)));
    return this.#named;
  }

  /** Each operator signs after its own delay. Some first sign the wrong resume, which they cannot undo. */
  #askOperators({ epoch, block, committee, height }: AppliedResume): void {
    const { machines, options, scheduler } = this.#world;
    for (const machine of machines.slice(0, options.validators.length)) {
      this.#later(2_000, async () => {
        const request: ResumeRequest = { epoch, block, committee };
        const errs = scheduler.nowMs < this.#plan.stabilizationMs && this.#random.fraction() < 0.1;
        const other = errs ? await machine.engine?.blockAt(Height(height === 0n ? height : height - 1n)) : undefined;
        if (other !== undefined) this.#count("resumesOfAnotherBlock");
        if (machine.isUp) await machine.engine?.signResume({ ...request, block: other?.hash ?? block });
      });
    }
  }

  /**
   * Considers only the highest agreed epoch, because its signers no longer vote in lower ones. A node that lags behind
   * L1 may still offer a resume that was applied before this halt.
   */
  async #certified(): Promise<AppliedResume | undefined> {
    if (this.#world.l1.resumes.at(-1)?.epoch === this.#named) return undefined;
    for (const engine of this.#engines()) {
      const found = await engine.resume();
      if (found?.message.epoch === this.#named) return { ...found.message, height: found.header.height };
    }
    return undefined;
  }

  #apply(resume: AppliedResume): void {
    const { l1, scheduler } = this.#world;
    if (l1.apply(resume).committee > resume.committee) this.#count("resumesWithNewerCommittee");
    this.#agreed = undefined;
    this.#count("resumes");
    const againMs = scheduler.nowMs + this.#random.fraction() * 6_000;
    if (againMs < this.#plan.stabilizationMs) this.begin(againMs);
  }

  #count(what: string): void {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  }
}
