/**
 * Measures one relayer process with a real Redis and a real L1 node.
 *
 * For latency, L1 makes a block every second, and finalizations arrive at random, about a second apart. The clock runs
 * from a node's finalization until L1 shows a checkpoint that covers it, polled every 10 ms. On average, half a second
 * of that is spent waiting for the next L1 block.
 *
 * For memory, the benchmark simulates an hour with one Crema block per second and one L1 block every twelve seconds,
 * sped up by the factor `compress`. It reads resident memory from /proc every simulated minute, and fits a line to the
 * second half of the samples.
 */
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";

import { percentile } from "../../localnet/chainWatch.ts";
import { whole } from "../../src/base/program/options.ts";
import { redisServerPath } from "../relayer/support/backends.ts";
import { startRedisServer, type RedisServer } from "../relayer/support/redisServer.ts";
import { createWorld, type World } from "../relayer/support/world.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { seededRandom } from "../support/seededRandom.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";
import { until } from "../support/until.ts";

interface Options {
  readonly finalizations: number;
  readonly compress: number;
  readonly hours: number;
  readonly json?: boolean;
}

const COUNT_MAX = 1_000_000;
const options = commandLine("bench relayer", "measures latency and memory of the relayer")
  .option("--finalizations <n>", "number of latency samples", whole(1, COUNT_MAX), 60)
  .option("--hours <n>", "simulated hours over which to measure memory use", positive, 1)
  .option("--compress <factor>", "speed-up factor for the simulated hours", positive, 30)
  .parse()
  .opts<Options>();
const POLL_MS = 100;
const HOUR_SECONDS = 3_600;
const L1_BLOCK_SECONDS = 12;
const SAMPLE_SECONDS = 60;
const PAGE_BYTES = 4_096;

interface Bench {
  readonly world: World;
  readonly redis: RedisServer;
}

/** Each measurement gets a fresh environment, so that earlier ones cannot affect it. */
async function withWorld<T>(blockTime: number | undefined, run: (bench: Bench) => Promise<T>): Promise<T> {
  const folder = temporaryFolder();
  const time = blockTime === undefined ? { automine: false } : { blockTime };
  const world = await createWorld({ ...time, nowMs: Date.now });
  const redis = await startRedisServer(redisServerPath ?? "", folder.path, "only-for-benchmarks");
  try {
    return await run({ world, redis });
  } finally {
    await world.close();
    await redis.stop();
    folder.remove();
  }
}

const quiet = (redis: RedisServer, pollMs: number) => ({
  REDIS_URL: redis.url,
  CREMA_LOG_LEVEL: "warn",
  CREMA_POLL_MS: String(pollMs),
  CREMA_POST_EVERY_BLOCKS: "1",
});

async function measureLatency(finalizations: number): Promise<object> {
  return withWorld(1, async ({ world, redis }) => {
    const random = seededRandom(1n);
    const waiting = new Map<bigint, number>();
    const samples: number[] = [];
    let isWatching = true;
    const watch = async (): Promise<void> => {
      while (isWatching) {
        const height = await world.l1Height();
        const now = performance.now();
        for (const [asked, since] of waiting) {
          if (asked > height) continue;
          samples.push(now - since);
          waiting.delete(asked);
        }
        await delay(10);
      }
    };
    world.start({ env: { ...quiet(redis, POLL_MS), CREMA_LOG_LEVEL: "info" } });
    world.chain.grow(1);
    await until("the first checkpoint", async () => (await world.l1Height()) === 1n);
    const watching = watch();
    for (let i = 0; i < finalizations; i++) {
      world.chain.grow(1);
      waiting.set(world.chain.height, performance.now());
      await delay(300 + random.fraction() * 1_400);
    }
    await until("all are on L1", () => waiting.size === 0);
    isWatching = false;
    await watching;
    const rounded = (share: number): number => Math.round(percentile(samples, share));
    return {
      finalizations,
      transactions: await world.nonce(),
      p50Ms: rounded(0.5),
      p99Ms: rounded(0.99),
      maxMs: rounded(1),
    };
  });
}

/** Resident bytes of a process (proc(5)). */
function residentBytes(pid: number): number {
  return Number(readFileSync(`/proc/${String(pid)}/statm`, "utf8").split(" ")[1]) * PAGE_BYTES;
}

/** Least-squares slope, per second of simulated time. */
function slope(samples: readonly (readonly [number, number])[]): number {
  const mean = (pick: 0 | 1): number => samples.reduce((sum, sample) => sum + sample[pick], 0) / samples.length;
  const [mx, my] = [mean(0), mean(1)];
  const over = samples.reduce((sum, [x, y]) => sum + (x - mx) * (y - my), 0);
  return over / samples.reduce((sum, [x]) => sum + (x - mx) ** 2, 0);
}

async function measureMemory(compress: number, hours: number): Promise<object> {
  return withWorld(undefined, async ({ world, redis }) => {
    const seconds = hours * HOUR_SECONDS;
    const pollMs = Math.max(10, Math.round(1_000 / compress));
    const relayer = world.start({ env: quiet(redis, pollMs) });
    const pid = relayer.child.pid ?? 0;
    const samples: [number, number][] = [];
    const startedAt = performance.now();
    for (let second = 0; second < seconds; second++) {
      world.chain.grow(1);
      if (second % L1_BLOCK_SECONDS === 0) await world.anvil.mine();
      if (second % SAMPLE_SECONDS === 0) samples.push([second, residentBytes(pid)]);
      const dueAt = startedAt + ((second + 1) * 1_000) / compress;
      await delay(Math.max(0, dueAt - performance.now()));
    }
    const took = (performance.now() - startedAt) / 1_000;
    const steady = samples.slice(samples.length / 2);
    const megabytes = (bytes: number): number => Math.round(bytes / 104_857.6) / 10;
    return {
      simulatedSeconds: seconds,
      tookSeconds: Math.round(took),
      compressed: Math.round(seconds / took),
      finalizations: Number(world.chain.height),
      checkpoints: (await world.posted()).length - 1,
      rssStartMb: megabytes(samples[1]?.[1] ?? 0),
      rssEndMb: megabytes(samples.at(-1)?.[1] ?? 0),
      rssMaxMb: megabytes(Math.max(...samples.map(([, bytes]) => bytes))),
      rssSlopeMbPerHour: megabytes(slope(steady) * HOUR_SECONDS),
    };
  });
}

if (redisServerPath === undefined) {
  console.error("redis-server or valkey-server is needed on PATH");
  process.exit(2);
}
const latency = await measureLatency(options.finalizations);
if (!options.json) console.error(JSON.stringify(latency));
const memory = await measureMemory(options.compress, options.hours);
console.log(JSON.stringify({ l1BlockSeconds: 1, pollMs: POLL_MS, latency, memory }));
process.exit(0);
