import { setImmediate } from "node:timers/promises";

import { expect, it } from "vitest";

import { silentLogger as logger } from "../../../src/base/runtime/logger.ts";
import { NO_NOTICES, type Notices } from "../../../src/l1/staking/notices.ts";
import { NOTICES_AGAIN_MS, NOTICES_MS, NoticeWatch } from "../../../src/node/health/noticeWatch.ts";
import { manualClock } from "../../support/manualClock.ts";

it("WORK-7: a node warns of a seat at risk with the date and the command, and keeps warning while L1 is down", async () => {
  const clock = manualClock();
  const l1: { validator?: bigint; notices: Notices | undefined } = {
    notices: { ...NO_NOTICES, withheld: 1, removableAtMs: Date.UTC(2030, 0) },
  };
  const read = () => (l1.notices === undefined ? Promise.reject(new Error("down")) : Promise.resolve(l1.notices));
  const watch = new NoticeWatch({ clock, logger, read, validator: () => l1.validator });
  const after = async (ms: number): Promise<string> => {
    clock.advance(ms);
    await setImmediate();
    return watch.warnings().join(" ");
  };
  expect(await after(NOTICES_AGAIN_MS)).toBe("");
  l1.validator = 3n;
  expect(await after(NOTICES_AGAIN_MS)).toMatch(/2030-01-01T00:00:00Z.*validator answer --validator 3.*100% of/);
  l1.notices = undefined;
  expect(await after(NOTICES_MS)).toMatch(/2030-01-01.*could not be read/);
  l1.notices = NO_NOTICES;
  expect(await after(NOTICES_AGAIN_MS)).toBe("");
  watch.stop();
});
