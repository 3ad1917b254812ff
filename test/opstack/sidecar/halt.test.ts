import { expect, test } from "vitest";

import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { Halt } from "../../../src/opstack/sidecar/halt.ts";
import { createMetrics } from "../../../src/opstack/sidecar/metrics.ts";

test("CHAIN-3: a halt keeps its first reason", () => {
  const halt = new Halt(createMetrics(), silentLogger);
  expect(halt.isActive).toBe(false);
  halt.begin("block 6 is invalid", 2);
  halt.begin("block 7 is invalid", 3);
  expect([halt.isActive, halt.reason]).toEqual([true, "block 6 is invalid"]);
});

test("CHAIN-5: only settings that are newer than a halt end it", async () => {
  const metrics = createMetrics();
  const halt = new Halt(metrics, silentLogger);
  halt.begin("block 6 is invalid", 2);
  for (const serial of [1, 2]) halt.endIfOlderThan(serial);
  expect(halt.isActive).toBe(true);
  expect(await metrics.registry.metrics()).toContain("\ncrema_op_halted 1\n");
  halt.endIfOlderThan(3);
  expect([halt.isActive, halt.reason]).toEqual([false, undefined]);
  expect(await metrics.registry.metrics()).toContain("\ncrema_op_halted 0\n");
});
