import { expect, it, onTestFinished, vi } from "vitest";

import { runLocalNetwork } from "../../localnet/run.ts";

const TIMEOUT_SECONDS = 280;

it(
  "a transaction that is submitted to four validators becomes final, and is proven on L1",
  { timeout: (TIMEOUT_SECONDS + 20) * 1_000 },
  async () => {
    // The progress is only of interest if the run fails.
    const progress = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    onTestFinished(() => progress.mockRestore());
    const { exitCode, failure, report } = await runLocalNetwork({
      blocks: 5,
      json: true,
      chaos: false,
      validators: 4,
      hasJoining: false,
      dataDir: undefined,
      timeoutSeconds: TIMEOUT_SECONDS,
    });
    expect({ exitCode, failure }, progress.mock.calls.map(([text]) => String(text)).join("")).toEqual({
      exitCode: 0,
      failure: undefined,
    });
    expect(report?.l1Height).toBeGreaterThanOrEqual(5);
    expect(report?.transactionsSubmitted).toBeGreaterThan(0);
    expect(report?.transactionsConfirmedOnL1).toBe(report?.transactionsSubmitted);
  },
);
