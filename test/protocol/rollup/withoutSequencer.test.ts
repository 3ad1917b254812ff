import { describe, expect, it } from "vitest";

import { after, InputError, type L1Entry } from "../../../src/protocol/rollup/input.ts";
import * as WithoutSequencer from "../../../src/protocol/rollup/withoutSequencer.ts";
import { bytes, cremaBlock } from "./toyRollup.ts";

const entry = (l1Number: bigint, data: string): L1Entry => ({ l1Number, data: bytes(data) });
const names = (step: WithoutSequencer.Step): string[] =>
  step.input.map((item) => new TextDecoder().decode(item.kind === "entry" ? item.entry.data : item.data));

const ENTRIES = [entry(10n, "old"), entry(11n, "a"), entry(11n, "b"), entry(12n, "c"), entry(15n, "d")];
const L1 = { upTo: 100n, entries: ENTRIES };
const genesis = cremaBlock(undefined, 10n);

describe("the input of a rollup without a sequencer", () => {
  it("ROLLUP-1: each block yields the entries that its anchor newly covers, then its transactions", () => {
    const first = cremaBlock(genesis.header, 11n, [bytes("x"), bytes("y")]);
    const second = cremaBlock(first.header, 11n, [bytes("z")]);
    const third = cremaBlock(second.header, 15n, [bytes("x")]);
    const one = WithoutSequencer.apply(after(genesis.header), first, L1);
    const two = WithoutSequencer.apply(one.state, second, L1);
    const three = WithoutSequencer.apply(two.state, third, L1);
    expect([one, two, three].map(names)).toEqual([["a", "b", "x", "y"], ["z"], ["c", "d", "x"]]);
    expect(three.state).toEqual(after(third.header));
  });

  it("ROLLUP-2: an outage's entries directly follow its block and are included once, in any number of steps", () => {
    const start = after(genesis.header);
    const outage = (l1Number: bigint) => ({ blockHash: start.blockHash, l1Number });
    const once = WithoutSequencer.applyOutage(start, outage(12n), L1);
    const half = WithoutSequencer.applyOutage(start, outage(11n), L1);
    const rest = WithoutSequencer.applyOutage(half.state, outage(12n), L1);
    expect(names(once)).toEqual(["a", "b", "c"]);
    expect([...names(half), ...names(rest)]).toEqual(names(once));
    expect(rest.state).toEqual(once.state);
    expect(names(WithoutSequencer.applyOutage(rest.state, outage(11n), L1))).toEqual([]);

    // The next block may still have an old view of L1.
    const next = cremaBlock(genesis.header, 11n, [bytes("x")]);
    const stale = WithoutSequencer.apply(rest.state, next, L1);
    expect(names(stale)).toEqual(["x"]);
    const fresh = cremaBlock(next.header, 15n);
    expect(names(WithoutSequencer.apply(stale.state, fresh, L1))).toEqual(["d"]);
  });

  it("ROLLUP-7: rejects an out-of-order block or outage, and incomplete L1 entries", () => {
    const first = cremaBlock(genesis.header, 11n);
    const second = cremaBlock(first.header, 11n);
    const start = after(genesis.header);
    expect(() => WithoutSequencer.apply(start, second, L1)).toThrow(InputError);
    expect(() => WithoutSequencer.apply(start, first, { upTo: 10n, entries: [] })).toThrow(InputError);
    const outage = { blockHash: after(first.header).blockHash, l1Number: 12n };
    expect(() => WithoutSequencer.applyOutage(start, outage, L1)).toThrow(InputError);
  });
});
