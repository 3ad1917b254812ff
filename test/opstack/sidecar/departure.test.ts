import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { describe, expect, it } from "vitest";

import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { Departure } from "../../../src/opstack/sidecar/departure.ts";

const NOW_MS = 1_800_000_000_000;
const folder = (): string => mkdtempSync(join(tmpdir(), "departure-"));
const open = (dataDir: string | null): Departure =>
  new Departure({ dataDir, clock: { ...systemClock, wallMs: () => NOW_MS }, logger: silentLogger });

describe("LEAVE-2: a sidecar's record of a departure", () => {
  it("survives a restart, until the chain was on Crema at a later time", () => {
    const dataDir = join(folder(), "new");
    expect(open(dataDir).begin()).toBeUndefined();
    open(dataDir).endIfBefore(NOW_MS);
    expect(open(dataDir).sinceMs).toBe(NOW_MS);
    open(dataDir).endIfBefore(NOW_MS + 1);
    expect(open(dataDir).sinceMs).toBeUndefined();
  });

  it("takes effect even if it cannot be written, and says why", () => {
    const file = join(folder(), "a file");
    writeFileSync(file, "");
    for (const departure of [open(null), open(file)]) {
      expect(departure.begin()).toMatch(/no dataDir|EEXIST/);
      expect([departure.sinceMs, departure.signal.aborted]).toEqual([NOW_MS, true]);
    }
  });

  it("is never ignored because it is damaged", () => {
    const dataDir = folder();
    writeFileSync(join(dataDir, "departure"), "soon");
    expect(() => open(dataDir)).toThrow("must hold the time");
  });
});
