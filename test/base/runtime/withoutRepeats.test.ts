import { expect, it } from "vitest";

import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { REPEAT_AFTER_MS, withoutRepeats } from "../../../src/base/runtime/withoutRepeats.ts";

it("a loop that fails every second repeats each warning once a minute", () => {
  const written: string[] = [];
  let nowMs = 0;
  const logger = withoutRepeats(
    { ...silentLogger, warn: (message) => void written.push(`${String(nowMs)} ${message}`) },
    { monotonicMs: () => nowMs },
  );
  for (; nowMs <= REPEAT_AFTER_MS; nowMs += 1_000) {
    logger.warn("L1 is unreachable");
    if (nowMs === 2_000) logger.warn("no node answers");
  }
  expect(written).toEqual([
    "0 L1 is unreachable",
    "2000 no node answers",
    `${String(REPEAT_AFTER_MS)} L1 is unreachable`,
  ]);
});
