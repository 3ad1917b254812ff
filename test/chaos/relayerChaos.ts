import { setTimeout as delay } from "node:timers/promises";

import * as z from "zod";

import { seededRandom } from "../support/seededRandom.ts";
import { redisServerPath } from "../relayer/support/backends.ts";
import { everyFifth, startProxy } from "../relayer/support/proxy.ts";
import { createWorld } from "../relayer/support/world.ts";
import { startCore } from "./core.ts";
import { drawFault, FAULTS, type Stage } from "./faults.ts";
import { judge, poolSize, type Verdict } from "./judgement.ts";
import { describeL1, saveL1 } from "./l1Record.ts";
import { startMiner } from "./miner.ts";
import { startRedisPair } from "./redisPair.ts";
import { startReplica, type Replica } from "./replica.ts";
import { createRunFolder, type RunFolder } from "./runFolder.ts";

/**
 * Runs two relayer replicas, Redis, an L1 node with one-second blocks behind three endpoints, and a committee that
 * finalizes continuously and hands over whenever L1 has a newer committee. Random faults are injected into all of them.
 * Afterwards, every handover and the newest final block must be on L1, nothing may be pending, and no replica may
 * have crashed.
 */
export interface ChaosOptions {
  readonly seconds: number;
  /** Determines the faults and the gaps between them. The timing of the real processes is not reproducible. */
  readonly seed: bigint;
  /** Puts the replicas behind a single endpoint, on which a fifth of the requests fail until the very end. */
  readonly isEndpointFlaky?: boolean;
  readonly say: (text: string) => void;
}

export interface ChaosReport extends Verdict {
  readonly kills: number;
  readonly redisRestarts: number;
  readonly l1Reorgs: number;
  /** Nonces that were not mined or intents that were not settled in the end. */
  readonly stuck: number;
  readonly seconds: number;
  readonly seed: string;
  readonly finalizations: number;
  readonly faults: Readonly<Record<string, number>>;
  /** The requests to L1, and how many of them failed. Only with a flaky endpoint. */
  readonly flakyEndpoint?: { readonly requests: number; readonly failed: number };
  /** Where the logs and the state of a failed run are. */
  readonly folder?: string;
}

/** A block is safe after this many blocks, and finalized after twice as many, which exceeds the deepest reorg. */
const SLOTS_IN_EPOCH = 4;
/** More than the deepest reorg, and enough for a first finalized block. */
const SETTLED_BLOCKS = 20;
const BLOCK_MS = 1_000;
const GAP_MS = { least: 300, most: 2_500 };
/** Five minutes, to allow for busy machines. */
const SETTLE_ATTEMPTS = 1_500;
const SETTLE_POLL_MS = 200;
/** While waiting, print the state of L1 and of the replicas every 30 seconds. */
const PROGRESS_ATTEMPTS = 150;
const NOTE_L1_EVERY_MS = 3_000;
const ANSWERED = [() => true, () => false] as const;
const ENV = {
  CREMA_POLL_MS: "200",
  CREMA_BUMP_AFTER_MS: "4000",
  CREMA_REBROADCAST_AFTER_MS: "1500",
  CREMA_LOCK_TTL_MS: "5000",
  CREMA_L1_TIMEOUT_MS: "5000",
  CREMA_NODE_TIMEOUT_MS: "5000",
  CREMA_ROTATE: "true",
  CREMA_FEE_CEILING_GWEI: "50",
  CREMA_URGENT_FEE_CEILING_GWEI: "400",
  CREMA_POST_EVERY_SECONDS: "1",
  CREMA_POST_DEADLINE_SECONDS: "10",
};

export function hasPassed({ stuck, lost, crashes }: ChaosReport): boolean {
  return stuck === 0 && lost === 0 && crashes === 0;
}

/** Keeps the logs and the state unless the run passes. */
export async function runRelayerChaos(options: ChaosOptions): Promise<ChaosReport> {
  const run = createRunFolder();
  const say = (text: string): void => {
    run.note(text);
    options.say(text);
  };
  const report = await runIn(run, { ...options, say }).catch((error: unknown) => {
    throw new Error(`the run broke off; its logs and state are in ${run.path}`, { cause: error });
  });
  if (!hasPassed(report)) return { ...report, folder: run.path };
  run.remove();
  return report;
}

async function runIn(run: RunFolder, options: ChaosOptions): Promise<ChaosReport> {
  if (redisServerPath === undefined) throw new Error("redis-server or valkey-server is needed on PATH");
  const world = await createWorld({
    automine: false,
    slotsInEpoch: SLOTS_IN_EPOCH,
    rotationInterval: 6,
    nowMs: Date.now,
  });
  // Bury the deployment and the funding deeper than any reorg.
  await world.anvil.mine(SETTLED_BLOCKS);
  const redis = await startRedisPair(redisServerPath, [run.folder("redis-0"), run.folder("redis-1")]);
  const miner = startMiner(world.anvil, BLOCK_MS, (error) => options.say(`no block was mined: ${String(error)}`));
  const isFlaky = options.isEndpointFlaky === true;
  const proxies = await Promise.all(Array.from({ length: isFlaky ? 1 : 3 }, () => startProxy(world.anvil.url)));
  const flaky = isFlaky ? proxies[0] : undefined;
  if (flaky !== undefined) flaky.mishap = everyFifth(seededRandom(options.seed + 1n));
  const l1Urls = proxies.map(({ url }) => url);
  // A WebSocket would be a second way to L1.
  const sockets = isFlaky ? {} : { CREMA_L1_WS_URLS: world.anvil.url.replace("http", "ws") };
  const env = { ...ENV, ...sockets, REDIS_URL: redis.url };
  const replicas = ["replica-0", "replica-1"].map((name) => startReplica(world, run.folder(name), { l1Urls, env }));
  const random = seededRandom(options.seed);
  const stage: Stage = { world, miner, redis, replicas, proxies, random };
  const core = startCore(world);
  const notes = setInterval(() => void describeL1(world).catch(String).then(run.note), NOTE_L1_EVERY_MS);
  try {
    const faults = await attack(stage, options);
    await core.stop();
    const stuck = await settle(stage, options.say);
    const verdict = await judge(world, replicas, options.say);
    const count = (...names: string[]): number => names.reduce((sum, name) => sum + (faults[name] ?? 0), 0);
    return {
      kills: count("kill"),
      redisRestarts: count("redisRestart", "redisRestartEmpty"),
      l1Reorgs: count("l1Reorg"),
      ...verdict,
      stuck,
      seconds: options.seconds,
      seed: options.seed.toString(),
      finalizations: Number(world.chain.height),
      faults,
      ...(flaky !== undefined && { flakyEndpoint: { requests: flaky.requests, failed: flaky.mishaps } }),
    };
  } finally {
    clearInterval(notes);
    world.anvil.thaw();
    await Promise.all([core.stop(), miner.stop()]);
    await saveL1(world, run);
    await Promise.all(replicas.map((one) => one.stop()));
    await Promise.all(proxies.map((proxy) => proxy.close()));
    await redis.stop();
    await world.close();
  }
}

async function attack(stage: Stage, { seconds, say }: ChaosOptions): Promise<Readonly<Record<string, number>>> {
  const { random } = stage;
  const done: Record<string, number> = {};
  const busy = new Set<string>();
  const running: Promise<void>[] = [];
  const broken: unknown[] = [];
  const faults = FAULTS.filter(({ needsMajority = false }) => !needsMajority || stage.proxies.length >= 3);
  const endAt = Date.now() + seconds * 1_000;
  while (Date.now() < endAt && broken.length === 0) {
    await delay(GAP_MS.least + random.fraction() * (GAP_MS.most - GAP_MS.least));
    const fault = drawFault(random, faults);
    if (busy.has(fault.resource)) continue;
    busy.add(fault.resource);
    done[fault.name] = (done[fault.name] ?? 0) + 1;
    say(`${String(Math.round((endAt - Date.now()) / 1_000))} s left: ${fault.name}`);
    const ended = fault.run(stage).catch((error: unknown) => void broken.push(error));
    running.push(ended.finally(() => busy.delete(fault.resource)));
  }
  await Promise.all(running);
  if (broken.length > 0) throw new AggregateError(broken, "a fault could not be injected");
  return done;
}

const drainedSchema = z.looseObject({ role: z.literal("standby"), draining: z.literal(true) });

/**
 * Waits until the newest final block is on L1, then drains the replicas. A replica that does not release the key counts
 * as stuck, and so does any transaction left in the mempool.
 */
async function settle(stage: Stage, say: (text: string) => void): Promise<number> {
  const { world, replicas } = stage;
  const newest = world.chain.height;
  const isThere = await attempts(async (attempt) => {
    if (attempt % PROGRESS_ATTEMPTS === PROGRESS_ATTEMPTS - 1) {
      say(await describeL1(world));
      for (const one of replicas) say(`readiness: ${JSON.stringify(await one.get("/readyz").catch(String))}`);
    }
    return (await world.l1Height()) === newest;
  });
  if (!isThere) say("the newest finalization is not on L1");
  // A recently killed replica may still be restarting.
  const drained = (one: Replica) => () => one.drain().then(...ANSWERED);
  await Promise.all(replicas.map((one) => attempts(drained(one))));
  let open = 0;
  await attempts(async (attempt) => {
    open = (await openWork(stage)) + (await poolSize(world));
    if (attempt % 25 === 0) {
      const statuses = await Promise.all(replicas.map((one) => one.get("/status").catch(String)));
      say(`settling: ${String(open)} open ${JSON.stringify(statuses)}`);
    }
    return open === 0;
  });
  return open;
}

/** Polls until `done` returns true. Returns false on a timeout. */
async function attempts(done: (attempt: number) => Promise<boolean>): Promise<boolean> {
  for (let attempt = 0; attempt < SETTLE_ATTEMPTS; attempt++) {
    if (await done(attempt)) return true;
    await delay(SETTLE_POLL_MS);
  }
  return false;
}

/** Counts the replicas that are unresponsive, not drained, or still holding the key. */
async function openWork({ replicas }: Stage): Promise<number> {
  const answers = await Promise.all(replicas.map((one) => one.get("/status").catch(() => undefined)));
  const isDone = (answer: unknown): boolean => drainedSchema.safeParse(answer).success;
  return answers.filter((answer) => !isDone(answer)).length;
}
