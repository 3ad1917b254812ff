import { assert } from "../../base/runtime/assert.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { toError } from "../../base/runtime/errors.ts";
import type { Context } from "../../protocol/consensus/context.ts";
import { SELF, type Event, type Timer } from "../../protocol/consensus/input.ts";
import type { Output, SetTimer } from "../../protocol/consensus/output.ts";
import type { State } from "../../protocol/consensus/state.ts";
import { stepAll, type Transition } from "../../protocol/consensus/step.ts";
import type { Mesh } from "../mesh/mesh.ts";
import { isPeerId } from "../network/transport.ts";
import { NEAR_BLOCKS } from "../sync/catchUp.ts";

/** Why an epoch ended for this member. */
export type Ending =
  /** The last block of the epoch is final and stored. */
  | "handover"
  /** This node is more than `NEAR_BLOCKS` behind the newest final block. */
  | "behind"
  /** Two finalizations contradict each other. */
  | "forked"
  /** The caller aborted it. */
  | "stopped";

/** The maximum number of inputs that may queue up while outputs are executed. */
export const INPUTS_MAX = 65_536;

/** In a smaller committee, too few votes arrive together to be worth the wait. */
export const BATCHING_MEMBERS_MIN = 7;
/** The maximum number of votes in one batch. */
export const BATCH_VOTES_MAX = 128;

export interface DriverPorts {
  readonly clock: Clock;
  readonly mesh: Pick<Mesh, "blame" | "whenFree">;
  readonly context: Context;
  /** Executes one output. It may feed new inputs, which wait for their turn. */
  readonly perform: (output: Output) => void;
}

/** Holds the state of consensus for one epoch. It passes each input to `stepAll`, and has the outputs executed in order. */
export class Driver {
  readonly #ports: DriverPorts;
  /** Each entry is a single input, or a batch of votes. */
  readonly #inputs: (readonly Event[])[] = [];
  /** Other members' votes that wait for the thread to be free, or for any other input. */
  #votes: Event[] = [];
  /** Consensus ignores the timers of past views, so only the newest of each kind is kept. */
  readonly #timers = new Map<Timer["kind"], CancelTimer>();
  #state: State;
  #isStepping = false;
  /** Present only while the epoch is running. */
  #outcome: PromiseWithResolvers<Ending> | undefined;

  constructor(ports: DriverPorts, state: State) {
    this.#ports = ports;
    this.#state = state;
  }

  get state(): State {
    return this.#state;
  }

  get queuedInputs(): number {
    return this.#inputs.length + this.#votes.length;
  }

  isRunning(): boolean {
    return this.#outcome !== undefined;
  }

  /** Starts to accept inputs. Settles at the first call of `end` or `fail`, after which inputs are ignored again. */
  run(): Promise<Ending> {
    this.#outcome = Promise.withResolvers();
    return this.#outcome.promise;
  }

  end(ending: Ending): void {
    this.#outcome?.resolve(ending);
    this.#outcome = undefined;
  }

  /** Ends the epoch after a bug, or a failure of the disk or the signer. */
  fail(error: unknown): void {
    this.#outcome?.reject(toError(error));
    this.#outcome = undefined;
  }

  close(): void {
    this.end("stopped");
    for (const cancel of this.#timers.values()) cancel();
  }

  feed(event: Event): void {
    if (!this.isRunning()) return;
    const { context, mesh } = this.#ports;
    if (event.type !== "vote" || event.from === SELF || context.committee.members.length < BATCHING_MEMBERS_MIN) {
      this.#drain(event);
      return;
    }
    const waiting = this.#votes.push(event);
    if (waiting >= BATCH_VOTES_MAX) this.#drain();
    else if (waiting === 1) mesh.whenFree(() => this.#drain());
  }

  /** Processes the waiting votes and then `event`, so that all inputs keep their order. */
  #drain(event?: Event): void {
    if (!this.isRunning()) return;
    if (this.#votes.length > 0) this.#inputs.push(this.#votes);
    this.#votes = [];
    if (event !== undefined) this.#inputs.push([event]);
    if (this.#isStepping) {
      assert(this.#inputs.length <= INPUTS_MAX, "too many consensus inputs are queued");
      return;
    }
    this.#isStepping = true;
    try {
      for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) this.#step(next);
    } catch (error) {
      this.fail(error);
    } finally {
      this.#isStepping = false;
    }
  }

  setTimer({ timer, delayMs }: SetTimer): void {
    this.#timers.get(timer.kind)?.();
    const cancel = this.#ports.clock.setTimer(delayMs, () => this.feed({ type: "timer", timer }));
    this.#timers.set(timer.kind, cancel);
  }

  #step(events: readonly Event[]): void {
    const batch = events.length > 1 ? this.#batchTransition(events) : undefined;
    if (batch !== undefined) this.#adopt(batch);
    else for (const event of events) this.#adopt(this.#transition(event));
  }

  /** WIRE-4: undefined if a vote makes consensus throw. The votes then go in one by one, which shows whose it was. */
  #batchTransition(votes: readonly Event[]): Transition | undefined {
    const { clock, context } = this.#ports;
    try {
      return stepAll(context, this.#state, votes, clock.monotonicMs());
    } catch {
      return undefined;
    }
  }

  #adopt(transition: Transition | undefined): void {
    if (transition === undefined) return;
    this.#state = transition.state;
    for (const output of transition.outputs) {
      if (!this.isRunning()) return;
      this.#ports.perform(output);
    }
    if (this.#isBehind()) this.end("behind");
  }

  /** WIRE-4: if a peer's message makes consensus throw, the peer is blamed and the state does not change. */
  #transition(event: Event): Transition | undefined {
    const { clock, mesh, context } = this.#ports;
    try {
      return stepAll(context, this.#state, [event], clock.monotonicMs());
    } catch (error) {
      if (!("from" in event) || !isPeerId(event.from)) throw error;
      mesh.blame(event.from, error);
      return undefined;
    }
  }

  #isBehind(): boolean {
    const { unlinked, blocks, anchor } = this.#state;
    const header = unlinked === undefined ? undefined : blocks.get(unlinked.vote.block)?.header;
    return header !== undefined && header.height > anchor.header.height + NEAR_BLOCKS;
  }
}
