import { describe, expect, it } from "vitest";

import { toHex } from "../../../src/base/codec/hex.ts";
import { apply, begin } from "../../../src/opstack/chain/confirmedChain.ts";
import * as Draft from "../../../src/opstack/chain/draft.ts";
import { blockId, CHAIN, GENESIS, keyOf, OWNER, settingsOf } from "./namespace.ts";

const keys = [keyOf(1), keyOf(2), keyOf(3)];
const draft: Draft.Draft = {
  chain: CHAIN,
  present: settingsOf(keys),
  notes: ["Two blocks are lost."],
  signature: undefined,
  settings: settingsOf([keyOf(1), keyOf(4)], { serial: 2, signatures: 1, continueFrom: blockId(7n) }),
};

describe("draft settings", () => {
  it("are signed on another machine, and submitted from a third one", () => {
    expect(Draft.toEntry(draft)).toBeUndefined();
    const signed = Draft.sign(Draft.fromJson(Draft.toJson(draft)), OWNER.seed);
    const entry = Draft.toEntry(Draft.fromJson(Draft.toJson(signed)));
    expect(entry && apply(CHAIN, begin(GENESIS), entry, 0n).outcome.kind).toBe("settings");
  });

  it("are rejected with the wrong key, or if they were changed after signing", () => {
    expect(() => Draft.sign(draft, keyOf(1).seed)).toThrow("not the key of the chain's owner");
    const text = Draft.toJson(Draft.sign(draft, OWNER.seed));
    expect(() => Draft.fromJson(text.replace('"serial": 2', '"serial": 3'))).toThrow("does not match");
    expect(() => Draft.fromJson("{}")).toThrow("invalid settings draft");
    expect(() => Draft.fromJson("no")).toThrow("the draft is not JSON: line 1");
  });

  it("describe their changes in full sentences", () => {
    expect(Draft.describe(draft)).toEqual([
      "Settings 2 replace settings 1.",
      `Checker checker-1 changes its key to ${toHex(keyOf(4).publicKey)}.`,
      "Checker checker-2 is removed.",
      "A block needs the signatures of 1 of 2 checkers.",
      `The chain continues from block 7, ${blockId(7n).hash}.`,
      "Two blocks are lost.",
    ]);
    expect(Draft.describe({ ...draft, present: undefined })[0]).toBe("These are the chain's first settings.");
  });
});
