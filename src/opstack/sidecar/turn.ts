import type { ChainView, Turn } from "../flashblocks/chainView.ts";
import type { Checker } from "./checker.ts";
import type { Confirmed } from "./confirmed.ts";
import type { Halt } from "./halt.ts";
import type { RollCall } from "./rollCall.ts";

/**
 * TURN-1: a checker's rank after the last submitter. Rank 0 submits immediately.
 *
 * @param own The checker's index in the settings.
 * @param last The last submitter's index, if there is one.
 */
export function distance(own: number, last: number | undefined, checkers: number): number {
  const first = last ?? 0;
  // New settings may have fewer checkers.
  return first >= checkers ? own : (own - first + checkers) % checkers;
}

export interface TurnPorts {
  readonly confirmed: Confirmed;
  readonly checker: Checker;
  readonly halt: Pick<Halt, "isActive">;
  readonly rollCall: Pick<RollCall, "away">;
  readonly offers: { readonly inFlight: number };
}

/** FLASH-1: the checker of rank 0 has the turn. A sidecar that could not get a block confirmed sees no turn at all. */
function turnOf({ confirmed, checker, halt, rollCall }: TurnPorts): Turn {
  const seat = checker.seat();
  if (
    seat === undefined ||
    rollCall.away !== undefined ||
    halt.isActive ||
    !confirmed.hasBegun ||
    !confirmed.areSettingsFresh
  )
    return { kind: "none" };
  const { checkers } = seat.settings;
  const isFirst = (place: number): boolean => distance(place, confirmed.state.submitter, checkers.length) === 0;
  if (isFirst(seat.place)) return { kind: "own" };
  const first = checkers.find((_, place) => isFirst(place));
  return first === undefined ? { kind: "none" } : { kind: "other", checker: first.name };
}

/** A session's chain, as the Flashblocks relay sees it. */
export function chainView(ports: TurnPorts): ChainView {
  const { confirmed, offers } = ports;
  return {
    head: () => confirmed.head,
    hashAt: (number) => confirmed.hashAt(number),
    turn: () => turnOf(ports),
    isOffering: () => offers.inFlight > 0,
    changed: (signal) => {
      const { state, isCaughtUp } = confirmed;
      return confirmed.until(() => confirmed.state !== state || confirmed.isCaughtUp !== isCaughtUp, signal);
    },
  };
}
