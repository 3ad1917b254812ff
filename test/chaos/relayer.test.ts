import { describe, expect, it } from "vitest";

import { seededRandom } from "../support/seededRandom.ts";
import { presentBackends } from "../relayer/support/backends.ts";
import { drawFault, FAULTS } from "./faults.ts";
import { runRelayerChaos } from "./relayerChaos.ts";

describe.runIf(presentBackends().includes("redis"))("the relayer under random faults", () => {
  it("nothing is lost, stuck or sent twice despite crashes, restarts, reorgs and dishonest endpoints", async () => {
    const report = await runRelayerChaos({ seconds: 15, seed: 11n, say: () => undefined });
    expect(report, report.folder).toMatchObject({ stuck: 0, lost: 0, crashes: 0, duplicateTransactions: 0 });
    expect(report.checkpointsPosted).toBe(report.checkpointsExpected);
    expect(report.kills + report.redisRestarts + report.l1Reorgs).toBeGreaterThan(2);
  }, 420_000);
});

describe("the faults of a campaign", () => {
  it("a seed always draws the same faults, and eventually draws all of them", () => {
    const draw = (count: number): readonly string[] => {
      const random = seededRandom(11n);
      return Array.from({ length: count }, () => drawFault(random).name);
    };
    expect(draw(50)).toEqual(draw(50));
    expect(new Set(draw(2_000))).toEqual(new Set(FAULTS.map(({ name }) => name)));
  });
});
