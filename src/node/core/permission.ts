import type { Supervisor } from "../../base/runtime/supervisor.ts";
import type { L1View } from "../../l1/follower/l1View.ts";
import type { Epoch } from "../../protocol/scalars.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { KnownLightClientState } from "../chain/records.ts";
import type { ForkGuard } from "../forks/forkGuard.ts";
import type { ResumeCollector } from "../forks/resumption.ts";
import type { OwnKeys } from "../signer/ownKeys.ts";
import { dueResume } from "../sync/resume.ts";
import { mayVote, stateToStore } from "./mayVote.ts";

export interface PermissionPorts {
  readonly l1: L1View;
  readonly supervisor: Supervisor;
  readonly chain: ChainStore;
  readonly keys: OwnKeys;
  readonly forks: ForkGuard;
  readonly resumption: ResumeCollector;
}

/** Gathers the facts for `mayVote`, and stores the light client's state for the next process (ETH-14). */
export class Permission {
  readonly #ports: PermissionPorts;
  #stored: KnownLightClientState | undefined;

  constructor(ports: PermissionPorts, stored: KnownLightClientState | undefined) {
    this.#ports = ports;
    this.#stored = stored;
  }

  get isResumeDue(): boolean {
    return dueResume(this.#ports.chain, this.#ports.l1) !== undefined;
  }

  allows(epoch: Epoch): boolean {
    const { l1, chain, keys, forks, resumption } = this.#ports;
    const lastHeight = l1.lastHeight?.();
    return mayVote({
      lightClient: l1.lightClient(),
      storedLightClient: this.#stored,
      isResumeDue: this.isResumeDue,
      isPledged: resumption.forbidsVoting(epoch),
      isForked: forks.isForked,
      isStandby: keys.isStandby(),
      hasEnded: lastHeight !== undefined && chain.height >= lastHeight,
    });
  }

  /** Called whenever L1 may have changed, and after this node has applied a resume. */
  storeLightClient(): void {
    const { l1, supervisor, chain } = this.#ports;
    const lightClient = l1.lightClient();
    if (lightClient === "unknown") return;
    const state = stateToStore(lightClient, this.isResumeDue, l1.lastHeight?.() !== undefined);
    if (state !== this.#stored) supervisor.guard(chain.saveLightClient(state));
    this.#stored = state;
  }
}
