import { Command } from "commander";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";

import { describeWithStack } from "../../../src/base/program/failure.ts";
import { lazy } from "../../../src/base/program/lazy.ts";
import { whole } from "../../../src/base/program/options.ts";
import { runProgram, type FailureStyle } from "../../../src/base/program/runProgram.ts";
import { ConfigError } from "../../../src/base/runtime/configError.ts";
import { EXIT_CONFIG, EXIT_FAILURE } from "../../../src/base/runtime/exitCode.ts";

let output = { stdout: "", stderr: "" };
/** The exit code at each call of `process.exit`, which returns here. */
let exits: unknown[] = [];

beforeEach(() => {
  [output, exits] = [{ stdout: "", stderr: "" }, []];
  for (const stream of ["stdout", "stderr"] as const) {
    vi.spyOn(process[stream], "write").mockImplementation((text) => {
      output[stream] += String(text);
      return true;
    });
  }
  vi.spyOn(process, "exit").mockImplementation(() => exits.push(process.exitCode) as never);
});

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

function run(action: () => Promise<void>, args: readonly string[], style?: Partial<FailureStyle>): Promise<void> {
  const program = new Command("example");
  program.command("go").option("--json").option("--count <n>", "", whole(1, 9)).action(action);
  return runProgram(program, style, ["node", "main.ts", ...args]);
}

describe("runProgram", () => {
  it("loads a command's code only when it runs, and sets no exit code if it succeeds", async () => {
    const work = vi.fn<() => void>();
    const load = vi.fn(() => Promise.resolve(work));
    const action = lazy(load);
    expect(load).not.toHaveBeenCalled();
    await run(action, ["go"]);
    expect([work.mock.calls.length, process.exitCode, exits]).toEqual([1, undefined, []]);
  });

  it("reports a failure in one sentence, and lets the process end by itself", async () => {
    await run(() => Promise.reject(new Error("no answer")), ["go"]);
    expect([output, process.exitCode, exits]).toEqual([{ stdout: "", stderr: "crema: no answer\n" }, EXIT_FAILURE, []]);
  });

  it("takes the exit code from the error, and keeps it out of --json", async () => {
    const error = new ConfigError(["port is missing"]);
    await run(() => Promise.reject(error), ["go", "--json"]);
    expect(process.exitCode).toBe(EXIT_CONFIG);
    const { message, problems } = error;
    expect(JSON.parse(output.stdout)).toEqual({ error: { type: "ConfigError", message, problems } });
  });

  it("follows a program's own style", async () => {
    const bug = new TypeError("a bug");
    await run(() => Promise.reject(bug), ["go"], { describe: describeWithStack, exitsAtOnce: true });
    expect([output.stderr, exits]).toEqual([`${String(bug.stack)}\n`, [EXIT_FAILURE]]);
  });

  it.each([
    [{}, EXIT_CONFIG],
    [{ usageExitCode: EXIT_FAILURE }, EXIT_FAILURE],
  ])("with %j, a mistake in a subcommand's options exits with %d", async (style, code) => {
    await run(() => Promise.resolve(), ["go", "--count", "10", "--json"], style);
    expect(exits[0]).toBe(code);
    expect(output.stderr).toContain("expected a whole number from 1 to 9");
    // A real process would have ended after the first line.
    expect(JSON.parse(output.stdout.split("\n")[0]!)).toMatchObject({ error: { type: "UsageError" } });
  });
});
