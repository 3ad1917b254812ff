import { expect, it, onTestFinished } from "vitest";

import { systemClock } from "../../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import { l1Ring, RING_AGE_MS } from "../../../../src/node/gateway/http/routes/l1Ring.ts";
import { book, FakeL1 } from "../../../l1/fakeL1.ts";

it("reads a failing L1 once for all clients, and again only after a pause", async () => {
  const l1 = new FakeL1();
  onTestFinished(() => l1.close());
  const { url } = await l1.endpoint((method) =>
    method === "eth_call" ? { error: { code: 3, message: "execution reverted" } } : undefined,
  );
  let [nowMs, readings] = [0, 0];
  const warn = (): void => {
    readings++;
  };
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const read = l1Ring({ ...book, epochLength: 10n, l1Url: url }, clock, { ...silentLogger, warn });
  const refused = () => expect(read()).rejects.toMatchObject({ code: "l1-unavailable", retryAfterMs: 1_000 });

  await Promise.all([refused(), refused()]);
  nowMs = RING_AGE_MS - 1;
  await refused();
  expect(readings).toBe(1);
  nowMs = RING_AGE_MS;
  await refused();
  expect(readings).toBe(2);
});
