import { rmSync } from "node:fs";

import { createLayout } from "../../../localnet/layout.ts";
import { findBinaries } from "../../../localnet/opStack/binaries.ts";
import { readSoftware, type Software } from "../../../localnet/opStack/software.ts";
import { createProcesses } from "../../../localnet/processes.ts";
import { whole } from "../../../src/base/program/options.ts";
import { commandLine, list } from "../../support/commandLine.ts";
import { SCENARIOS } from "./registry.ts";
import { runScenarios } from "./run.ts";

interface Options {
  readonly only?: readonly string[];
  readonly list?: boolean;
  readonly kills?: number;
  readonly bail?: boolean;
  readonly dataDir?: string;
  readonly json?: boolean;
}

/** As in `sysexits.h`: a required service is unavailable. */
const EXIT_UNAVAILABLE = 69;

const { only, kills, bail, dataDir, json, ...rest } = commandLine(
  "test:opstack",
  "injects faults into an OP Stack chain of real op-nodes; exits with 1 if it stalls, or loses a confirmed block or transaction",
)
  .option("--only <names>", "these scenarios only, separated by commas", list(String))
  .option("--list", "list the scenarios and exit")
  .option("--kills <n>", "kill the active sequencer n times instead of running the scenarios", whole(1, 10_000))
  .option("--bail", "stop at the first failure")
  .option("--data-dir <directory>", "keep everything here instead of in a temporary directory")
  .parse()
  .opts<Options>();

const chosen = SCENARIOS.filter(({ name, givesUp }) => only?.includes(name) ?? givesUp !== true);
if (rest.list === true) {
  for (const { name, what } of SCENARIOS) console.log(`${name.padEnd(22)} ${what}`);
  process.exit();
}
const unknown = only?.filter((name) => !SCENARIOS.some((one) => one.name === name)) ?? [];
if (unknown.length > 0) {
  console.error(`There is no scenario ${unknown.join(", ")}. See --list.`);
  process.exit(2);
}

async function binariesOrEnd(): Promise<Software> {
  try {
    return await readSoftware(findBinaries(process.env));
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    return process.exit(EXIT_UNAVAILABLE);
  }
}

const binaries = await binariesOrEnd();
const processes = createProcesses();
const layout = createLayout(dataDir);
let isFine = false;
try {
  const report = await runScenarios({
    processes,
    layout,
    binaries,
    scenarios: chosen,
    isSteady: only === undefined && kills === undefined,
    kills,
    bails: bail === true,
  });
  isFine = report.failures.length === 0;
  for (const failure of report.failures) console.error(`FAILED: ${failure}`);
  console.log(JSON.stringify(report, null, json === true ? 0 : 2));
} catch (error) {
  console.error(error);
} finally {
  await processes.stopAll();
}
if (isFine && dataDir === undefined) rmSync(layout.dataDir, { recursive: true, force: true });
if (!isFine) console.error(`Logs are in ${layout.logs}.`);
process.exit(isFine ? 0 : 1);
