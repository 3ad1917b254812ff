import { expect, it } from "vitest";

import { systemClock } from "../../../src/base/runtime/clock.ts";
import type { BlockCheck } from "../../../src/opstack/checks/blockCheck.ts";
import { parsePayload } from "../../../src/opstack/payload.ts";
import { Judge, VERDICT_AGE_MS_MAX } from "../../../src/opstack/sidecar/judge.ts";
import { ProcessClock, Scheduler } from "../../simulation/virtualTime.ts";
import { readRecording } from "../checks/recorded.ts";

it("checks a payload that claims the hash of another one, and checks the same payload once", async () => {
  const recording = readRecording("fjord-begins");
  const honest = recording.payload(17);
  const forged = recording.payload(17);
  forged.executionPayload.transactions.pop();
  let checks = 0;
  const check: BlockCheck = {
    check: ({ fields }) => {
      checks++;
      const isHonest = fields.executionPayload.transactions.length === honest.executionPayload.transactions.length;
      return Promise.resolve(isHonest ? { kind: "valid" } : { kind: "invalid", rule: "execution", reason: "bad hash" });
    },
  };
  const judge = new Judge({
    check,
    clock: systemClock,
    signal: new AbortController().signal,
    obstacle: () => undefined,
  });
  const kinds: string[] = [];
  for (const envelope of [honest, forged, recording.payload(17)]) {
    kinds.push((await judge.judge(parsePayload(envelope)!, new AbortController().signal)).kind);
  }
  expect(kinds).toEqual(["valid", "invalid", "valid"]);
  expect(checks).toBe(2);
});

it("rechecks after a while because L1 can reorg, and backs off when a check fails", async () => {
  const scheduler = new Scheduler();
  const clock = new ProcessClock(scheduler, 0, 0);
  const { signal } = new AbortController();
  let [checks, isFailing] = [0, false];
  const check: BlockCheck = {
    check: () => {
      checks++;
      return isFailing ? Promise.reject(new Error("a bug")) : Promise.resolve({ kind: "valid" });
    },
  };
  const judge = new Judge({ check, clock, signal, obstacle: () => undefined });
  const payload = parsePayload(readRecording("fjord-begins").payload(17))!;
  const first = judge.judge(payload, signal);
  await scheduler.run(VERDICT_AGE_MS_MAX - 1);
  const second = judge.judge(payload, signal);
  await scheduler.run(VERDICT_AGE_MS_MAX);
  expect([await first, await second, checks]).toEqual([{ kind: "valid" }, { kind: "valid" }, 1]);
  isFailing = true;
  const third = judge.judge(payload, signal);
  await scheduler.run(2 * VERDICT_AGE_MS_MAX);
  expect(await third).toMatchObject({ kind: "unknown", reason: "a bug" });
  expect(checks).toBeLessThan(20);
});
