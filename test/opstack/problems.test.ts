import { expect, it } from "vitest";

import { GRACE_MS, Problems } from "../../src/base/program/problems.ts";
import { REPEAT_AFTER_MS } from "../../src/base/runtime/withoutRepeats.ts";
import { manualClock } from "../support/manualClock.ts";
import { recordingLogger } from "../support/programWorld.ts";

it("a part that flaps is logged once a minute, while the status is always current", () => {
  const [logger, clock] = [recordingLogger(), manualClock()];
  const problems = new Problems({ ...logger, info: (message, fields) => logger.warn(message, fields) }, clock);
  for (let round = 0; round < 3; round++) {
    problems.failed("op-node", new Error("refused"));
    expect(problems.all).toEqual(["op-node is failing: refused"]);
    problems.worked("op-node");
    expect(problems.all).toEqual([]);
  }
  clock.advance(REPEAT_AFTER_MS);
  problems.failed("op-node", "timed out");
  expect(logger.warnings).toEqual([
    "op-node is failing: refused",
    "op-node works again: ",
    "op-node is failing: timed out",
  ]);
});

it("a part with a grace period counts only if it keeps failing", () => {
  const clock = manualClock();
  const problems = new Problems(recordingLogger(), clock);
  problems.failed("a peer", "behind", GRACE_MS);
  clock.advance(GRACE_MS);
  expect(problems.all).toEqual([]);
  problems.failed("a peer", "behind", GRACE_MS);
  expect(problems.all).toEqual(["a peer is failing: behind"]);
});
