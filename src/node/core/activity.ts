import type { L1View } from "../../l1/follower/l1View.ts";
import type { Epoch } from "../../protocol/scalars.ts";
import { beginningOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { RunningEpoch } from "../engine/engine.ts";

/** What the main loop is doing. */
export type Activity =
  | { readonly kind: "starting" }
  /** It is choosing its next stage, or pausing after an internal error. */
  | { readonly kind: "choosing" }
  | { readonly kind: "catching-up" }
  /** It has no seat or must not vote, so it only fetches final blocks. */
  | { readonly kind: "following" }
  /** It has taken a seat, and is reading the newest blocks and its vote log. */
  | { readonly kind: "joining" }
  | { readonly kind: "voting"; readonly epoch: RunningEpoch };

/** A node's activity as its operator and its users see it. Only a `running` node accepts transactions itself. */
export type Stage = "starting" | "stopped" | "catching-up" | "without-committee" | "running";

/** The node's present activity. `stages.ts` sets it, and the other parts read it. */
export class Present {
  activity: Activity = { kind: "starting" };
  readonly #chain: ChainStore;
  readonly #l1: L1View;
  readonly #stopped: AbortSignal;

  constructor(chain: ChainStore, l1: L1View, stopped: AbortSignal) {
    this.#chain = chain;
    this.#l1 = l1;
    this.#stopped = stopped;
  }

  /** The epoch in which this node is voting. */
  get epoch(): RunningEpoch | undefined {
    return this.activity.kind === "voting" ? this.activity.epoch : undefined;
  }

  /** The running epoch, if it has this number. */
  votingIn(epoch: Epoch): RunningEpoch | undefined {
    return this.epoch?.members.epoch === epoch ? this.epoch : undefined;
  }

  stage(): Stage {
    const { kind } = this.activity;
    if (this.#stopped.aborted) return "stopped";
    if (kind === "starting" || kind === "catching-up") return kind;
    if (kind === "voting") return "running";
    return this.#l1.committee(beginningOf(this.#chain).committee) === undefined ? "without-committee" : "running";
  }
}
