import { Option } from "commander";

import { VALIDATORS_MAX, VALIDATORS_MIN } from "../../localnet/options.ts";
import { whole } from "../../src/base/program/options.ts";
import { transactionSize } from "../bench/load.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { failuresOf, runSoak } from "./soak.ts";
import { runSteady } from "./steady.ts";

interface Options {
  readonly minutes: number;
  readonly validators: number;
  readonly killEvery: number;
  readonly rate: number;
  readonly dataDir?: string;
  readonly capacity?: number;
  readonly transaction: number;
  readonly json?: boolean;
}

const { minutes, validators, killEvery, rate, dataDir, capacity, transaction, json } = commandLine(
  "soak",
  "kills validators under load; exits with 1 on lost or duplicated transactions, conflicts, memory growth or stalls",
)
  .option("--minutes <n>", "how long to run", positive, 10)
  .option("--validators <n>", "number of validator processes", whole(VALIDATORS_MIN, VALIDATORS_MAX), 5)
  .option("--kill-every <seconds>", "average time between kills", positive, 5)
  .option("--rate <n>", "transactions per second", positive, 40)
  .option("--data-dir <directory>", "keep everything here instead of in a temporary directory")
  .addOption(
    new Option("--capacity <share>", "kill nothing, use this share of the capacity, and watch every process's memory")
      .argParser(positive)
      .conflicts(["killEvery", "rate", "dataDir"]),
  )
  .option("--transaction <bytes>", "size of a transaction, with --capacity", transactionSize, 2_000)
  .parse()
  .opts<Options>();

if (capacity !== undefined) await runSteady({ validators, seconds: minutes * 60, share: capacity, transaction });

const report = await runSoak({
  validators,
  seconds: minutes * 60,
  killEverySeconds: killEvery,
  transactionsPerSecond: rate,
  json: json === true,
  ...(dataDir === undefined ? {} : { dataDir }),
});
const failures = failuresOf(report);
for (const failure of failures) process.stderr.write(`FAILED: ${failure}\n`);
console.log(JSON.stringify(report, null, json === true ? 0 : 2));
process.exit(failures.length === 0 ? 0 : 1);
