import { isBug } from "../../base/runtime/assert.ts";
import { sleep } from "../../base/runtime/clock.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import type { AppliedResume } from "../../l1/follower/l1View.ts";
import { beginningOf } from "../chain/beginning.ts";
import type { Ending } from "../engine/driver.ts";
import { runEpoch, type EnginePorts, type RunningEpoch } from "../engine/engine.ts";
import { membersOf, type Members } from "../engine/members.ts";
import { catchUp, type SyncPorts } from "../sync/catchUp.ts";
import { follow } from "../sync/follow.ts";
import { dueResume, takeResume } from "../sync/resume.ts";
import type { Activity, Present } from "./activity.ts";
import type { Intake } from "./intake.ts";
import type { Peers } from "./peers.ts";
import type { Permission } from "./permission.ts";
import type { Router } from "./router.ts";

/** How often to try to apply a resume. */
const RESUME_MS = 1_000;
/** A resume that is further ahead than this is reached faster by following finalizations first. */
const NEAR_RESUME_BLOCKS = 1024n;

export interface StagesPorts {
  readonly supervisor: Supervisor;
  readonly present: Present;
  readonly permission: Permission;
  readonly peers: Peers;
  readonly intake: Intake;
  readonly router: Router;
  readonly sync: SyncPorts;
  readonly engine: EnginePorts;
}

/** The stages between which `epochs.ts` switches. Each ends when its `signal` aborts. */
export class Stages {
  readonly #ports: StagesPorts;
  /** Whether the mempool may still contain transactions from blocks that are already stored. */
  #mustRemember = true;

  constructor(ports: StagesPorts) {
    this.#ports = ports;
  }

  /** Returns the signal for the next stage, which aborts when this node has to do something else. */
  begin(): AbortSignal {
    return this.#ports.supervisor.beginStage();
  }

  isResumeDue(): boolean {
    return this.#ports.permission.isResumeDue;
  }

  /** Applies resumes from L1, and fetches the final blocks that this node is missing. */
  catchUp(signal: AbortSignal): Promise<void> {
    return this.#during({ kind: "catching-up" }, () => this.#catchUp(signal));
  }

  /** This node's seat in the next epoch. Undefined if it has none, or must not vote. */
  async nextSeat(): Promise<Members | undefined> {
    const { permission, peers, sync, engine } = this.#ports;
    await Promise.all([peers.update(), engine.rules.refresh()]);
    const { epoch, committee: id } = beginningOf(sync.chain);
    const committee = await sync.committees.get(id);
    if (committee === undefined || !permission.allows(epoch) || !engine.rules.isRunnable) return undefined;
    const signer = engine.keys.seatedIn(committee);
    return signer && membersOf(epoch, committee, sync.config, signer.publicKey);
  }

  async runEpoch(members: Members, signal: AbortSignal): Promise<Ending> {
    const ending = await this.#during({ kind: "joining" }, () => this.#vote(members, signal));
    this.#ports.engine.pool.forwarding.enterEpoch(undefined);
    this.#ports.peers.left(members.committee);
    // WIRE-4: the mesh has ended the stage, because this node's own state is broken.
    if (isBug(signal.reason)) throw signal.reason;
    return ending;
  }

  follow(signal: AbortSignal): Promise<void> {
    const { supervisor, intake, sync, engine } = this.#ports;
    return this.#during({ kind: "following" }, () => {
      this.#mustRemember = true;
      supervisor.guard(intake.relayPending(signal));
      // After a fork, or before a resume, new blocks may belong to the branch that will be removed.
      const isIdle = engine.forks.isForked || this.isResumeDue();
      if (isIdle) return sleep(sync.clock, RESUME_MS, signal);
      // L1 may have shown this node's seat while it was still choosing what to do.
      this.recheck();
      return follow(sync, signal);
    });
  }

  /** Ends the current stage if this node should start or stop voting. */
  recheck(): void {
    const { supervisor, present, permission, sync, engine } = this.#ports;
    const { epoch, committee } = beginningOf(sync.chain);
    const { kind } = present.activity;
    const mayVote = permission.allows(epoch);
    if ((kind === "joining" || kind === "voting") && !mayVote) supervisor.endStage();
    if (kind !== "following") return;
    const hasSeat = engine.keys.seatedIn(sync.l1.committee(committee)) !== undefined;
    if ((hasSeat && mayVote && engine.rules.isRunnable) || this.isResumeDue()) supervisor.endStage();
  }

  async #during<T>(activity: Activity, work: () => Promise<T>): Promise<T> {
    const { present } = this.#ports;
    present.activity = activity;
    try {
      return await work();
    } finally {
      present.activity = { kind: "choosing" };
    }
  }

  async #vote(members: Members, signal: AbortSignal): Promise<Ending> {
    const { engine } = this.#ports;
    // Permission may have ended since `nextSeat`, when there was no stage that a change could end.
    this.recheck();
    if (this.#mustRemember) await engine.included.rememberNewest();
    this.#mustRemember = false;
    engine.pool.bandwidth.shareAmong(members.committee.members.length);
    return runEpoch(engine, members, signal, (epoch) => this.#entered(epoch));
  }

  #entered(epoch: RunningEpoch): void {
    this.#ports.present.activity = { kind: "voting", epoch };
    this.#ports.router.deliverEarly(epoch);
  }

  async #catchUp(signal: AbortSignal): Promise<void> {
    const { peers, sync, engine } = this.#ports;
    const { chain, l1 } = sync;
    this.#mustRemember = true;
    await peers.update();
    for (;;) {
      const resume = dueResume(chain, l1);
      const isNear = (): boolean => resume !== undefined && resume.height <= chain.height + NEAR_RESUME_BLOCKS;
      if (resume !== undefined && (engine.forks.isForked || isNear())) {
        if (await this.#takeResume(resume, signal)) continue;
        return;
      }
      if (engine.forks.isForked) return;
      await catchUp(sync, isNear, signal);
      if (!isNear() || signal.aborted) return;
    }
  }

  /** Returns false if the resume cannot be applied yet. */
  async #takeResume(resume: AppliedResume, signal: AbortSignal): Promise<boolean> {
    const { permission, sync, engine } = this.#ports;
    const rolledBack = (): void => {
      engine.included.rolledBack();
      engine.rules.rolledBack();
      sync.writer.announceRollback();
    };
    if (!(await takeResume({ ...sync, rolledBack }, resume, signal))) return false;
    await engine.voteLog.leaveBehind();
    engine.forks.resumed();
    engine.environment.logger.warn("resumed the chain", { ...resume });
    permission.storeLightClient();
    return true;
  }
}
