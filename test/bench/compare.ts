/** Runs Crema and CometBFT back to back, in pairs, and prints the medians with their ratios. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

import * as z from "zod";

import { percentile } from "../../localnet/chainWatch.ts";
import { whole } from "../../src/base/program/options.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { commandLine, list, positive } from "../support/commandLine.ts";
import { parseLoad, rounded, type Load } from "./load.ts";

const LIGHT: Load = { rate: 12_500, transaction: 250 };
const MEGABYTE: Load = { rate: 1_000_000, transaction: 25_000 };
const BYTES: Load = { rate: 24_000_000, transaction: 25_000 };
const TRANSACTIONS: Load = { rate: 2_500_000, transaction: 250 };
/** `TRANSACTIONS` may be less than Crema can carry, so this load shows its limit. */
const MORE_TRANSACTIONS: Load = { rate: 5_000_000, transaction: 250 };
/** The search for CometBFT's best loads starts here. */
const SEARCH_FROM: readonly Load[] = [
  { rate: 2_500_000, transaction: 25_000 },
  { rate: 375_000, transaction: 250 },
];
const SEARCH_SECONDS = 6;

interface Options {
  readonly binary: string;
  readonly pairs: number;
  readonly seconds: number;
  readonly best?: readonly Load[];
}

const command = commandLine("bench compare", "runs Crema and CometBFT back to back")
  .requiredOption("--binary <path>", "the cometbft program")
  .option("--pairs <n>", "how often to run each", whole(1, 99), 3)
  .option("--seconds <n>", "how long to measure each load", positive, 12)
  .option("--best <loads>", "CometBFT's best two loads, from an earlier report; skips the search", list(parseLoad))
  .parse();
const { binary, pairs, seconds, best: known } = command.opts<Options>();
if (known !== undefined && known.map(({ transaction }) => transaction).join() !== "25000,250") {
  command.error("error: --best needs a load of large transactions and one of small ones, such as 3m:25000,500k:250");
}

const line = z.object({
  rate: z.number(),
  transaction: z.number(),
  p50: z.number(),
  p99: z.number(),
  megabytesPerSecond: z.number(),
  transactionsPerSecond: z.number(),
  lost: z.number(),
  failed: z.number(),
  version: z.string().optional(),
});
type Line = z.infer<typeof line>;
type Figure = "p50" | "p99" | "megabytesPerSecond" | "transactionsPerSecond";

const listed = (loads: readonly Load[]): string =>
  loads.map(({ rate, transaction }) => `${String(rate)}:${String(transaction)}`).join();

/** Runs a benchmark on a new network, and returns its line for each load. */
async function run(name: string, loads: readonly Load[], flags: readonly string[]): Promise<readonly Line[]> {
  const program = fileURLToPath(new URL(`./${name}.ts`, import.meta.url));
  const args = [program, "--loads", listed(loads), "--seconds", String(seconds), ...flags];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  const [output] = await Promise.all([text(child.stdout), once(child, "close")]);
  process.stderr.write(output);
  const lines = output.split("\n").filter((each) => each !== "");
  if (lines.length !== loads.length) throw new Error(`bench ${name} failed; its output is above`);
  return lines.map((each) => line.parse(JSON.parse(each)));
}

const searchFlags = ["--binary", binary, "--search", "--seconds", String(SEARCH_SECONDS), "--warm-up", "2"];
const best = known ?? (await run("cometbft", SEARCH_FROM, searchFlags));
const crema: (readonly Line[])[] = [];
const comet: (readonly Line[])[] = [];
for (let pair = 0; pair < pairs; pair++) {
  const free = await run("submit", [BYTES, TRANSACTIONS, MEGABYTE, LIGHT, MORE_TRANSACTIONS], []);
  crema.push([...free, ...(await run("submit", [TRANSACTIONS, MORE_TRANSACTIONS], ["--lease"]))]);
  // The heavy loads come last, so that a backlog cannot spoil the light ones.
  comet.push(await run("cometbft", [LIGHT, MEGABYTE, ...best], ["--binary", binary]));
}

function summary(runs: readonly (readonly Line[])[], index: number) {
  const lines = runs.map((each) => expectPresent(each[index], "a line for each load"));
  const median = (figure: Figure): number =>
    percentile(
      lines.map((each) => each[figure]),
      0.5,
    );
  return {
    load: listed(lines.slice(0, 1)),
    p50: median("p50"),
    p99: median("p99"),
    megabytesPerSecond: median("megabytesPerSecond"),
    transactionsPerSecond: median("transactionsPerSecond"),
    lost: lines.reduce((sum, { lost }) => sum + lost, 0),
    failed: lines.reduce((sum, { failed }) => sum + failed, 0),
  };
}

/** `ratio` is Crema's figure divided by CometBFT's. */
function row(figure: Figure, cremaIndex: number, cometIndex: number): object {
  const [ours, theirs] = [summary(crema, cremaIndex), summary(comet, cometIndex)];
  return { figure, ratio: rounded(ours[figure] / theirs[figure]), crema: ours, cometbft: theirs };
}

console.log(
  JSON.stringify({
    cometbft: comet[0]?.[0]?.version,
    pairs,
    best: listed(best),
    light: row("p50", 3, 0),
    megabyte: row("p50", 2, 1),
    bytes: row("megabytesPerSecond", 0, 2),
    transactions: row("transactionsPerSecond", 1, 3),
    leasedTransactions: row("transactionsPerSecond", 5, 3),
    moreTransactions: row("transactionsPerSecond", 4, 3),
    moreLeasedTransactions: row("transactionsPerSecond", 6, 3),
  }),
);
