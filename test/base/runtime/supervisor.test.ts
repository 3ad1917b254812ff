import { describe, expect, it } from "vitest";

import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { Supervisor } from "../../../src/base/runtime/supervisor.ts";
import { aborted } from "../../../src/base/runtime/timeLimit.ts";

describe("Supervisor", () => {
  it("ends a stage when the next one begins, and carries a fault as the stage's reason", () => {
    const supervisor = new Supervisor(silentLogger);
    const [first, second] = [supervisor.beginStage(), supervisor.beginStage()];
    expect([first.aborted, second.aborted]).toEqual([true, false]);
    const fault = new Error("broken");
    supervisor.endStage(fault);
    expect([second.reason, supervisor.signal.aborted]).toEqual([fault, false]);
  });

  it("ends the stage before anything else hears of a stop, and begins no further stage", () => {
    const supervisor = new Supervisor(silentLogger);
    const stage = supervisor.beginStage();
    const heard: boolean[] = [];
    supervisor.signal.addEventListener("abort", () => heard.push(stage.aborted));
    supervisor.stop();
    expect([heard, supervisor.beginStage().aborted]).toEqual([[true], true]);
  });

  it("stops at the first error in background work, and reports only that one", async () => {
    const reported: string[] = [];
    const supervisor = new Supervisor(silentLogger, ({ message }) => reported.push(message));
    supervisor.guard(Promise.reject(new Error("first")));
    await aborted(supervisor.signal);
    supervisor.fail(new Error("second"));
    expect(reported).toEqual(["first"]);
  });
});
