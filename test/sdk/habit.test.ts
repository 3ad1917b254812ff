import { expect, it } from "vitest";

import { Habit, IDLE_MS, STEADY_MS } from "../../src/sdk/batches/habit.ts";

it("STREAM-5: a client is steady only while its calls keep coming", () => {
  const habit = new Habit();
  for (let ms = 0; ms < STEADY_MS; ms += IDLE_MS / 2) habit.called(ms);
  expect([habit.isSteady, habit.idleMs]).toEqual([false, 0]);
  habit.called(STEADY_MS);
  expect([habit.isSteady, habit.idleMs]).toEqual([true, IDLE_MS]);
  habit.called(STEADY_MS + IDLE_MS);
  expect([habit.isSteady, habit.idleMs]).toEqual([false, 0]);
});
