import { expect, it } from "vitest";

import { Failures } from "../../relayer/failures.ts";
import { runSession } from "../../relayer/session.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { Notifier } from "../../src/base/runtime/notifier.ts";
import { manualClock } from "../support/manualClock.ts";

it("a wait ends on a notification, on an earlier unconsumed notification, or on its timeout", async () => {
  const clock = manualClock();
  const wakeup = new Notifier();
  let ticks = 0;
  const tick = (): Promise<void> => {
    // A notification between two waits must not be delayed by a whole round.
    if (++ticks === 2) wakeup.notify();
    return Promise.resolve();
  };
  const pacing = { pollMs: 1_000, wakeup, failures: new Failures(), clock, logger: silentLogger };
  const running = runSession({ manager: { tick } }, () => ticks === 4, pacing);
  const waitingAfter = (count: number): Promise<void> => expect.poll(() => [ticks, clock.timers()]).toEqual([count, 1]);
  await waitingAfter(1);
  wakeup.notify();
  await waitingAfter(3);
  clock.advance(1_000);
  await waitingAfter(4);
  wakeup.notify();
  await running;
  expect(clock.timers()).toBe(0);
});
