/** Puts tuned CometBFT under the same loads as `submit`, and prints a line for each. */
import { resolve } from "node:path";

import { InvalidArgumentError } from "commander";

import { tuneHeapForPayloads } from "../../src/base/program/heap.ts";
import { commandLine, list, positive } from "../support/commandLine.ts";
import { startComet, VALIDATORS, type CometNetwork, type Settings } from "./cometNetwork.ts";
import { LOST_MS, parseLoad, runLoad, type Load, type LoadReport, type Timing } from "./load.ts";
import { withProcesses } from "./onNetwork.ts";

const STEP = 1.3;
const STEPS_MAX = 12;
/** A network that carries less than this share of a load is past its best. */
const CARRIED_MIN = 0.9;

interface Options {
  readonly binary: string;
  readonly loads: readonly Load[];
  readonly search?: boolean;
  readonly poisson?: boolean;
  readonly set?: Settings;
  readonly seconds: number;
  readonly warmUp: number;
}

const options = commandLine("bench cometbft", "measures four tuned CometBFT validators")
  .requiredOption("--binary <path>", "the cometbft program")
  .requiredOption("--loads <list>", "rates and transaction sizes, such as 1m:25000,12500:250", list(parseLoad))
  .option("--search", "raise each load until the throughput stops growing, and print the best run")
  .option("--set <section.name=json>", "change a setting in config.toml; may be repeated", setting)
  .option("--poisson", "submit at random times instead of evenly")
  .option("--seconds <n>", "how long to measure", positive, 12)
  .option("--warm-up <seconds>", "how long to submit before that", positive, 3)
  .parse()
  .opts<Options>();

function setting(text: string, earlier: Settings = {}): Settings {
  const [, name, value] = /^([\w.-]+)=(true|false|\d+|"[^"]*")$/.exec(text) ?? [];
  if (name === undefined || value === undefined) throw new InvalidArgumentError("expected, say, mempool.size=5000");
  const parsed = value.startsWith('"') ? value.slice(1, -1) : /\d/.test(value) ? Number(value) : value === "true";
  return { ...earlier, [name]: parsed };
}

/** Raises the load in steps until the network falls behind, and then tries half a step back. */
async function search(network: CometNetwork, { rate, transaction }: Load, timing: Timing): Promise<LoadReport> {
  const attempt = async (steps: number): Promise<LoadReport> => {
    const report = await runLoad(network, { rate: Math.round(rate * STEP ** steps), transaction }, timing);
    console.error(JSON.stringify(report));
    return report;
  };
  let last = await attempt(0);
  const reports = [last];
  while (reports.length < STEPS_MAX && last.megabytesPerSecond * 1e6 >= CARRIED_MIN * last.rate) {
    last = await attempt(reports.length);
    reports.push(last);
  }
  reports.push(await attempt(reports.length - 1.5));
  return reports.reduce((best, each) => (each.megabytesPerSecond > best.megabytesPerSecond ? each : best));
}

const { loads, seconds, warmUp } = options;
const runs = loads.length * (options.search === true ? STEPS_MAX + 1 : 1);
tuneHeapForPayloads();
await withProcesses(VALIDATORS, runs * (warmUp + seconds + LOST_MS / 1_000), async (common) => {
  const network = await startComet(resolve(options.binary), options.set ?? {}, common);
  common.progress.step();
  const timing = { warmUpSeconds: warmUp, seconds, signal: common.signal, isPoisson: options.poisson };
  for (const load of loads) {
    const report = await (options.search === true ? search : runLoad)(network, load, timing);
    console.log(JSON.stringify({ ...report, version: network.version }));
  }
  return undefined;
});
