import { spawn } from "node:child_process";
import { join } from "node:path";

import { isCurrent } from "../deploy/compiled.ts";
import { outdatedPages } from "../page/built.ts";
import { IS_PACKAGE, ROOT } from "../src/base/program/installation.ts";
import { StartError } from "./options.ts";
import type { Progress } from "./progress.ts";

export { ROOT };

const OUTPUT_LINES = 30;

/** Runs one of the project's scripts to completion. On failure, throws with the last lines of its output. */
export async function runTool(
  what: string,
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<string> {
  const child = spawn(process.execPath, [...args], {
    cwd: ROOT,
    env: { ...process.env, ...env },
    stdio: ["ignore", "pipe", "pipe"],
    signal,
  });
  const output: string[] = [];
  let stdout = "";
  child.stdout.on("data", (chunk: Buffer) => {
    stdout += chunk.toString();
    output.push(chunk.toString());
  });
  child.stderr.on("data", (chunk: Buffer) => output.push(chunk.toString()));
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  });
  if (code !== 0) {
    const tail = output.join("").trimEnd().split("\n").slice(-OUTPUT_LINES).join("\n");
    throw new StartError(`${what} failed (exit code ${String(code)}):\n${tail}`);
  }
  return stdout;
}

/** Builds the web page if its sources have changed. The package comes with the page built. */
export async function buildPage(signal: AbortSignal): Promise<void> {
  if (IS_PACKAGE || outdatedPages().length === 0) return;
  await runTool("building the page", [join(ROOT, "page", "build.ts")], {}, signal);
}

/** Compiles the contracts if their sources have changed. */
export async function buildContracts(signal: AbortSignal, progress?: Progress): Promise<void> {
  if (IS_PACKAGE || isCurrent()) return;
  progress?.step("compiling the contracts, which have changed");
  await runTool("compiling the contracts", [join(ROOT, "deploy", "build.ts")], {}, signal);
}
