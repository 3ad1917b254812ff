/**
 * Measures the time from a user's submission to verified finality. Each validator is a separate local process.
 *
 * Transactions are submitted at a steady rate, whether or not earlier ones are final. Each validator has its own SDK
 * client with the default settings, except that it does not retry a refusal. Latency runs from the time when a
 * transaction was due, which avoids coordinated omission. `lagMsMax` is how far this process fell behind its schedule.
 * If it is large, the latencies say more about this process than about the network.
 */
import { setImmediate } from "node:timers/promises";

import { InvalidArgumentError } from "commander";

import { percentile } from "../../localnet/chainWatch.ts";
import type { LocalNetwork } from "../../localnet/network.ts";
import { VALIDATORS_MAX, VALIDATORS_MIN } from "../../localnet/options.ts";
import { toHex } from "../../src/base/codec/hex.ts";
import type { Bls } from "../../src/base/crypto/bls.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { whole } from "../../src/base/program/options.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import type { Client } from "../../src/sdk/client.ts";
import { BusyError, SdkError, TimeoutError } from "../../src/sdk/errors.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { onNetwork, UNLIMITED } from "./onNetwork.ts";
import { cpuSecondsOf, yieldTo } from "./usage.ts";

const WARM_UP_MS = 5_000;
const TICK_MS = 2;
/** How many submissions to send in one burst when this process has fallen behind. */
const LATE_SUBMISSIONS = 4;
const NAMESPACE = 901_001n;
/** An accepted transaction counts as lost if it is not final within this time. */
const LOST_MS = 60_000;
const COUNTER_BYTES = 8;
const TRANSACTION_BYTES_MAX = 128 * 1024 - 1;

interface Options {
  readonly validators: number;
  readonly rate: number;
  readonly transaction: number;
  readonly seconds: number;
}

const values = commandLine("bench submit", "measures the time from a user's submission to verified finality")
  .option("--validators <n>", "number of validator processes", whole(VALIDATORS_MIN, VALIDATORS_MAX), 4)
  .option("--rate <bytes>", "bytes submitted per second, such as 1m or 24m", byteRate, 1_000_000)
  .option("--transaction <bytes>", "size of a transaction", whole(COUNTER_BYTES, TRANSACTION_BYTES_MAX), 25_000)
  .option("--seconds <n>", "how long to measure", positive, 20)
  .parse()
  .opts<Options>();

function byteRate(text: string): number {
  const [, digits, unit = ""] = /^(\d{1,9})([km]?)$/.exec(text) ?? [];
  const rate = Number(digits) * (unit === "m" ? 1e6 : unit === "k" ? 1e3 : 1);
  if (rate > 0) return rate;
  throw new InvalidArgumentError("expected bytes per second, such as 500k or 1m");
}

/** Counts what was submitted while measuring, and what became final meanwhile. */
interface Tally {
  isMeasuring: boolean;
  bytesFinal: number;
  refused: number;
  lost: number;
  readonly latenciesMs: number[];
}

/** Real users have machines of their own. Here, the validators would wait while each client checks the same signature. */
function sharedBls(bls: Bls): Pick<Bls, "verifyAggregate"> {
  const verdicts = new Map<string, boolean>();
  return {
    verifyAggregate: (keys, digest, signature) => {
      const key = toHex(signature) + toHex(digest);
      const verdict = verdicts.get(key) ?? bls.verifyAggregate(keys, digest, signature);
      verdicts.set(key, verdict);
      return verdict;
    },
  };
}

async function submit(client: Client, namespace: NamespaceId, data: Uint8Array, dueMs: number, tally: Tally) {
  const counts = tally.isMeasuring;
  try {
    await client.submit(namespace, data, { timeoutMs: LOST_MS });
    if (counts) tally.latenciesMs.push(systemClock.monotonicMs() - dueMs);
    if (tally.isMeasuring) tally.bytesFinal += data.length;
  } catch (error) {
    if (!(error instanceof SdkError)) throw error;
    if (!(error instanceof BusyError)) console.error(error.message);
    if (!counts) return;
    if (error instanceof TimeoutError) tally.lost += 1;
    else tally.refused += 1;
  }
}

async function measure(network: LocalNetwork, control: AbortController): Promise<object> {
  const { rate, transaction, seconds } = values;
  const options = { bls: sharedBls(await createNativeBls()), limits: { submitTimeoutMs: 0 } };
  const clients = await Promise.all(network.validators.map((_, first) => network.client(first, options)));
  // Users have machines of their own.
  yieldTo(network);
  const tally: Tally = { isMeasuring: false, bytesFinal: 0, refused: 0, lost: 0, latenciesMs: [] };
  const submissions = new Set<Promise<void>>();
  const content = systemRandom.bytes(transaction);
  const intervalMs = (transaction * 1_000) / rate;
  const startedAtMs = systemClock.monotonicMs();
  const measuredFromMs = startedAtMs + WARM_UP_MS;
  const endMs = measuredFromMs + seconds * 1_000;
  let cpuSeconds = 0;
  let lagMsMax = 0;

  for (let number = 0; !control.signal.aborted; number++) {
    const dueMs = startedAtMs + number * intervalMs;
    if (dueMs >= endMs) break;
    while (systemClock.monotonicMs() < dueMs) await sleep(systemClock, TICK_MS);
    // Handle responses even when this process has fallen behind.
    if (number % LATE_SUBMISSIONS === 0) await setImmediate();
    if (!tally.isMeasuring && dueMs >= measuredFromMs) {
      tally.isMeasuring = true;
      cpuSeconds = -cpuSecondsOf(network);
    }
    if (tally.isMeasuring) lagMsMax = Math.max(lagMsMax, systemClock.monotonicMs() - dueMs);
    const index = number % clients.length;
    const client = clients[index];
    if (client === undefined) break;
    const data = new Uint8Array(content);
    new DataView(data.buffer).setBigUint64(0, BigInt(number));
    const submission = submit(client, NamespaceId(NAMESPACE + BigInt(index)), data, dueMs, tally).finally(() =>
      submissions.delete(submission),
    );
    submissions.add(submission);
  }

  cpuSeconds += cpuSecondsOf(network);
  const measuredSeconds = (systemClock.monotonicMs() - measuredFromMs) / 1_000;
  const megabytes = tally.bytesFinal / 1e6;
  tally.isMeasuring = false;
  await Promise.all(submissions);
  control.signal.throwIfAborted();
  const { latenciesMs, refused, lost } = tally;
  const round = (value: number): number => Math.round(value * 1_000) / 1_000;
  return {
    p50: Math.round(percentile(latenciesMs, 0.5)),
    p99: Math.round(percentile(latenciesMs, 0.99)),
    megabytesPerSecond: round(megabytes / measuredSeconds),
    accepted: latenciesMs.length + lost,
    refused,
    lost,
    cpuSecondsPerMegabyte: megabytes === 0 ? null : round(cpuSeconds / megabytes),
    lagMsMax: Math.round(lagMsMax),
  };
}

await onNetwork({ ...values, seconds: values.seconds + LOST_MS / 1_000, clusterChanges: UNLIMITED }, measure);
