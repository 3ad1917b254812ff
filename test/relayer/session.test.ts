import { expect, it } from "vitest";

import { Failures, FAILURES_TOLERATED } from "../../relayer/failures.ts";
import { createMetrics } from "../../relayer/metrics/metrics.ts";
import { notingBroadcasts } from "../../relayer/session.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";

it.each([
  ["unfunded", "the account has too little ether"],
  ["unreached", "no endpoint accepts the transaction"],
])("ROUND-2: reports broadcasts that keep ending as %s, until one is accepted", (outcome, reason) => {
  const failures = new Failures();
  const observer = notingBroadcasts(createMetrics(systemClock), failures);
  for (let count = 0; count <= FAILURES_TOLERATED; count++) observer.broadcast(outcome);
  expect(failures.describe()).toBe(`broadcasting keeps failing: ${reason}`);
  observer.broadcast("accepted");
  expect(failures.describe()).toBeUndefined();
});
