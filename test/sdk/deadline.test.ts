import { describe, expect, it } from "vitest";

import { withDeadline } from "../../src/sdk/deadline.ts";
import { TimeoutError } from "../../src/sdk/errors.ts";
import { manualClock } from "../support/manualClock.ts";

const never = (): Promise<never> => new Promise(() => undefined);

describe("a call's deadline", () => {
  it("ends blocked work with a TimeoutError that names it", async () => {
    const clock = manualClock();
    const call = withDeadline(clock, "the proof", { timeoutMs: 100 }, never);
    clock.advance(100);
    await expect(call).rejects.toStrictEqual(new TimeoutError("the proof", 100));
  });

  it("ends blocked work with the caller's reason", async () => {
    const control = new AbortController();
    const call = withDeadline(manualClock(), "the proof", { signal: control.signal }, never);
    control.abort("no longer needed");
    await expect(call).rejects.toBe("no longer needed");
  });
});
