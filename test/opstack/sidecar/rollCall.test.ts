import { describe, expect, it } from "vitest";

import { systemClock } from "../../../src/base/runtime/clock.ts";
import { apply } from "../../../src/opstack/chain/confirmedChain.ts";
import * as Settings from "../../../src/opstack/chain/settings.ts";
import { Checker } from "../../../src/opstack/sidecar/checker.ts";
import { Confirmed } from "../../../src/opstack/sidecar/confirmed.ts";
import { RollCall } from "../../../src/opstack/sidecar/rollCall.ts";
import { header } from "../../node/mesh/everyMessage.ts";
import { blockEntry, blockId, CHAIN, keyOf, read, settingsEntry, settingsOf } from "../chain/namespace.ts";

const own = keyOf(1);
const keys = [own, keyOf(2)];
const inForce = settingsOf(keys);
const NOW_MS = 1_800_000_000_000;
const HOUR_MS = 3_600_000;

/** What a sidecar that has just started says about a block that was due an hour ago, while the other checker is dead. */
function objection(confirmedMs: number): Promise<string | undefined> {
  const confirmed = new Confirmed(read([settingsEntry(inForce)]).state);
  const timestamp = BigInt(confirmedMs);
  for (const number of [1n, 2n]) {
    const entry = blockEntry(confirmed.head, blockId(number), keys, { settings: Settings.hashOf(inForce) });
    const step = apply(CHAIN, confirmed.state, entry, timestamp);
    confirmed.take({ ...step, header: { ...header, timestamp }, isNewest: true });
  }
  const { signal } = new AbortController();
  const standing = { head: { number: 2, hash: confirmed.head.hash }, runningMs: 0, leftMs: null };
  return new RollCall({
    confirmed,
    checker: new Checker(own, confirmed),
    peers: { standingOf: () => Promise.resolve(undefined) },
    answers: { startedMs: NOW_MS, standing: () => Promise.resolve(standing) },
    departure: { sinceMs: undefined, signal },
    clock: { ...systemClock, wallMs: () => NOW_MS },
    signal,
  }).objection({ timestamp: BigInt((NOW_MS - HOUR_MS) / 1_000) });
}

describe("LEAVE-3: the wait for a dead checker", () => {
  it("lasts five minutes after a long pause", async () => {
    expect(await objection(NOW_MS - HOUR_MS)).toContain("waiting 300 s");
  });

  it("does not apply to a chain that was catching up a moment ago", async () => {
    expect(await objection(NOW_MS - 2_000)).toBeUndefined();
  });
});
