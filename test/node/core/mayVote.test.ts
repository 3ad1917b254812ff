import { describe, expect, it } from "vitest";

import { mayVote, stateToStore, type VotingFacts } from "../../../src/node/core/mayVote.ts";

const HEALTHY: VotingFacts = {
  lightClient: "live",
  storedLightClient: "live",
  isResumeDue: false,
  isPledged: false,
  isForked: false,
  isStandby: false,
};

describe("mayVote", () => {
  it.each<readonly [VotingFacts["lightClient"], VotingFacts["storedLightClient"], boolean]>([
    ["live", undefined, true],
    ["live", "live", true],
    ["live", "expired", true],
    ["live", "frozen", true],
    ["expired", undefined, false],
    ["expired", "live", false],
    ["expired", "expired", false],
    ["expired", "frozen", false],
    ["frozen", undefined, false],
    ["frozen", "live", false],
    ["frozen", "expired", false],
    ["frozen", "frozen", false],
    ["unknown", undefined, false],
    ["unknown", "live", true],
    ["unknown", "expired", false],
    ["unknown", "frozen", false],
  ])("SAFE-7, ETH-14: %s on L1 and %s in the store gives %s", (lightClient, storedLightClient, expected) => {
    expect(mayVote({ ...HEALTHY, lightClient, storedLightClient })).toBe(expected);
  });

  it.each<readonly [string, Partial<VotingFacts>]>([
    ["RESUME-5: a resume that is due", { isResumeDue: true }],
    ["RESUME-2: a signed resume of a later epoch", { isPledged: true }],
    ["ACC-3: a fork", { isForked: true }],
    ["END-5: the deployment's last block", { hasEnded: true }],
    ["SAFE-7: being the standby", { isStandby: true }],
  ])("%s forbids voting, whether or not L1 has been read", (_, changes) => {
    expect(mayVote({ ...HEALTHY, ...changes })).toBe(false);
    expect(mayVote({ ...HEALTHY, ...changes, lightClient: "unknown" })).toBe(false);
  });

  it("END-5: once a retirement is scheduled, a restarted node waits for L1, which knows the last height", () => {
    expect(mayVote({ ...HEALTHY, lightClient: "unknown", storedLightClient: stateToStore("live", false, true) })).toBe(
      false,
    );
  });

  it("ETH-14: a restart without L1 changes no decision, although it hides a resume that is due", () => {
    for (const lightClient of ["live", "expired", "frozen"] as const) {
      for (const isResumeDue of [false, true]) {
        const storedLightClient = stateToStore(lightClient, isResumeDue);
        const restarted = mayVote({ ...HEALTHY, lightClient: "unknown", storedLightClient });
        expect(restarted).toBe(mayVote({ ...HEALTHY, lightClient, isResumeDue }));
      }
    }
  });
});
