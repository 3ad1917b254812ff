/**
 * The load generator that Crema and CometBFT share. It submits at a steady rate, whether or not earlier transactions are
 * final. Latency runs from the time when a transaction was due, which avoids coordinated omission.
 */
import { randomBytes } from "node:crypto";
import { setImmediate } from "node:timers/promises";

import { InvalidArgumentError } from "commander";

import { percentile } from "../../localnet/chainWatch.ts";
import { whole } from "../../src/base/program/options.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { startMeter, type Cores } from "./usage.ts";

export interface Load {
  /** Bytes per second. */
  readonly rate: number;
  /** The size of a transaction. */
  readonly transaction: number;
}

export interface Timing {
  readonly warmUpSeconds: number;
  readonly seconds: number;
  readonly signal: AbortSignal;
  /** Whether transactions come at random times, as those of independent users do, instead of evenly. */
  readonly isPoisson?: boolean | undefined;
}

/** A transaction is `lost` if it is not final in time, and has `failed` after any error but a refusal. */
export type Outcome = "final" | "refused" | "lost" | "failed";

/** A network under test, with its client. */
export interface Subject {
  /** The process groups of the validators. */
  readonly groups: readonly number[];
  /** Calls `settle` exactly once. The first bytes of `data` are `number`. The generator reuses `data` after the call. */
  submit(number: number, data: Buffer, settle: (outcome: Outcome) => void): void;
}

export interface LoadReport extends Load {
  readonly p50: number;
  readonly p99: number;
  readonly megabytesPerSecond: number;
  readonly transactionsPerSecond: number;
  readonly accepted: number;
  readonly refused: number;
  /** How long a refusal took. */
  readonly refusalP99: number;
  /** This and `failed` include the warm-up. */
  readonly lost: number;
  readonly failed: number;
  /** Transactions that were never offered, because this process could not keep up with the rate. */
  readonly skipped: number;
  readonly lagMsMax: number;
  /** For the validators with their gateways. */
  readonly cpuSecondsPerMegabyte: number | null;
  readonly clientCpuSecondsPerMegabyte: number | null;
  readonly cores: Cores;
}

export const NUMBER_BYTES = 6;
/** An accepted transaction counts as lost if it is not final within this time. */
export const LOST_MS = 60_000;
const TRANSACTION_BYTES_MIN = 8;
const TRANSACTION_BYTES_MAX = 128 * 1024 - 1;
const TICK_MS = 2;
/** After submitting for this long, the generator handles responses, even if it has fallen behind. */
const BURST_MS = 4;
/** A generator that is further behind skips ahead. Otherwise it would measure its own queue. */
const LAG_MS_MAX = 250;

/** Numbers never repeat, so that one network can serve several loads. */
let submitted = 0;

/** Offers a load, and waits until every transaction has an outcome. */
export async function runLoad(subject: Subject, load: Load, timing: Timing): Promise<LoadReport> {
  let dueMs = systemClock.monotonicMs();
  const fromMs = dueMs + timing.warmUpSeconds * 1_000;
  const tally = new Tally(fromMs, fromMs + timing.seconds * 1_000);
  const data = randomBytes(load.transaction);
  const intervalMs = (load.transaction * 1_000) / load.rate;
  const gapMs = (): number => intervalMs * (timing.isPoisson === true ? -Math.log(1 - systemRandom.fraction()) : 1);

  async function offerUntil(endMs: number): Promise<void> {
    while (dueMs < endMs) {
      timing.signal.throwIfAborted();
      const nowMs = systemClock.monotonicMs();
      const skipped = Math.max(0, Math.floor((nowMs - LAG_MS_MAX - dueMs) / intervalMs));
      tally.noteLag(dueMs, nowMs, skipped);
      dueMs += skipped * intervalMs;
      for (; dueMs <= nowMs && dueMs < endMs && systemClock.monotonicMs() < nowMs + BURST_MS; dueMs += gapMs()) {
        data.writeUIntBE(++submitted, 0, NUMBER_BYTES);
        subject.submit(submitted, data, tally.open(dueMs));
      }
      const aheadMs = Math.min(dueMs, endMs) - systemClock.monotonicMs();
      await (dueMs <= nowMs ? setImmediate() : sleep(systemClock, Math.max(TICK_MS, aheadMs)));
    }
  }

  await offerUntil(tally.fromMs);
  const readMeter = startMeter(subject.groups);
  await offerUntil(tally.untilMs);
  const cores = readMeter();
  while (tally.unsettled > 0) {
    timing.signal.throwIfAborted();
    await sleep(systemClock, TICK_MS);
  }
  return tally.report(load, cores);
}

/** Latencies are those of the transactions that were due while measuring. Throughput is what became final meanwhile. */
class Tally {
  readonly fromMs: number;
  readonly untilMs: number;
  unsettled = 0;
  readonly #counts = { final: 0, lost: 0, failed: 0, skipped: 0 };
  readonly #latenciesMs: number[] = [];
  readonly #refusalsMs: number[] = [];
  #lagMsMax = 0;

  constructor(fromMs: number, untilMs: number) {
    this.fromMs = fromMs;
    this.untilMs = untilMs;
  }

  noteLag(dueMs: number, nowMs: number, skipped: number): void {
    if (dueMs < this.fromMs) return;
    this.#counts.skipped += skipped;
    this.#lagMsMax = Math.max(this.#lagMsMax, nowMs - dueMs);
  }

  open(dueMs: number): (outcome: Outcome) => void {
    this.unsettled += 1;
    return (outcome) => {
      this.unsettled -= 1;
      const nowMs = systemClock.monotonicMs();
      if (outcome === "lost" || outcome === "failed") this.#counts[outcome] += 1;
      else if (dueMs >= this.fromMs) (outcome === "final" ? this.#latenciesMs : this.#refusalsMs).push(nowMs - dueMs);
      if (outcome === "final" && nowMs >= this.fromMs && nowMs < this.untilMs) this.#counts.final += 1;
    };
  }

  report({ rate, transaction }: Load, cores: Cores): LoadReport {
    const { final, lost, failed, skipped } = this.#counts;
    const perSecond = (final * 1_000) / (this.untilMs - this.fromMs);
    const megabytes = (perSecond * transaction) / 1e6;
    const perMegabyte = (used: number): number | null => (final === 0 ? null : rounded(used / megabytes));
    return {
      rate,
      transaction,
      p50: Math.round(percentile(this.#latenciesMs, 0.5)),
      p99: Math.round(percentile(this.#latenciesMs, 0.99)),
      megabytesPerSecond: rounded(megabytes),
      transactionsPerSecond: Math.round(perSecond),
      accepted: this.#latenciesMs.length + lost,
      refused: this.#refusalsMs.length,
      refusalP99: Math.round(percentile(this.#refusalsMs, 0.99)),
      lost,
      failed,
      skipped,
      lagMsMax: Math.round(this.#lagMsMax),
      cpuSecondsPerMegabyte: perMegabyte(cores.validators + cores.gateways),
      clientCpuSecondsPerMegabyte: perMegabyte(cores.client),
      cores,
    };
  }
}

export function rounded(value: number): number {
  return Math.round(value * 1_000) / 1_000;
}

export function byteRate(text: string): number {
  const [, digits, unit = ""] = /^(\d{1,9})([km]?)$/.exec(text) ?? [];
  const rate = Number(digits) * (unit === "m" ? 1e6 : unit === "k" ? 1e3 : 1);
  if (rate > 0) return rate;
  throw new InvalidArgumentError("expected bytes per second, such as 500k or 1m");
}

export const transactionSize = whole(TRANSACTION_BYTES_MIN, TRANSACTION_BYTES_MAX);

/** Parses `rate:transaction`, such as `1m:25000`. */
export function parseLoad(text: string): Load {
  const [rate = "", transaction, ...rest] = text.split(":");
  if (transaction === undefined || rest.length > 0) {
    throw new InvalidArgumentError("expected a rate and a transaction size, such as 1m:25000");
  }
  return { rate: byteRate(rate), transaction: transactionSize(transaction) };
}
