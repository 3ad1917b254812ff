import { expect, it } from "vitest";

import { createWakeup } from "../../relayer/wakeup.ts";
import { manualClock } from "../support/manualClock.ts";

it("a wait ends on a notification, on an earlier unconsumed notification, or on its timeout", async () => {
  const clock = manualClock();
  const wakeup = createWakeup(clock);
  const early = wakeup.wait(1_000);
  wakeup.notify();
  await early;
  expect(clock.timers()).toBe(0);
  // A notification between two waits must not be delayed by a whole round.
  wakeup.notify();
  await wakeup.wait(1_000);
  const late = wakeup.wait(1_000);
  clock.advance(1_000);
  await late;
  const left = wakeup.wait(1_000);
  expect(clock.timers()).toBe(1);
  clock.advance(1_000);
  await left;
});
