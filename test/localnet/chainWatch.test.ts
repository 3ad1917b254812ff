import { afterEach, expect, it, vi } from "vitest";

import { OUTAGE_MS, watchChain } from "../../localnet/chainWatch.ts";
import type { Client } from "../../src/sdk/client.ts";
import { TimeoutError } from "../../src/sdk/errors.ts";

afterEach(() => void vi.useRealTimers());

it("says why no block arrives once an outage has lasted, and then only as often", async () => {
  vi.useFakeTimers();
  const error = new TimeoutError("the next block", 5);
  const client = {
    watch: () => {
      throw error;
    },
  } as unknown as Client;
  const [said, control] = [new Array<string>(), new AbortController()];
  const running = watchChain(client, vi.fn(), undefined, (text) => said.push(text)).run(control.signal);
  await vi.advanceTimersByTimeAsync(OUTAGE_MS - 1);
  expect(said).toEqual([]);
  await vi.advanceTimersByTimeAsync(OUTAGE_MS - 1);
  expect(said).toEqual([`block 1 cannot be verified: ${error.message}`]);
  control.abort();
  await running;
});
