import { describe, expect, it } from "vitest";

import { presentBackends } from "../relayer/support/backends.ts";
import { runRelayerChaos } from "./relayerChaos.ts";

describe.runIf(presentBackends().includes("redis"))("the relayer under random faults", () => {
  it("nothing is lost, stuck or sent twice despite crashes, restarts, reorgs and dishonest endpoints", async () => {
    const report = await runRelayerChaos({ seconds: 15, seed: 11n, say: () => undefined });
    expect(report, report.folder).toMatchObject({ stuck: 0, lost: 0, crashes: 0, duplicateTransactions: 0 });
    expect(report.checkpointsPosted).toBe(report.checkpointsExpected);
    expect(report.kills + report.redisRestarts + report.l1Reorgs).toBeGreaterThan(2);
  }, 420_000);
});
