import { describe, expect, it } from "vitest";

import { isThirdSlashed } from "../../../relayer/duties/freeze.ts";
import { needsFile } from "../../../relayer/duties/install.ts";
import { DAY_BLOCKS, isOutage, type OutageInputs } from "../../../relayer/duties/outage.ts";
import { isResumeDue } from "../../../relayer/duties/resume.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { Committee } from "../../../src/protocol/Committee.ts";
import { CommitteeId, Epoch, Height, ValidatorId } from "../../../src/protocol/scalars.ts";
import { saltOf, TestChain } from "../support/chain.ts";

const DAY = 86_400n;
const CLIENT = {
  height: Height(3n),
  epoch: Epoch(1n),
  committee: CommitteeId(1n),
  trustedUntil: 100n * DAY,
  freshAt: 0n,
  frozen: false,
};

describe("housekeeping decisions", () => {
  it.each([
    ["no file", undefined, 0, true],
    ["as few other files as possible", 2, 2, false],
    ["seven too many", 9, 2, false],
    ["eight too many", 10, 2, true],
  ])("HOUSE-1: a committee with %s", (_title, sources, needed, expected) => {
    const file = sources === undefined ? undefined : { commitment: 1n, account: "0x", keys: [], sources };
    expect(needsFile(file, needed)).toBe(expected);
  });

  it.each([
    ["a third", [1n, 2n], true],
    ["a little less", [2n, 3n], false],
    ["others", [9n], false],
  ])("HOUSE-3: %s of the weight was slashed", (_title, slashed, expected) => {
    const weights = [2n, 1n, 1n, 5n];
    const members = weights.map((weight, index) => ({
      validator: ValidatorId(BigInt(index + 1)),
      weight,
      key: new Uint8Array(96),
      transportKey: new Uint8Array(32),
      address: "",
    }));
    const committee: Committee = {
      id: CommitteeId(1n),
      members,
      randomness: ZERO_HASH,
      createdNumber: 1n,
      createdAt: 1n,
    };
    expect(isThirdSlashed(committee, new Set(slashed.map(ValidatorId)))).toBe(expected);
  });

  it.each([
    ["due and frozen", 100n, { frozen: true }, 100n, true],
    ["due and expired", 100n, { trustedUntil: 100n }, 100n, true],
    ["a second early", 100n, { frozen: true }, 99n, false],
    ["none pending", 0n, { frozen: true }, 100n, false],
    ["the client is live", 100n, {}, 100n, false],
  ])("HOUSE-4: a resume: %s", (_title, applicableAt, over, now, due) => {
    expect(isResumeDue({ ...CLIENT, ...over }, applicableAt, now)).toBe(due);
  });
});

describe("HOUSE-6: an outage is recorded", () => {
  const chain = new TestChain({
    chainId: 1n,
    stakeTable: `0x${"00".repeat(20)}`,
    salt: saltOf("x"),
    epochLength: 10n,
    signers: { committee: 1n, secretKeys: [new Uint8Array(32).fill(1)] },
    l1Number: () => 1_000n,
  });
  chain.grow(3);
  const latest = expectPresent(chain.newest(), "a block").header;
  const signs: OutageInputs = {
    client: CLIENT,
    latest,
    finalizedHeight: 3n,
    recordedUpTo: 0n,
    head: { number: 1_001n, time: DAY, gasLimit: 0n },
  };

  it.each<readonly [string, Partial<OutageInputs>, boolean]>([
    ["once the latest checkpoint is a day old", {}, true],
    ["not a second earlier", { head: { number: 1_001n, time: DAY - 1n, gasLimit: 0n } }, false],
    ["once its view of L1 is a day old", { head: { number: 1_000n + DAY_BLOCKS, time: 0n, gasLimit: 0n } }, true],
    ["not if a newer block can be posted", { finalizedHeight: 4n }, false],
    ["while the client is frozen", { finalizedHeight: 4n, client: { ...CLIENT, frozen: true } }, true],
    ["not before the layer's first block", { client: { ...CLIENT, height: Height(0n) } }, false],
    ["not twice within a day", { recordedUpTo: 1_001n }, false],
    [
      "again a day later",
      { recordedUpTo: 1_001n, head: { number: 1_001n + DAY_BLOCKS, time: 2n * DAY, gasLimit: 0n } },
      true,
    ],
  ])("%s", (_title, over, expected) => {
    expect(isOutage({ ...signs, ...over })).toBe(expected);
  });
});
