/**
 * Finality and throughput of validators as separate processes on this machine, without network delay.
 *
 * The benchmark fills blocks by submitting binary transactions to every validator's HTTP API. They differ only in a
 * counter, because generating them would take CPU time from the validators. Latency runs from a block's timestamp until
 * a client has verified that the block is final. Blocks during the warm-up are ignored. The validators' total CPU time
 * and the memory of the largest one come from /proc.
 */
import { Agent, request } from "node:http";

import { percentile, watchChain } from "../../localnet/chainWatch.ts";
import type { LocalNetwork } from "../../localnet/network.ts";
import { VALIDATORS_MAX, VALIDATORS_MIN } from "../../localnet/options.ts";
import { whole } from "../../src/base/program/options.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { onNetwork, UNLIMITED } from "./onNetwork.ts";
import { payloadName, payloadSize, transactionBytes } from "./payloads.ts";
import { usageOf } from "./usage.ts";

const NAMESPACE = "901001";
const WARM_UP_MS = 5_000;
/** Payloads kept waiting in the mempool, so that a leader never runs dry. */
const PAYLOADS_AHEAD = 3;
const LOAD_POLL_MS = 50;
const PAUSE_MS_MAX = 60_000;

/** The load generator's state for one validator. */
interface Target {
  readonly submit: (octets: Uint8Array) => Promise<void>;
  readonly waitingBytes: () => Promise<number>;
}

function targetOf(apiUrl: string): Target {
  const agent = new Agent({ keepAlive: true, maxSockets: 4 });
  const ask = (method: string, path: string, octets?: Uint8Array): Promise<string> =>
    new Promise((resolve, reject) => {
      const headers = octets && { "content-type": "application/octet-stream", "content-length": octets.length };
      const asked = request(new URL(path, apiUrl), { method, agent, ...(headers && { headers }) }, (answer) => {
        let text = "";
        answer.setEncoding("utf8");
        answer.on("data", (chunk: string) => (text += chunk));
        answer.on("end", () => resolve(text));
        answer.on("error", reject);
      });
      asked.on("error", reject);
      asked.end(octets);
    });
  return {
    submit: async (octets) => {
      await ask("POST", `/v1/namespaces/${NAMESPACE}/transactions`, octets);
    },
    waitingBytes: async () => {
      const status: unknown = JSON.parse(await ask("GET", "/v1/status"));
      const pool = typeof status === "object" && status !== null && "mempool" in status ? status.mempool : undefined;
      return typeof pool === "object" && pool !== null && "bytes" in pool ? Number(pool.bytes) : 0;
    },
  };
}

/** Keeps about `PAYLOADS_AHEAD` payloads pending, spread evenly over the validators. */
async function load(targets: readonly Target[], payloadBytes: number, signal: AbortSignal): Promise<void> {
  const isOver = (): boolean => signal.aborted;
  const feed = async (target: Target): Promise<void> => {
    const octets = systemRandom.bytes(transactionBytes(payloadBytes) - 1);
    for (let number = 0; !isOver();) {
      const missing = PAYLOADS_AHEAD * payloadBytes - (await target.waitingBytes());
      const count = Math.ceil(Math.max(0, missing) / octets.length / targets.length);
      for (let given = 0; given < count && !isOver(); given++) {
        new DataView(octets.buffer).setUint32(0, number++);
        await target.submit(octets);
      }
      await sleep(systemClock, LOAD_POLL_MS);
    }
  };
  await Promise.all(targets.map(feed));
}

async function measure(network: LocalNetwork, payloadBytes: number, seconds: number, control: AbortController) {
  const watcher = await network.client(0);
  let payloads = 0;
  let counting = false;
  const latencies: number[] = [];
  const heights: bigint[] = [];
  const chain = watchChain(watcher, ({ height }, finalityMs) => {
    if (!counting) return;
    latencies.push(finalityMs);
    heights.push(height);
  });
  const targets = network.validators.map(({ apiUrl }) => targetOf(apiUrl));
  const loaded = payloadBytes === 0 ? Promise.resolve() : load(targets, payloadBytes, control.signal);
  const background = Promise.all([chain.run(control.signal), loaded]);
  background.catch((error: unknown) => {
    if (!control.signal.aborted) control.abort(error);
  });
  await sleep(systemClock, WARM_UP_MS);
  counting = true;
  const before = usageOf(network);
  const ownBefore = process.cpuUsage();
  const startedAt = systemClock.monotonicMs();
  let rssBytesMax = 0;
  while (systemClock.monotonicMs() - startedAt < seconds * 1_000 && !control.signal.aborted) {
    await sleep(systemClock, 500);
    for (const { rssBytes } of usageOf(network)) rssBytesMax = Math.max(rssBytesMax, rssBytes);
  }
  const elapsed = (systemClock.monotonicMs() - startedAt) / 1_000;
  counting = false;
  const cpu = usageOf(network).reduce((sum, { cpuSeconds }, i) => sum + cpuSeconds - (before[i]?.cpuSeconds ?? 0), 0);
  const loadCpu = process.cpuUsage(ownBefore);
  for (const height of heights) payloads += await payloadLength(network, height);
  const round = (value: number): number => Math.round(value * 1_000) / 1_000;
  return {
    blocks: heights.length,
    blocksPerSecond: round(heights.length / elapsed),
    finalityMs: { p50: percentile(latencies, 0.5), p99: percentile(latencies, 0.99) },
    megabytesPerSecond: round(payloads / 1e6 / elapsed),
    megabytesPerBlock: round(payloads / 1e6 / Math.max(1, heights.length)),
    cpuSecondsPerBlock: round(cpu / Math.max(1, heights.length)),
    cpuSecondsPerMegabyte: payloads === 0 ? null : round(cpu / (payloads / 1e6)),
    rssBytesMax,
    seconds: round(elapsed),
    cpuSeconds: { validators: round(cpu), load: round((loadCpu.user + loadCpu.system) / 1e6) },
  };
}

/** Returns a final block's payload size, as reported by the first validator. */
async function payloadLength(network: LocalNetwork, height: bigint): Promise<number> {
  const [first] = network.validators;
  const answer = await fetch(`${first?.apiUrl ?? ""}/v1/blocks/${height}`);
  const block: unknown = await answer.json();
  if (typeof block !== "object" || block === null || !("payloadBytes" in block)) return 0;
  return Number(block.payloadBytes);
}

interface Options {
  readonly validators: number;
  readonly payload: string;
  readonly seconds: number;
  readonly pauseMs?: number;
}

const { validators, payload, seconds, pauseMs } = commandLine(
  "bench consensus",
  "measures throughput and finality of validators in separate processes on this machine",
)
  .option("--validators <n>", "number of validator processes", whole(VALIDATORS_MIN, VALIDATORS_MAX), 4)
  .option("--payload <size>", "size of a full block: 0, 100k, 1m or 4m", payloadName, "0")
  .option("--seconds <n>", "how long to measure", positive, 30)
  .option("--pause-ms <n>", "how long a leader waits for transactions", whole(0, PAUSE_MS_MAX))
  .parse()
  .opts<Options>();
const payloadBytes = payloadSize(payload);

await onNetwork(
  {
    validators,
    seconds,
    clusterChanges: {
      ...UNLIMITED,
      ...(pauseMs === undefined ? {} : { emptyBlockDelayMs: pauseMs }),
      limits: {
        transactionBytesMax: 128 * 1024,
        transactionsMax: 10_000,
        namespacesMax: 100,
        payloadBytesMax: Math.max(200_000, Math.ceil(payloadBytes * 1.01)),
      },
    },
  },
  async (network, control) => ({ validators, payload, ...(await measure(network, payloadBytes, seconds, control)) }),
);
