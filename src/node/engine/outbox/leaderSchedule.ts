import type { Clock } from "../../../base/runtime/clock.ts";
import type { Context } from "../../../protocol/consensus/context.ts";
import { leaderOf } from "../../../protocol/consensus/leader.ts";
import { shouldSkipLeader } from "../../../protocol/consensus/pacemaker.ts";
import { recordOf } from "../../../protocol/consensus/state.ts";
import { View } from "../../../protocol/scalars.ts";
import type { PeerId } from "../../network/transport.ts";
import type { Driver } from "../driver.ts";
import type { Members } from "../members.ts";
import type { Leader, Schedule } from "./forwarding.ts";

/** How many views ahead to look for leaders. */
const VIEWS_AHEAD = 32;

/** Tells the forwarding who leads the next views of a running epoch. */
export class LeaderSchedule implements Schedule {
  readonly seat: number;
  readonly peers: readonly PeerId[];
  readonly #clock: Clock;
  readonly #context: Context;
  readonly #driver: Driver;

  constructor(clock: Clock, context: Context, driver: Driver, { seat, peers }: Members) {
    this.seat = seat;
    this.peers = peers;
    this.#clock = clock;
    this.#context = context;
    this.#driver = driver;
  }

  get view(): bigint {
    return this.#driver.state.view;
  }

  /** GOSSIP-1: the next leaders, excluding those that will be skipped. */
  upcoming(): readonly Leader[] {
    const { state } = this.#driver;
    const nowMs = this.#clock.monotonicMs();
    const isProposed = recordOf(state, state.view).proposals.length > 0;
    const first = isProposed ? state.view + 1n : state.view;
    const leaders = new Map<number, Leader>();
    const end = first + BigInt(VIEWS_AHEAD);
    for (let view: bigint = first; view < end && leaders.size < this.peers.length; view++) {
      const seat = leaderOf(this.#context, View(view));
      if (!leaders.has(seat) && !shouldSkipLeader(this.#context, state, nowMs, seat)) leaders.set(seat, { seat, view });
    }
    return [...leaders.values()];
  }
}
