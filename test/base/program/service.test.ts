import { afterEach, describe, expect, it, vi } from "vitest";

import { runService } from "../../../src/base/program/service.ts";
import { onSignals, STOP_SIGNALS } from "../../../src/base/program/signals.ts";
import { EXIT_FAILURE } from "../../../src/base/runtime/exitCode.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { aborted } from "../../../src/base/runtime/timeLimit.ts";

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

/** Collects the signal handlers and the exit codes, so that neither reaches the test's own process. */
function fakeProcess(): { readonly handlers: Map<unknown, () => void>; readonly exits: unknown[] } {
  const handlers = new Map<unknown, () => void>();
  const exits: unknown[] = [];
  vi.spyOn(process, "on").mockImplementation((name, handler) => {
    handlers.set(name, handler);
    return process;
  });
  vi.spyOn(process, "exit").mockImplementation(() => exits.push(process.exitCode) as never);
  return { handlers, exits };
}

describe("a service", () => {
  it.each(STOP_SIGNALS)("shuts down after %s, and only then exits", async (name) => {
    const { handlers, exits } = fakeProcess();
    const running = runService(silentLogger, (_logger, signal) => aborted(signal));
    handlers.get(name)!();
    expect(exits).toEqual([]);
    await running;
    expect(exits).toEqual([undefined]);
  });

  it("exits at once after a second signal", () => {
    const { handlers, exits } = fakeProcess();
    void runService(silentLogger, () => new Promise(() => undefined));
    handlers.get("SIGTERM")!();
    handlers.get("SIGINT")!();
    expect(exits).toEqual([EXIT_FAILURE]);
  });
});

describe("onSignals", () => {
  it("leaves no listener behind", () => {
    const before = process.listenerCount("SIGHUP");
    const release = onSignals(["SIGHUP"], () => undefined);
    expect(process.listenerCount("SIGHUP")).toBe(before + 1);
    release();
    expect(process.listenerCount("SIGHUP")).toBe(before);
  });
});
