import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import type { Certificate } from "../../protocol/Certificate.ts";
import type { Evidence, Offence } from "../../protocol/Evidence.ts";
import type { Header } from "../../protocol/Header.ts";
import type { PeerId } from "../network/transport.ts";
import { LateEvidence, type Fork, type LateEvidencePorts } from "./lateEvidence.ts";

/** The vote log, which keeps a second record of a fork in case the block store is lost. */
export interface ForkJournal {
  readonly isForked: boolean;
  noteFork(): Promise<void>;
}

export interface ForkGuardPorts extends Omit<LateEvidencePorts, "forked" | "after"> {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly supervisor: Supervisor;
  readonly journal: ForkJournal;
}

/** ACC-3: knows whether this node has seen a fork. If it has, it does not vote until a resume, even after a restart. */
export class ForkGuard {
  readonly #ports: ForkGuardPorts;
  readonly #late: LateEvidence;
  #isForked: boolean;

  /** `isStored` says whether the block store holds a fork. The journal must have been replayed. */
  constructor(ports: ForkGuardPorts, isStored: boolean) {
    this.#ports = ports;
    this.#isForked = ports.journal.isForked || isStored;
    this.#late = new LateEvidence({
      ...ports,
      forked: (fork) => this.found(fork),
      after: (ms) => timeLimit(ports.clock, ms, ports.supervisor.signal).signal,
    });
  }

  get isForked(): boolean {
    return this.#isForked;
  }

  /** ACC-5: compares a certificate of a past view with this node's own, which may reveal an offence or a fork. */
  compare(from: PeerId, certificate: Certificate, header: Header | undefined): void {
    this.#late.receive(from, certificate, header);
  }

  saveEvidence(evidence: Evidence, offence: Offence): void {
    this.#ports.evidence.save(evidence, offence);
  }

  /** Handles conflicting finalizations: stops voting, saves both, and looks for evidence (ACC-6). */
  found(fork: Fork): void {
    const { logger, supervisor } = this.#ports;
    const { epoch, view } = fork.theirs.vote;
    if (this.#isForked) return;
    this.#isForked = true;
    logger.error("conflicting finalizations: this node has stopped voting", { epoch, view });
    supervisor.endStage();
    supervisor.guard(this.#keep(fork));
  }

  /** RESUME-8: called once a resume has been applied, which ends the fork. */
  resumed(): void {
    this.#isForked = false;
  }

  async #keep(fork: Fork): Promise<void> {
    const { chain, journal } = this.#ports;
    await Promise.all([chain.saveFork(fork), journal.noteFork()]);
    // The store holds only one finalization per view, but the fork record contains both.
    if (fork.mine?.vote.view !== fork.theirs.vote.view) await chain.saveCertificates([fork.theirs], true);
    await this.#late.inquire(fork);
  }
}
