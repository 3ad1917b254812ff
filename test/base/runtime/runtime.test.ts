import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

import { describe, expect, it } from "vitest";

import { assert, AssertionError, expectPresent } from "../../../src/base/runtime/assert.ts";
import { jsonLogger, TEXT_LENGTH_MAX } from "../../../src/base/runtime/logger.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { seededRandom } from "../../support/seededRandom.ts";

describe("random", () => {
  it("the same seed yields the same bytes, and a different seed yields different ones", () => {
    const [a, b, c] = [seededRandom(7n), seededRandom(7n), seededRandom(8n)];
    const first = a.bytes(100);
    expect(b.bytes(100)).toEqual(first);
    expect(c.bytes(100)).not.toEqual(first);
    expect(a.fraction()).toBe(b.fraction());
    for (let i = 0; i < 100; i++) {
      const value = a.fraction();
      expect(value >= 0 && value < 1).toBe(true);
    }
  });

  it("the system's generator fills any length", () => {
    for (const length of [0, 1, 65_536, 65_537, 200_000]) {
      const bytes = systemRandom.bytes(length);
      expect(bytes).toHaveLength(length);
      if (length > 1000) expect(new Set(bytes.subarray(-1000)).size).toBeGreaterThan(100);
    }
  });
});

describe("logger", () => {
  it("truncates long untrusted strings", () => {
    const directory = mkdtempSync(join(tmpdir(), "crema-log-"));
    const path = join(directory, "log");
    const file = openSync(path, "w");
    try {
      const endless = "x".repeat(10_000_000);
      const logger = jsonLogger("info", {}, file);
      logger.error("L1 could not be read", { error: new Error(`L1 answered ${endless}`), reason: endless });
      logger.info("next", { reason: "y".repeat(TEXT_LENGTH_MAX) });
      const [long = "", next = ""] = readFileSync(path, "utf8").split("\n");
      expect(long.length).toBeLessThan(4 * TEXT_LENGTH_MAX);
      expect(long).toContain("L1 answered x");
      expect(JSON.parse(next)).toMatchObject({ reason: "y".repeat(TEXT_LENGTH_MAX) });
    } finally {
      closeSync(file);
      rmSync(directory, { recursive: true });
    }
  });

  /** Logs `lines` lines of 200 bytes, prints the number of event loop turns to standard error, and exits. */
  const LOGGING = `
    const turn = () => new Promise((resolve) => setImmediate(resolve));
    const { jsonLogger } = await import(${JSON.stringify(fileURLToPath(new URL("../../../src/base/runtime/logger.ts", import.meta.url)))});
    const logger = jsonLogger("info");
    const [lines, pauseMs] = process.argv.slice(1).map(Number);
    let turns = 0;
    for (let i = 0; i < lines; i++) {
      logger.info("line", { i, text: "x".repeat(120) });
      if (i % 100 === 0) await turn().then(() => (turns += 1));
    }
    process.stderr.write(String(turns));
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    process.exit();
  `;
  function startLogging(lines: number, pauseMs: number) {
    const args = ["--input-type=module", "--eval", LOGGING, "--", String(lines), String(pauseMs)];
    return spawn(process.execPath, args, { stdio: ["ignore", "pipe", "pipe"] });
  }
  async function linesOf(stream: NodeJS.ReadableStream): Promise<readonly Readonly<Record<string, unknown>>[]> {
    let text = "";
    for await (const chunk of stream) text += String(chunk);
    return text
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line) as Readonly<Record<string, unknown>>);
  }

  it("a stalled reader does not block the process, and dropped lines are counted", async () => {
    const child = startLogging(20_000, 120_000);
    const [turns] = (await once(child.stderr, "data")) as [Buffer];
    expect(Number(turns)).toBe(200);
    let [lines, dropped] = [0, 0];
    for await (const line of createInterface(child.stdout)) {
      dropped = Number(/"count":(\d+).*log lines were dropped/.exec(line)?.[1] ?? 0);
      if (dropped > 0) break;
      lines += 1;
    }
    child.kill();
    expect(dropped).toBeGreaterThan(10_000);
    expect(lines + dropped).toBe(20_000);
  });

  it("no line is lost on exit if the output is being read", async () => {
    const lines = await linesOf(startLogging(20_000, 0).stdout);
    expect(lines.map(({ i }) => i)).toEqual(Array.from({ length: 20_000 }, (_, i) => i));
  });

  it("a process exits even if its output is never read", async () => {
    const child = startLogging(20_000, 0);
    const [code] = (await once(child, "exit")) as [number];
    expect(code).toBe(0);
  });
});

describe("assert", () => {
  it("throws only if the condition is false", () => {
    expect(() => assert(false, "two is three")).toThrow(AssertionError);
    expect(expectPresent(0, "zero")).toBe(0);
    expect(() => expectPresent(undefined, "it")).toThrow("it must be present");
  });
});
