import { assert } from "../../base/runtime/assert.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { toError } from "../../base/runtime/errors.ts";
import type { Context } from "../../protocol/consensus/context.ts";
import type { Event, Timer } from "../../protocol/consensus/input.ts";
import type { Output, SetTimer } from "../../protocol/consensus/output.ts";
import type { State } from "../../protocol/consensus/state.ts";
import { step, type Transition } from "../../protocol/consensus/step.ts";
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

export interface DriverPorts {
  readonly clock: Clock;
  readonly mesh: Mesh;
  readonly context: Context;
  /** Executes one output. It may feed new inputs, which wait for their turn. */
  readonly perform: (output: Output) => void;
}

/** Holds the state of consensus for one epoch. It passes each input to `step`, and has the outputs executed in order. */
export class Driver {
  readonly #ports: DriverPorts;
  readonly #inputs: Event[] = [];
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
    return this.#inputs.length;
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
    this.#inputs.push(event);
    assert(this.#inputs.length <= INPUTS_MAX, "too many consensus inputs are queued");
    if (this.#isStepping) return;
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

  #step(event: Event): void {
    const transition = this.#transition(event);
    if (transition === undefined) return;
    this.#state = transition.state;
    for (const output of transition.outputs) {
      if (!this.isRunning()) return;
      this.#ports.perform(output);
    }
    if (this.#isBehind()) this.end("behind");
  }

  /** WIRE-4: if a peer's message makes `step` throw, the peer is blamed and the state does not change. */
  #transition(event: Event): Transition | undefined {
    const { clock, mesh, context } = this.#ports;
    try {
      return step(context, this.#state, { ...event, nowMs: clock.monotonicMs() });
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
