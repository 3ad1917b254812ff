import { describe, expect, it } from "vitest";

import { apply } from "../../../src/opstack/chain/confirmedChain.ts";
import * as Settings from "../../../src/opstack/chain/settings.ts";
import { Confirmed, isContinuation } from "../../../src/opstack/sidecar/confirmed.ts";
import { header } from "../../node/mesh/everyMessage.ts";
import { blockEntry, blockId, CHAIN, GENESIS, keyOf, read, settingsEntry, settingsOf } from "../chain/namespace.ts";

const keys = [keyOf(1), keyOf(2)];
const first = settingsOf(keys);
const one = blockId(1n);
const entries = [settingsEntry(first), blockEntry(GENESIS, one, keys, { settings: Settings.hashOf(first) })];

describe("CHAIN-5: settings that follow a block which was read twice", () => {
  it.each([
    ["leave the chain as it is", {}, false],
    ["continue it if they name a block", { continueFrom: GENESIS }, true],
  ])("%s", (_title, changes, isContinued) => {
    const confirmed = new Confirmed(read(entries).state);
    const step = apply(CHAIN, read(entries).state, settingsEntry(settingsOf(keys, { serial: 2, ...changes })), 0n);
    expect(isContinuation(step, confirmed.head)).toBe(isContinued);
    confirmed.take({ ...step, header, isNewest: false });
    expect(confirmed.wasAbandoned(one.hash)).toBe(isContinued);
  });
});
