import type { Clock } from "../../base/runtime/clock.ts";
import type { BlockId } from "../chain/entry.ts";
import { isSuspended } from "../chain/switches.ts";
import type { Payload } from "../payload.ts";
import type { Checker } from "./checker.ts";
import type { Confirmed } from "./confirmed.ts";
import { DEPARTURE_MARGIN_MS, type Departure } from "./departure.ts";
import type { PeerAnswers, Standing } from "./peerAnswers.ts";
import type { Peers } from "./peers.ts";

/** A chain is at rest unless two blocks were confirmed within this time. One may have been on its way before an outage. */
export const REST_MS = 30_000;
/** A shorter pause is too short for anyone to have left Crema. */
const PAUSE_MS_MIN = 5_000;
/** The longest wait for a checker that does not answer. */
export const ABSENCE_MS_MAX = 5 * 60_000;
const REPEAT_MS = 250;
const RETURN = "`crema op-sidecar return`";

export interface RollCallPorts {
  readonly confirmed: Confirmed;
  readonly checker: Checker;
  readonly peers: Pick<Peers, "standingOf">;
  readonly answers: Pick<PeerAnswers, "standing" | "startedMs">;
  readonly departure: Pick<Departure, "sinceMs" | "signal">;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

interface Answer {
  readonly name: string;
  /** Undefined if the checker does not answer, and null if it cannot be asked, or its version does not know the question. */
  readonly standing: Standing | null | undefined;
}

/** Keeps a checker from signing while the chain is away from Crema, or may have been. */
export class RollCall {
  readonly #ports: RollCallPorts;
  #last:
    { readonly head: BlockId; readonly askedMs: number; readonly objection: Promise<string | undefined> } | undefined;
  /** The head on which nobody objected. */
  #cleared: BlockId | undefined;

  constructor(ports: RollCallPorts) {
    this.#ports = ports;
  }

  /** LEAVE-1, LEAVE-2: a sentence if the chain has left Crema. */
  get away(): string | undefined {
    const { confirmed, departure } = this.#ports;
    const settings = confirmed.settings?.settings;
    const hasLeft = departure.sinceMs !== undefined || (settings !== undefined && isSuspended(settings));
    return hasLeft ? `the chain has left Crema, and no blocks are signed until the owner runs ${RETURN}` : undefined;
  }

  /** Aborts when the operator says that the chain leaves. */
  get leaving(): AbortSignal {
    return this.#ports.departure.signal;
  }

  /** LEAVE-3: the reason not to sign this valid block yet. It costs nothing while the chain is moving. */
  async objection({ timestamp }: Pick<Payload, "timestamp">): Promise<string | undefined> {
    const { confirmed, answers, clock } = this.#ports;
    const { head } = confirmed;
    const isMoving = confirmed.movedMs > Math.max(answers.startedMs, clock.wallMs() - REST_MS);
    if (!isMoving && this.#cleared !== head) {
      const askedMs = clock.monotonicMs();
      if (this.#last?.head !== head || askedMs - this.#last.askedMs > REPEAT_MS) {
        this.#last = { head, askedMs, objection: this.#call(head, Number(timestamp) * 1_000) };
      }
      return (await this.#last.objection) ?? this.away;
    }
    return this.away;
  }

  async #call(head: BlockId, dueMs: number): Promise<string | undefined> {
    const { checker, peers, answers, signal } = this.#ports;
    const seat = checker.seat();
    const all = await Promise.all(
      (seat?.settings.checkers ?? []).map(async ({ name }, place) => ({
        name,
        standing: await (place === seat?.place ? answers.standing() : peers.standingOf(name, signal)),
      })),
    );
    const objections = all.flatMap((answer) => this.#objectionOf(answer, head, dueMs) ?? []);
    const objection = objections[0] ?? this.#absence(all, dueMs);
    if (objection === undefined) this.#cleared = head;
    return objection;
  }

  #objectionOf({ name, standing }: Answer, head: BlockId, dueMs: number): string | undefined {
    const { confirmed } = this.#ports;
    const leftMs = standing?.leftMs ?? -Infinity;
    if (leftMs >= confirmed.continuedMs && dueMs <= leftMs + 2 * DEPARTURE_MARGIN_MS) {
      return `${name} was told that the chain has left Crema: the owner has to run ${RETURN}`;
    }
    const other = standing?.head ?? undefined;
    if (other === undefined || other.number < head.number || other.hash === head.hash) return undefined;
    if (confirmed.wasAbandoned(other.hash)) return undefined;
    return (
      `the op-node of ${name} has block ${String(other.number)}, which was built without Crema. To keep it, run ${RETURN} ` +
      `with that op-node. To drop it, rewind that node or stop its sidecar`
    );
  }

  /** A checker that does not answer may be the one that went on alone. The wait for it at most doubles the outage. */
  #absence(all: readonly Answer[], dueMs: number): string | undefined {
    const { confirmed, answers, clock } = this.#ports;
    const absent = all.filter(({ standing }) => standing === undefined || standing?.head === null);
    if (absent.length === 0 || this.#cleared !== undefined || confirmed.hasNewSettings) return undefined;
    const nowMs = clock.wallMs();
    // A chain that is catching up confirms blocks long after they were due.
    const stoppedMs = Math.max(dueMs, confirmed.movedMs);
    // Whoever leaves Crema without `leave` stops all sidecars first.
    const hasWitness = all.some(({ standing }) => nowMs - (standing?.runningMs ?? 0) < stoppedMs - PAUSE_MS_MIN);
    const pausedMs = answers.startedMs - stoppedMs;
    const leftMs = answers.startedMs + Math.min(pausedMs, ABSENCE_MS_MAX) - nowMs;
    if (hasWitness || pausedMs < PAUSE_MS_MIN || leftMs <= 0) return undefined;
    const names = absent.map(({ name }) => name).join(", ");
    const seconds = String(Math.ceil(leftMs / 1_000));
    return `all sidecars were down, and ${names} may have built blocks without Crema: waiting ${seconds} s for an answer, or for new settings`;
  }
}
