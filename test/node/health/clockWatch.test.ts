import { describe, expect, it } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { ClockWatch, CONFIRM_MS, READING_MS } from "../../../src/node/health/clockWatch.ts";
import { peerIdFromKey } from "../../../src/node/network/transport.ts";
import { CommitteeId, Epoch, Height, ValidatorId, View } from "../../../src/protocol/scalars.ts";
import { manualClock } from "../../support/manualClock.ts";

const TRUE_MS = 1_700_000_000_000;
const MINUTE_MS = 60_000;

/** This node has seat 0. */
function network(weights = [1n, 1n, 1n, 1n]) {
  const clock = manualClock(TRUE_MS);
  const watch = new ClockWatch(clock, { maxClockDriftMs: 2_000, deltaMs: 500 });
  const keyOf = (seat: number) => new Uint8Array(32).fill(seat);
  const seats = weights.map((weight, seat) => ({
    validator: ValidatorId(BigInt(seat + 1)),
    key: keyOf(seat),
    transportKey: keyOf(seat),
    weight,
    address: "",
  }));
  const committee = { id: CommitteeId(1n), randomness: ZERO_HASH, createdNumber: 1n, createdAt: 1n, members: seats };
  const members = { epoch: Epoch(1n), seat: 0, committee, peers: seats.map(({ key }) => peerIdFromKey(key)) };
  const trueMs = (): number => TRUE_MS + clock.monotonicMs();
  let view = View(0n);
  let height = Height(0n);
  const propose = (leader: number, timeMs = trueMs(), from = leader): void => {
    view = View(view + 1n);
    const header = { height: Height(height + 1n), viewNumber: view, timestamp: BigInt(timeMs) };
    watch.proposed(members, peerIdFromKey(keyOf(from)), { view, leader, header });
  };
  const finalize = (timeMs = trueMs()): void => {
    height = Height(height + 1n);
    watch.finalized([{ height, timestamp: BigInt(timeMs) }]);
  };
  /** Repeats `step` once a second for twice as long as it takes to confirm a wrong clock. */
  const repeat = (step: () => void): number | undefined => {
    for (let passedMs = 0; passedMs < 2 * CONFIRM_MS; passedMs += 1_000) {
      clock.advance(1_000);
      step();
    }
    return watch.errorMs();
  };
  const rounds = (leaders: readonly number[], errorOf: (leader: number) => number = () => 0) =>
    repeat(() => {
      for (const leader of leaders) propose(leader, trueMs() + errorOf(leader));
    });
  const setError = (ms: number): void => {
    clock.setWall(trueMs() + ms);
  };
  return { clock, watch, trueMs, propose, finalize, repeat, rounds, setError };
}

describe("a wrong clock is noticed", () => {
  it.each([MINUTE_MS, -MINUTE_MS, 3_000, -3_000])(
    "by %d ms, even if no block becomes final and a member is down",
    (ms) => {
      const { watch, rounds, setError } = network();
      setError(ms);
      expect(rounds([1, 2])).toBe(ms);
      setError(0);
      expect(watch.errorMs()).toBeUndefined();
    },
  );

  it("from final blocks alone, if it is slow", () => {
    const { finalize, repeat, setError } = network();
    setError(-MINUTE_MS);
    expect(repeat(finalize)).toBe(-MINUTE_MS);
  });

  it("although one member lies to hide it, or to exaggerate it", () => {
    for (const lieMs of [MINUTE_MS, -60 * MINUTE_MS]) {
      const { rounds, setError } = network([1n, 1n, 1n, 1n, 1n, 1n, 1n]);
      setError(MINUTE_MS);
      expect(rounds([1, 2, 3, 4, 5, 6], (leader) => (leader === 1 ? lieMs : 0))).toBe(MINUTE_MS);
    }
  });

  it("until the evidence is too old", () => {
    const { clock, watch, rounds, setError } = network();
    setError(MINUTE_MS);
    rounds([1, 2, 3]);
    clock.advance(READING_MS);
    expect(watch.errorMs()).toBe(MINUTE_MS);
    clock.advance(1);
    expect(watch.errorMs()).toBeUndefined();
  });
});

describe("a right clock is not blamed", () => {
  it.each([MINUTE_MS, -MINUTE_MS])("by one heavy member whose timestamps are off by %d ms", (ms) => {
    expect(network([1n, 5n, 1n, 1n]).rounds([1], () => ms)).toBeUndefined();
  });

  it("by members with a third of the weight", () => {
    expect(network([2n, 1n, 1n, 2n]).rounds([1, 2], () => MINUTE_MS)).toBeUndefined();
  });

  it("by a member that speaks for others", () => {
    const { propose, repeat, trueMs } = network();
    const forge = (): void => {
      for (const leader of [1, 2, 3]) propose(leader, trueMs() + MINUTE_MS, 1);
    };
    expect(repeat(forge)).toBeUndefined();
  });

  it("while the node catches up", () => {
    const { finalize, repeat, trueMs } = network();
    expect(repeat(() => finalize(trueMs() - 60 * MINUTE_MS))).toBeUndefined();
  });

  it("when a node that was paused reads the proposals that have queued up", () => {
    const { clock, watch, propose, rounds, trueMs } = network();
    rounds([1, 2, 3]);
    clock.advance(MINUTE_MS);
    for (let i = 0; i < 30; i++) propose(1 + (i % 3), trueMs() - MINUTE_MS + 500 * i);
    expect(watch.errorMs()).toBeUndefined();
    expect(rounds([1, 2, 3])).toBeUndefined();
  });

  it("CHECK-2: while the chain's time is in the future and creeps on by a millisecond", () => {
    const { propose, finalize, repeat, trueMs } = network();
    let timeMs = trueMs() + 60 * MINUTE_MS;
    finalize(timeMs);
    const creep = (): void => {
      for (const leader of [1, 2, 3]) {
        timeMs += 1;
        propose(leader, timeMs);
        finalize(timeMs);
      }
    };
    expect(repeat(creep)).toBeUndefined();
  });
});
