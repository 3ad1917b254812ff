import { describeProblems } from "../../base/program/problems.ts";
import { CAUSES } from "../checks/blockCheck.ts";
import { buildsBlocks } from "./config.ts";
import type { Resources } from "./resources.ts";
import type { Sidecar } from "./sidecar.ts";

/** What a sidecar tells its operator and its op-node about itself. */
export class Status {
  readonly #sidecar: Sidecar;
  readonly #resources: Resources;

  constructor(sidecar: Sidecar, resources: Resources) {
    this.#sidecar = sidecar;
    this.#resources = resources;
  }

  /** Whether op-node may start its sequencer. */
  mayStart(): boolean {
    return this.#knowsChain() && this.#sidecar.session?.isStopping !== true;
  }

  #knowsChain(): boolean {
    const { halt, session } = this.#sidecar;
    return !halt.isActive && session?.confirmed.isCaughtUp === true && session.confirmed.settings !== undefined;
  }

  #hasLeft(): boolean {
    return this.#resources.departure.sinceMs !== undefined || this.#sidecar.session?.rollCall.away !== undefined;
  }

  isReady(): boolean {
    if (this.#hasLeft()) return false;
    const { session } = this.#sidecar;
    if (session === undefined || !this.#knowsChain() || !session.confirmed.hasBegun) return false;
    return !this.#lacksSeat() && !session.feeder.hasUnconfirmedHead && this.#problems().length === 0;
  }

  /** Whether the sidecar cannot recover by itself. */
  isHelpless(): boolean {
    return this.#sidecar.halt.isActive;
  }

  /** Returns the status document, and updates the gauges. */
  report(): Readonly<Record<string, unknown>> {
    const head = this.#sidecar.session?.confirmed.head;
    const { tracker } = this.#resources.lease;
    const endsAtMs = tracker?.endsAtMs();
    const doubt = this.#sidecar.session?.doubt;
    this.#measure();
    return {
      status: this.#describe(),
      head: head && { number: String(head.number), hash: head.hash },
      isReady: this.isReady(),
      hasLeft: this.#hasLeft(),
      problems: this.#problems(),
      cannotJudge: doubt && { block: String(doubt.block), cause: doubt.cause, reason: doubt.reason },
      // A fork that is still ahead stops nothing yet, so it does not make the sidecar unready.
      forks: this.#resources.forkWatch.notices.map(({ fork, time, outlook, text }) => ({
        fork,
        time: String(time),
        outlook,
        warning: text,
      })),
      flashblocks: this.#resources.flashblocks?.report(),
      // A chain keeps running without a lease, so its end is not a problem that makes the sidecar unready.
      lease: tracker && {
        id: String(tracker.current().id),
        endsAt: endsAtMs === undefined ? null : new Date(endsAtMs).toISOString(),
        warning: tracker.ending()?.message ?? (tracker.failure && `cannot look up the lease: ${tracker.failure}`),
      },
    };
  }

  #problems(): readonly string[] {
    return [...new Set([...this.#resources.problems.all, ...(this.#sidecar.session?.problems ?? [])])];
  }

  #lacksSeat(): boolean {
    return buildsBlocks(this.#resources.config) && this.#sidecar.session?.checker.seat() === undefined;
  }

  #measure(): void {
    const { metrics, lease, forkWatch } = this.#resources;
    const { session } = this.#sidecar;
    const node = session?.feeder.status;
    if (node !== undefined) {
      metrics.unsafeHead.set(Number(node.unsafe.number));
      metrics.safeHead.set(Number(node.safe.number));
      metrics.safeTimestamp.set(Number(node.safe.timestamp));
    }
    metrics.leaseEnd.set((lease.tracker?.endsAtMs() ?? 0) / 1_000);
    metrics.strayHead.set(session?.feeder.hasUnconfirmedHead === true ? 1 : 0);
    metrics.forkDiffers.set(session?.forkDifference === undefined ? 0 : 1);
    for (const cause of CAUSES) metrics.cannotJudge.set({ cause }, session?.doubt?.cause === cause ? 1 : 0);
    metrics.unknownFork.reset();
    for (const { fork, outlook, time } of forkWatch.notices) metrics.unknownFork.set({ fork, outlook }, Number(time));
  }

  /** One sentence about what the sidecar is doing. */
  #describe(): string {
    const { halt, session, refusal } = this.#sidecar;
    const problems = this.#problems();
    if (this.#hasLeft()) return 'The chain has left Crema, so no blocks are signed. See "crema op-sidecar return".';
    if (halt.reason !== undefined) return `Halted because ${halt.reason}. See "crema op-sidecar restart".`;
    if (problems.length > 0) return describeProblems(problems);
    const opNode = session?.feeder.status;
    if (session === undefined || opNode === undefined) {
      return "Starting: asking op-node and Crema where the chain stands.";
    }
    const { confirmed, feeder, offers } = session;
    const head = String(confirmed.head.number);
    if (!confirmed.isCaughtUp) return `Reading the chain's namespace, currently at block ${head}.`;
    if (confirmed.settings === undefined) {
      return "Waiting for the chain's settings: the owner has not published them, or 'owner' is set to the wrong key.";
    }
    if (!confirmed.hasBegun) {
      return `Waiting for settings that name a block to continue from: block ${head} was never confirmed.`;
    }
    if (feeder.hasUnconfirmedHead) {
      return `op-node's newest block ${String(opNode.unsafe.number)} is not confirmed: rewind its execution client to ${head}, as the runbook's page CremaOpStrayHead describes. If the chain ran without Crema on purpose, use "crema op-sidecar return" instead.`;
    }
    const { sequencer, referenceOnly } = this.#resources.config;
    const isOffering = offers.inFlight > 0 && !referenceOnly;
    if (isOffering && refusal !== undefined) return `Waiting for another checker's signature: ${refusal}.`;
    if (isOffering) return `Confirming block ${String(confirmed.head.number + 1n)}.`;
    if (opNode.unsafe.number < confirmed.head.number) {
      return `op-node is catching up: it has block ${String(opNode.unsafe.number)} of ${head}.`;
    }
    if (this.#lacksSeat()) return "op-node may build blocks, but this sidecar's key is not in the chain's settings.";
    return sequencer && !referenceOnly
      ? `Waiting for op-node to build the block after ${head}.`
      : `Following the chain at block ${head}.`;
  }
}
