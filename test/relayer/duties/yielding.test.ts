import { describe, expect, it } from "vitest";

import { standalone, type Draft } from "../../../relayer/duties/drafts.ts";
import { YIELD_BLOCKS, YIELD_ROUNDS_MAX, yielding } from "../../../relayer/duties/yielding.ts";

function rotations(hasLost: boolean): (label: string, block: bigint) => Promise<readonly Draft[]> {
  let due = "";
  const duty = yielding("rotate", () => Promise.resolve([standalone(due, "0x00", "0x01", "rotate")]));
  return (label, number) => {
    due = label;
    return duty(
      { head: { number, time: 0n, gasLimit: 0n } },
      { hasLastFailed: (group) => hasLost && group === "rotate" },
    );
  };
}

describe("HOUSE-12: a call that other relayers make as well", () => {
  it("is made at once by a relayer that has not lost", async () => {
    expect(await rotations(false)("rotate-2", 10n)).toMatchObject([{ label: "rotate-2", group: "rotate" }]);
  });

  it("is left to the others for a few blocks by one that has, each time", async () => {
    const round = rotations(true);
    expect(await round("rotate-2", 10n)).toEqual([]);
    expect(await round("rotate-2", 9n + YIELD_BLOCKS)).toEqual([]);
    expect(await round("rotate-2", 10n + YIELD_BLOCKS)).toHaveLength(1);
    expect(await round("rotate-3", 20n)).toEqual([]);
  });

  it("is made even if the chain mines no blocks", async () => {
    const round = rotations(true);
    for (let count = 0; count < YIELD_ROUNDS_MAX; count++) expect(await round("rotate-2", 10n)).toEqual([]);
    expect(await round("rotate-2", 10n)).toHaveLength(1);
  });
});
