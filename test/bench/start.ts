/** Measures the time from `npm start` until a client has verified the first final block. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";

import * as z from "zod";

import { percentile } from "../../localnet/chainWatch.ts";
import { ROOT } from "../../src/base/program/installation.ts";
import { whole } from "../../src/base/program/options.ts";
import { commandLine, list } from "../support/commandLine.ts";

interface Options {
  readonly runs: number;
  readonly checkouts: readonly string[];
}

const { runs, checkouts } = commandLine("bench start", "measures how long `npm start` takes to its first block")
  .option("--runs <n>", "how often to start each checkout, after a first start that fills its caches", whole(1, 99), 3)
  .option("--checkouts <paths>", "installed checkouts to start in turn; they are written to", list(resolve), [ROOT])
  .parse()
  .opts<Options>();

const manifest = z.object({ scripts: z.object({ start: z.string() }) });
const report = z.object({ firstBlockMs: z.number() });

async function firstBlockMs(checkout: string): Promise<number> {
  // The program has moved between versions.
  const { start } = manifest.parse(JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"))).scripts;
  const program = /node (\S+)/.exec(start)?.[1];
  if (program === undefined) throw new Error(`the start script of ${checkout} does not run Node`);
  const args = [program, "--blocks", "1", "--no-join", "--json"];
  const child = spawn(process.execPath, args, { cwd: checkout, stdio: ["ignore", "pipe", "pipe"] });
  const [output, progress] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  if (child.exitCode !== 0) throw new Error(`${checkout} did not start:\n${progress}`);
  return report.parse(JSON.parse(output.trim().split("\n").at(-1) ?? "")).firstBlockMs;
}

const results = checkouts.map((checkout) => ({ checkout, timesMs: new Array<number>() }));
for (let run = 0; run <= runs; run++) {
  for (const { checkout, timesMs } of results) timesMs.push(await firstBlockMs(checkout));
}
for (const { checkout, timesMs } of results) {
  const [firstStartMs, ...runsMs] = timesMs;
  console.log(JSON.stringify({ checkout, firstBlockMs: percentile(runsMs, 0.5), runsMs, firstStartMs }));
}
