import { describe, expect, it } from "vitest";

import { callUnder, STRATEGIES, strategyAfter } from "../../src/marketMaker/strategies.ts";

describe("the choice of a proof", () => {
  it("tries the secret before the epoch, each by certificate and then by checkpoint, and starts again", () => {
    const attempts = [0, 1, 2, 3, 4].map(strategyAfter).map((strategy) => {
      return [strategy.name, callUnder(strategy, "release", true), strategy.isByCheckpoint];
    });
    expect(attempts).toEqual([
      ["secret by certificate", "release", false],
      ["secret by checkpoint", "release", true],
      ["epoch by certificate", "close", false],
      ["epoch by checkpoint", "close", true],
      ["secret by certificate", "release", false],
    ]);
  });

  it("downloads the epoch again only after every strategy has failed", () => {
    const failures = [0, 1, 2, 3, 4, 5, 6, 7];
    expect(failures.filter((count) => strategyAfter(count).isLastResort)).toEqual([3, 7]);
  });

  it.each(STRATEGIES)("$name does not close an unfinished epoch, and replaces no call but release", (strategy) => {
    expect(callUnder(strategy, "release", false)).toBe("release");
    expect(callUnder(strategy, "close", true)).toBe("close");
    expect(callUnder(strategy, "giveBack", true)).toBe("giveBack");
  });
});
