import type { Clock } from "../../base/runtime/clock.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import type { Proposal } from "../../protocol/Proposal.ts";
import type { Epoch } from "../../protocol/scalars.ts";
import { beginningOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { RunningEpoch } from "../engine/engine.ts";
import type { Members } from "../engine/members.ts";
import type { ForkGuard } from "../forks/forkGuard.ts";
import type { Mesh } from "../mesh/mesh.ts";
import { epochOf, type EpochMessage } from "../mesh/message.ts";
import type { PeerId } from "../network/transport.ts";
import type { Present } from "./activity.ts";
import { EarlyMessages } from "./earlyMessages.ts";

/** The minimum interval between two notices to the same member that its epoch is over. */
const HANDOVER_MS = 500;

/** Receives every proposal for the current epoch before it is verified. */
export type ProposalObserver = (members: Members, from: PeerId, proposal: Proposal) => void;

export interface RouterPorts {
  readonly clock: Clock;
  readonly supervisor: Supervisor;
  readonly present: Present;
  readonly chain: ChainStore;
  readonly mesh: Mesh;
  readonly forks: ForkGuard;
  readonly onProposal: ProposalObserver | undefined;
}

/** EPOCH-3: decides what becomes of a member's message, which may be for the present, a past or a future epoch. */
export class Router {
  readonly #ports: RouterPorts;
  readonly #early = new EarlyMessages();
  readonly #handoverSentAtMs = new Map<PeerId, number>();

  constructor(ports: RouterPorts) {
    this.#ports = ports;
  }

  get earlyMessages(): number {
    return this.#early.count;
  }

  route(from: PeerId, message: EpochMessage, bytes: number): void {
    const { supervisor, present, chain, forks, onProposal } = this.#ports;
    const epoch = epochOf(message);
    const running = present.votingIn(epoch);
    const current = present.epoch?.members.epoch ?? beginningOf(chain).epoch;
    if (running !== undefined) {
      if (message.type === "proposal") onProposal?.(running.members, from, message.proposal);
      running.receive(from, message);
    } else if (message.type === "certificate" && (epoch < current || forks.isForked)) {
      forks.compare(from, message.certificate, message.header);
    } else if (epoch >= current) this.#early.keep(from, message, bytes);
    else supervisor.guard(this.#sendHandover(from, epoch));
  }

  /** Delivers the messages that arrived before this epoch started. */
  deliverEarly(epoch: RunningEpoch): void {
    for (const { from, message, bytes } of this.#early.take(epoch.members.epoch)) {
      const urgency = message.type === "proposal" ? "block" : "vote";
      this.#ports.mesh.work(from, urgency, bytes, () => epoch.receive(from, message));
    }
  }

  /** Sends a member that is still voting in an old epoch the block that ended that epoch. */
  async #sendHandover(to: PeerId, epoch: Epoch): Promise<void> {
    const { clock, chain, mesh } = this.#ports;
    const nowMs = clock.monotonicMs();
    if (nowMs - (this.#handoverSentAtMs.get(to) ?? -Infinity) < HANDOVER_MS) return;
    this.#handoverSentAtMs.set(to, nowMs);
    for (const [peer, atMs] of this.#handoverSentAtMs) {
      if (nowMs - atMs > HANDOVER_MS) this.#handoverSentAtMs.delete(peer);
    }
    const height = await chain.handoverHeight(epoch);
    if (height === undefined) return;
    const block = await chain.blockAt(height);
    const found = await chain.finalization(height, height, false);
    if (block === undefined || found === undefined) return;
    mesh.send(to, { type: "certificate", certificate: found.certificate, header: block.header });
  }
}
