import { describe, expect, it } from "vitest";

import { settingsAgeMs } from "../../../src/opstack/chain/confirmedChain.ts";
import * as Entry from "../../../src/opstack/chain/entry.ts";
import * as Settings from "../../../src/opstack/chain/settings.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import { blockEntry, blockId, GENESIS, keyOf, read, settingsEntry, settingsOf } from "./namespace.ts";

const keys = [keyOf(1), keyOf(2), keyOf(3)];
const others = [keyOf(4), keyOf(5), keyOf(6)];
const first = settingsOf(keys);
const settings = Settings.hashOf(first);
const published = settingsEntry(first);
const [one, two, three, four] = [blockId(1n), blockId(2n), blockId(3n), blockId(4n)] as const;
const block1 = blockEntry(GENESIS, one, keys, { settings });
const block2 = blockEntry(one, two, keys, { settings });
const block3 = blockEntry(two, three, keys, { settings });

describe("CHAIN-1: a block", () => {
  it("is confirmed if it is the first child of the head with enough signatures", () => {
    const rival = blockEntry(GENESIS, blockId(1n, "rival"), keys, { settings, places: [2, 0] });
    const { state, outcomes } = read([published, block1, rival, block2]);
    expect(outcomes).toEqual(["settings", "block", "not the next block", "block"]);
    expect(state.head).toEqual(two);
  });

  it.each([
    ["one signature too few", [0]],
    ["one signature too many", [0, 1, 2]],
    ["one checker's signature twice", [1, 1]],
  ])("is ignored with %s", (_title, places) => {
    const entry = blockEntry(GENESIS, one, keys, { settings, places });
    expect(read([published, entry]).outcomes[1]).toBe("too few signatures");
  });

  it("is ignored if it is submitted in another checker's name", () => {
    const signed = Entry.decode(block1);
    if (signed?.kind !== "block") throw new Error("no block entry");
    const turned = Entry.encode({ ...signed, signatures: signed.signatures.toReversed() });
    const { state, outcomes } = read([published, turned, block1]);
    expect(outcomes).toEqual(["settings", "too few signatures", "block"]);
    expect(state.submitter).toBe(0);
  });

  it("is ignored if a signer is not in the settings, or its data differs from what was signed", () => {
    const stranger = blockEntry(GENESIS, one, [...keys, keyOf(9)], { settings, places: [0, 3] });
    const signed = Entry.decode(block1);
    if (signed?.kind !== "block") throw new Error("no block entry");
    const changed = Entry.encode({ ...signed, body: Uint8Array.of(4) });
    expect(read([published, stranger, changed]).outcomes).toEqual([
      "settings",
      "too few signatures",
      "too few signatures",
    ]);
  });

  it("is ignored before there are settings, as are transactions from outsiders", () => {
    expect(read([block1, Uint8Array.of(), Uint8Array.of(7, 7), published]).outcomes).toEqual([
      "no settings yet",
      "not an entry",
      "not an entry",
      "settings",
    ]);
  });
});

describe("CHAIN-4: settings", () => {
  const next = settingsOf(others, { serial: 2 });

  it("apply immediately, so an in-flight block from a removed checker is ignored", () => {
    const again = blockEntry(one, two, others, { settings: Settings.hashOf(next) });
    const { state, outcomes } = read([published, block1, settingsEntry(next), block2, again]);
    expect(outcomes).toEqual(["settings", "block", "settings", "other settings", "block"]);
    expect(state.head).toEqual(two);
  });

  it("require the owner's signature and a higher serial number", () => {
    const forged = settingsEntry(settingsOf(others, { serial: 3 }), 0, keyOf(1));
    const { outcomes } = read([published, settingsEntry(next), forged, settingsEntry(first, 7)]);
    expect(outcomes).toEqual(["settings", "settings", "not the owner's", "old settings"]);
  });

  it("with the same serial number have an order that does not depend on who repeats them", () => {
    const a = settingsEntry(settingsOf(keys, { serial: 2 }));
    const b = settingsEntry(next);
    expect(read([published, a, b]).state.settings?.hash).toBe(read([published, b, a]).state.settings?.hash);
  });

  it("may reorder the checkers without changing the last submitter", () => {
    const [a, b, c] = keys as [(typeof keys)[0], (typeof keys)[0], (typeof keys)[0]];
    const block = blockEntry(GENESIS, one, keys, { settings, places: [1, 0] });
    const order = settingsEntry(settingsOf([b, c, a], { serial: 2 }));
    const without = settingsEntry(settingsOf([a, c], { serial: 3 }));
    expect(read([published, block]).state.submitter).toBe(1);
    expect(read([published, block, order]).state.submitter).toBe(0);
    expect(read([published, block, order, without]).state.submitter).toBeUndefined();
  });
});

describe("CHAIN-5: a block to continue from", () => {
  const back = settingsOf(keys, { serial: 2, continueFrom: one });

  it("becomes the head, and the blocks above it are abandoned for good", () => {
    const { state, outcomes } = read([published, block1, block2, block3, settingsEntry(back), block2]);
    expect(outcomes.at(-1)).toBe("other settings");
    expect(state.head).toEqual(one);
    const other = blockEntry(one, blockId(2n, "other"), keys, { settings: Settings.hashOf(back) });
    expect(read([other], state).state.head).toEqual(blockId(2n, "other"));
  });

  it("moves the head once, however often the settings are repeated", () => {
    const other = blockEntry(one, blockId(2n, "other"), keys, { settings: Settings.hashOf(back) });
    const { state } = read([published, block1, block2, settingsEntry(back), other, settingsEntry(back, 9)]);
    expect(state.head).toEqual(blockId(2n, "other"));
  });

  it("can be a block that only L1 has", () => {
    const ahead = settingsEntry(settingsOf(keys, { serial: 2, continueFrom: four }));
    expect(read([published, block1, ahead]).state.head).toEqual(four);
  });
});

describe("CHAIN-6: settings stay in the namespace", () => {
  const repeatedly = Entry.decode(published);
  if (repeatedly?.kind !== "settings") throw new Error("no settings entry");
  const again = Entry.repeated(repeatedly, seededRandom(1n));

  it("their age determines whether a checker may sign", () => {
    const { state } = read([5n, published, block1]);
    expect(settingsAgeMs(state, 8n)).toBe(3);
    expect(settingsAgeMs(read([7n, again], state).state, 8n)).toBe(1);
    expect(settingsAgeMs(read([]).state, 8n)).toBe(Infinity);
  });

  it("a repetition is a distinct transaction, and changes nothing else", () => {
    expect(again).not.toEqual(published);
    expect(read([published, again]).outcomes).toEqual(["settings", "present settings"]);
    const { state } = read([published]);
    expect(read([again], state).state.settings).toBe(state.settings);
  });

  it("a repetition that other readers could not verify is ignored", () => {
    const damaged = Entry.encode({ ...repeatedly, signature: repeatedly.signature.toReversed() });
    expect(settingsAgeMs(read([5n, published, 7n, damaged]).state, 8n)).toBe(3);
  });
});

describe("CHAIN-7: a reader that begins in the middle", () => {
  const next = settingsOf(others, { serial: 2 });
  const later = blockEntry(two, three, others, { settings: Settings.hashOf(next) });

  it("ignores blocks before the entry that confirmed its starting block", () => {
    const early = blockEntry(two, blockId(3n, "early"), keys, { settings });
    const { state, outcomes } = read([published, early, block1, block2, block3], two);
    expect(outcomes).toEqual(["settings", "not the next block", "not the next block", "block", "block"]);
    expect(state.head).toEqual(three);
    expect(read([published], two).state.hasBegun).toBe(false);
  });

  it("is not misled by old settings replayed by an attacker with the old keys", () => {
    const stolen = blockEntry(two, blockId(3n, "stolen"), keys, { settings });
    const block = blockEntry(one, two, others, { settings: Settings.hashOf(next) });
    const { state } = read([settingsEntry(first, 8), settingsEntry(next, 3), block, stolen, later], two);
    expect(state.head).toEqual(three);
  });

  it("continues from the block in the settings, unless that is below its starting block", () => {
    const ahead = settingsEntry(settingsOf(others, { serial: 2, continueFrom: three }));
    expect(read([published, ahead], two).state).toMatchObject({ head: three, hasBegun: true });
    const below = settingsEntry(settingsOf(others, { serial: 2, continueFrom: one }));
    expect(read([published, below], two).state).toMatchObject({ head: two, hasBegun: false });
  });

  it("waits for a block that L1 has and that the namespace confirms again", () => {
    const below = settingsOf(keys, { serial: 2, continueFrom: one });
    const again = blockEntry(one, two, keys, { settings: Settings.hashOf(below) });
    const whole = [published, block1, block2, block3, settingsEntry(below), again];
    expect(read(whole.slice(4), two).state.head).toEqual(read(whole).state.head);
  });
});
