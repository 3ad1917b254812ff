/**
 * Measures the time from a user's submission to verified finality. Each validator is a separate local process.
 *
 * The SDK verifies every confirmation, and a submission that gets neither a confirmation nor a refusal counts as lost. If
 * `skipped` or `lagMsMax` is large, the figures say more about this process than about the network.
 */
import { Option } from "commander";

import type { LocalNetwork } from "../../localnet/network.ts";
import { VALIDATORS_MAX, VALIDATORS_MIN } from "../../localnet/options.ts";
import { tuneHeapForPayloads } from "../../src/base/program/heap.ts";
import { whole } from "../../src/base/program/options.ts";
import { commandLine, list, positive } from "../support/commandLine.ts";
import { byteRate, LOST_MS, parseLoad, runLoad, transactionSize, type Load } from "./load.ts";
import { onNetwork, UNLIMITED } from "./onNetwork.ts";
import { leasesFor, openSubmitters } from "./submitters.ts";
import { yieldTo } from "./usage.ts";

/** V8 optimizes code that runs once per block only after hundreds of blocks, so a young network mostly measures the compiler. */
const AGEING: Load = { rate: 100_000, transaction: 250 };

interface Options extends Load {
  readonly validators: number;
  readonly seconds: number;
  readonly warmUp: number;
  readonly age: number;
  readonly lease?: boolean;
  readonly poisson?: boolean;
  readonly loads?: readonly Load[];
}

const values = commandLine("bench submit", "measures the time from a user's submission to verified finality")
  .option("--validators <n>", "number of validator processes", whole(VALIDATORS_MIN, VALIDATORS_MAX), 4)
  .option("--rate <bytes>", "bytes submitted per second, such as 1m or 24m", byteRate, 1_000_000)
  .option("--transaction <bytes>", "size of a transaction", transactionSize, 25_000)
  .addOption(
    new Option("--loads <list>", "several loads on one network, such as 1m:25000,12500:250; prints a line for each")
      .argParser(list(parseLoad))
      .conflicts(["rate", "transaction"]),
  )
  .option("--lease", "submit with leases, and lift none of the shipped limits")
  .option("--poisson", "submit at random times instead of evenly")
  .option("--seconds <n>", "how long to measure", positive, 20)
  .option("--warm-up <seconds>", "how long to submit before that", positive, 5)
  .option("--age <seconds>", "how long the network runs under a small load first", whole(0, 3_600), 60)
  .parse()
  .opts<Options>();
const { validators, seconds, warmUp, age, lease = false, loads = [values] } = values;

async function measure(network: LocalNetwork, { signal }: AbortController): Promise<undefined> {
  const submitters = await openSubmitters(network);
  // Users have machines of their own.
  yieldTo(network);
  // Under overload, collecting a stack for each refusal would cost more than the submissions do.
  Error.stackTraceLimit = 0;
  if (age > 0) {
    const { lost } = await runLoad(submitters, AGEING, { warmUpSeconds: 0, seconds: age, signal });
    if (lost > 0) throw new Error(`${String(lost)} transactions were lost before the measurement began`);
  }
  for (const load of loads) {
    const report = await runLoad(submitters, load, {
      warmUpSeconds: warmUp,
      seconds,
      signal,
      isPoisson: values.poisson,
    });
    const lost = report.lost + (await submitters.audit());
    console.log(JSON.stringify({ ...report, lost, lease }));
    if (lost > 0) process.exitCode = 1;
  }
  return undefined;
}

tuneHeapForPayloads();
await onNetwork(
  {
    validators,
    seconds: age + loads.length * (warmUp + seconds + LOST_MS / 1_000),
    clusterChanges: lease ? {} : UNLIMITED,
    ...(lease && leasesFor(validators)),
  },
  measure,
);
