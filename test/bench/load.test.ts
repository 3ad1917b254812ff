import { describe, expect, it } from "vitest";

import { configured } from "./cometNetwork.ts";
import { NUMBER_BYTES, parseLoad, runLoad, type Outcome } from "./load.ts";

describe("the load generator", () => {
  it("numbers its transactions, and waits for every outcome", async () => {
    const outcomes: readonly Outcome[] = ["final", "refused", "lost", "failed"];
    const given: Outcome[] = [];
    const numbers = new Set<number>();
    const submit = (number: number, data: Buffer, settle: (outcome: Outcome) => void): void => {
      numbers.add(data.readUIntBE(0, NUMBER_BYTES));
      const outcome = outcomes[number % outcomes.length]!;
      given.push(outcome);
      setTimeout(settle, 20, outcome);
    };
    const timing = { warmUpSeconds: 0, seconds: 0.05, signal: new AbortController().signal };
    const report = await runLoad({ groups: [], submit }, parseLoad("100k:100"), timing);
    const count = (wanted: Outcome): number => given.filter((outcome) => outcome === wanted).length;
    expect(numbers.size).toBe(given.length);
    expect(given.length + report.skipped).toBeGreaterThanOrEqual(45);
    expect(report).toMatchObject({
      accepted: count("final") + count("lost"),
      refused: count("refused"),
      lost: count("lost"),
      failed: count("failed"),
    });
  });

  it.each(["1m", "1m:7", "0:250", "1g:250", "1m:250:1"])("refuses the load %s", (text) => {
    expect(() => parseLoad(text)).toThrow(/expected/);
  });
});

describe("CometBFT's settings", () => {
  const toml = 'size = 1\n[rpc]\nladdr = "a"\n[p2p]\nladdr = "b"';

  it("are changed only in their own section", () => {
    expect(configured(toml, { ".size": 2, "p2p.laddr": "c" })).toBe('size = 2\n[rpc]\nladdr = "a"\n[p2p]\nladdr = "c"');
  });

  it("must all exist", () => {
    expect(() => configured(toml, { "rpc.size": 2 })).toThrow("has no setting rpc.size");
  });
});
