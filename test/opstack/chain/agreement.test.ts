import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { apply, begin, type ConfirmedChain } from "../../../src/opstack/chain/confirmedChain.ts";
import { History, type Arrival, type Event } from "./history.ts";
import { CHAIN } from "./namespace.ts";

const RUNS = 60;
const EVENTS_MAX = 120;

/** How often each event happens. */
const WEIGHTS: Readonly<Record<Event["kind"], number>> = {
  confirm: 14,
  build: 4,
  include: 4,
  read: 2,
  wait: 2,
  safe: 4,
  arrival: 2,
  outage: 3,
  stranger: 4,
  thief: 6,
  owner: 1,
  restart: 1,
};
const kind = fc.oneof(
  ...Object.entries(WEIGHTS).map(([name, weight]) => ({ weight, arbitrary: fc.constant(name as Event["kind"]) })),
);
const number = fc.nat(1_000);
const events: fc.Arbitrary<readonly Event[]> = fc.array(fc.record({ kind, a: number, b: number, c: number }), {
  maxLength: EVENTS_MAX,
  size: "max",
});

/** The part of the state that readers must agree on. */
function essence({ head, submitter, settings }: ConfirmedChain) {
  return { head: `${String(head.number)} ${head.hash}`, submitter, settings: settings?.hash };
}

/** Compares a reader that starts in the middle with one that has read from the beginning. */
function compare({ namespace, states }: History, { block, from }: Arrival): void {
  let state = begin(block);
  let wasThere = false;
  for (const [index, { atMs, transaction }] of namespace.entries()) {
    if (index < from) continue;
    ({ state } = apply(CHAIN, state, transaction, BigInt(atMs)));
    const whole = states[index];
    wasThere ||= whole?.head.hash === block.hash;
    if (wasThere && whole !== undefined) expect(essence(state)).toEqual(essence(whole));
    // The owner can continue from a block that had lost. A reader that starts there may accept it too early, but never its child.
    else expect([block.hash, whole?.head.hash]).toContain(state.head.hash);
  }
}

function run(happening: readonly Event[]): History {
  const history = new History();
  for (const event of happening) history.happen(event);
  history.end();
  return history;
}

describe("CHAIN-7: readers that begin at any time", () => {
  it("never diverge from readers that started at the beginning, and reach the same head", () => {
    const reached = { blocks: 0, arrivals: 0 };
    fc.assert(
      fc.property(events, (happening) => {
        const history = run(happening);
        for (const arrival of history.arrivals) compare(history, arrival);
        reached.blocks += Number(history.states.at(-1)?.head.number ?? 0n);
        reached.arrivals += history.arrivals.length;
      }),
      { numRuns: Number(process.env["FUZZ_RUNS"] ?? RUNS) },
    );
    // Make sure that the generated histories are not trivial.
    expect(reached.blocks).toBeGreaterThan(RUNS);
    expect(reached.arrivals).toBeGreaterThan(RUNS);
    if (process.env["FUZZ_RUNS"] !== undefined) console.log(reached);
  });
});
