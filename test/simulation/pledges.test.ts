import { describe, expect, it } from "vitest";

import { keccakHash } from "../../src/base/crypto/hash.ts";
import { CommitteeId, Epoch, View } from "../../src/protocol/scalars.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { checkPledges } from "./checkers/pledges.ts";
import type { Trace } from "./world.ts";

type Pledges = Pick<Trace, "signed" | "resumed">;

/** A machine that voted in these epochs, then signed resumes of epoch 5 for these blocks, then voted in the others. */
function pledged(before: readonly bigint[], blocks: readonly number[], after: readonly bigint[]): Pledges {
  const resumed = blocks.map((byte) => {
    const resume = { epoch: Epoch(5n), block: keccakHash(Uint8Array.of(byte)), committee: CommitteeId(2n) };
    return { machine: 0, resume, votes: before.length };
  });
  const signed = [...before, ...after].map((epoch) => ({
    machine: 0,
    atMs: 0,
    vote: Vote.nullify(Epoch(epoch), View(1n)),
  }));
  return { signed, resumed };
}

describe("checkPledges", () => {
  it.each<readonly [string, number, Pledges]>([
    ["a pledge that is kept", 0, pledged([3n, 4n], [1, 1], [5n, 6n])],
    ["a later vote in a lower epoch", 1, pledged([3n], [1], [4n, 5n])],
    ["an earlier vote in the resumed epoch", 1, pledged([3n, 5n], [1], [5n])],
    ["a second resume of the epoch", 1, pledged([], [1, 2], [])],
  ])("RESUME-2: %s", (_, count, trace) => {
    expect(checkPledges(trace, new Set([0]))).toHaveLength(count);
    expect(checkPledges(trace, new Set([1]))).toEqual([]);
  });
});
