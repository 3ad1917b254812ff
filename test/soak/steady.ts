/** Keeps a share of the shipped capacity in use, through leases, and watches the memory of every process. Nothing is killed. */
import { readFileSync, writeFileSync } from "node:fs";

import * as z from "zod";

import { bringUp, type LocalNetwork } from "../../localnet/network.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { every } from "../../src/base/runtime/every.ts";
import { LOST_MS, runLoad, type LoadReport } from "../bench/load.ts";
import { withProcesses } from "../bench/onNetwork.ts";
import { capacityOf, leasesFor, openSubmitters } from "../bench/submitters.ts";
import { membersOf } from "../bench/usage.ts";
import { GROWTH_PERCENT_MAX, growthOf, type Growth } from "./growth.ts";
import { anonymousBytes } from "./memory.ts";

export interface SteadyOptions {
  readonly validators: number;
  readonly seconds: number;
  readonly share: number;
  readonly transaction: number;
}

const EPOCH_BLOCKS = 1_000;
const WARM_UP_SECONDS = 5;
const SAMPLE_MS = 1_000;
/** The default would keep tens of gigabytes. This also makes pruning part of the test. */
const RETENTION_HEIGHTS = 2_000;
/** A network that refuses more than this was not tested at the load that was asked for. */
const CARRIED_MIN = 0.9;

/** Prints the report, and exits with 1 if the run has failed. */
export function runSteady({ validators, seconds, share, transaction }: SteadyOptions): Promise<never> {
  return withProcesses(validators, seconds + LOST_MS / 1_000, async (common) => {
    const network = await bringUp({
      ...common,
      ...leasesFor(validators),
      epochLength: EPOCH_BLOCKS,
      isRelayed: false,
      savesL1: false,
      onPrepared: shortenRetention,
    });
    common.progress.step();
    const submitters = await openSubmitters(network);
    const watched = processesOf(network).map((each) => ({ ...each, samples: new Array<number>() }));
    const stopSampling = every(systemClock, SAMPLE_MS, () => {
      for (const { pid, samples } of watched) samples.push(anonymousBytes(pid));
    });
    const load = { rate: Math.round(share * capacityOf(common.layout)), transaction };
    const timing = { warmUpSeconds: WARM_UP_SECONDS, seconds, signal: common.signal };
    const measured = await runLoad(submitters, load, timing);
    stopSampling();
    const report = { ...measured, lost: measured.lost + (await submitters.audit()) };
    const growth = watched.map(({ name, samples }) => growthOf(name, samples));
    const gone = watched.filter(({ pid }) => anonymousBytes(pid) === 0).map(({ name }) => `${name} has exited`);
    const failures = [...gone, ...failuresOf(report, growth)];
    for (const failure of failures) console.error(`FAILED: ${failure}`);
    if (failures.length > 0) process.exitCode = 1;
    return { seconds, ...report, growth, failures };
  });
}

function shortenRetention({ validators }: Pick<LocalNetwork, "validators">): Promise<void> {
  for (const { configFile } of validators) {
    const config = z.looseObject({}).parse(JSON.parse(readFileSync(configFile, "utf8")));
    writeFileSync(configFile, JSON.stringify({ ...config, payloadRetentionHeights: RETENTION_HEIGHTS }));
  }
  return Promise.resolve();
}

function processesOf({ validators }: LocalNetwork): readonly { readonly name: string; readonly pid: number }[] {
  const found = validators.flatMap(({ name, process }) =>
    membersOf(process?.pid ?? -1).map((pid) => ({ name: pid === process?.pid ? name : `gateway of ${name}`, pid })),
  );
  if (found.length === 0) throw new Error("this test reads the processes' memory from /proc, so it needs Linux");
  return found;
}

function failuresOf({ lost, failed, rate, megabytesPerSecond }: LoadReport, growth: readonly Growth[]): string[] {
  const grown = growth.filter(({ percent }) => percent > GROWTH_PERCENT_MAX);
  return [
    ...(lost > 0 ? [`${String(lost)} transactions lost`] : []),
    ...(failed > 0 ? [`${String(failed)} submissions failed`] : []),
    ...(megabytesPerSecond * 1e6 < CARRIED_MIN * rate ? [`only ${String(megabytesPerSecond)} MB/s became final`] : []),
    ...grown.map(({ name, percent }) => `${name} grew by ${String(percent)} % in the second half`),
  ];
}
