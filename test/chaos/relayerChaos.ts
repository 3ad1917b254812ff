import { setTimeout as delay } from "node:timers/promises";

import * as z from "zod";

import { seededRandom } from "../support/seededRandom.ts";
import { stakeTableAt } from "../../src/l1/contracts.ts";
import { redisServerPath } from "../relayer/support/backends.ts";
import { startProxy } from "../relayer/support/proxy.ts";
import { createWorld, type World } from "../relayer/support/world.ts";
import { drawFault, type Stage } from "./faults.ts";
import { judge, poolSize, type Verdict } from "./judgement.ts";
import { describeL1, saveL1 } from "./l1Record.ts";
import { startRedisPair } from "./redisPair.ts";
import { startReplica, type Replica } from "./replica.ts";
import { createRunFolder, type RunFolder } from "./runFolder.ts";

/**
 * Runs two relayer replicas, Redis, an L1 node with one-second blocks behind three endpoints, and a committee that
 * finalizes continuously and hands over whenever L1 has a newer committee. Random faults are injected into all of them.
 * Afterwards, every handover and the newest final block must be on L1, and nothing may be pending.
 */
export interface ChaosOptions {
  readonly seconds: number;
  /** Determines the faults and the gaps between them. The timing of the real processes is not reproducible. */
  readonly seed: bigint;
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
  /** Where the logs and the state of a failed run are. */
  readonly folder?: string;
}

/** A block is safe after this many blocks, and finalized after twice as many, which exceeds the deepest reorg. */
const SLOTS_IN_EPOCH = 4;
/** More than the deepest reorg, and enough for a first finalized block. */
const SETTLED_BLOCKS = 20;
const GAP_MS = { least: 300, most: 2_500 };
/** Five minutes, to allow for busy machines. */
const SETTLE_ATTEMPTS = 1_500;
const SETTLE_POLL_MS = 200;
/** While waiting, print the replicas' latest log lines every 30 seconds. */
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

export function hasPassed({ stuck, lost }: ChaosReport): boolean {
  return stuck === 0 && lost === 0;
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
  const world = await createWorld({ blockTime: 1, slotsInEpoch: SLOTS_IN_EPOCH, rotationInterval: 6, nowMs: Date.now });
  // Bury the deployment and the funding deeper than any reorg.
  await world.anvil.mine(SETTLED_BLOCKS);
  const redis = await startRedisPair(redisServerPath, [run.folder("redis-0"), run.folder("redis-1")]);
  const proxies = await Promise.all([1, 2, 3].map(() => startProxy(world.anvil.url)));
  const l1Urls = proxies.map(({ url }) => url);
  const sockets = { CREMA_L1_WS_URLS: world.anvil.url.replace("http", "ws") };
  const env = { ...ENV, ...sockets, REDIS_URL: redis.url };
  const replicas = ["replica-0", "replica-1"].map((name) => startReplica(world, run.folder(name), { l1Urls, env }));
  const random = seededRandom(options.seed);
  const stage: Stage = { world, redis, replicas, proxies, random };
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
    };
  } finally {
    clearInterval(notes);
    world.anvil.thaw();
    await core.stop();
    await saveL1(world, run);
    await Promise.all(replicas.map((one) => one.stop()));
    await Promise.all(proxies.map((proxy) => proxy.close()));
    await redis.stop();
    await world.close();
  }
}

interface Core {
  stop(): Promise<void>;
}

/** Two finalizations a second; handovers name the newest committee that L1 has finalized, as validators see it. */
function startCore(world: World): Core {
  const { anvil, deployment, chain } = world;
  const stakeTable = stakeTableAt(deployment.book.stakeTable, anvil.provider);
  let [committee, isRunning] = [1n, true];

  async function watchL1(): Promise<void> {
    while (isRunning) {
      try {
        const finalized = await anvil.provider.getBlock("finalized");
        if (finalized !== null) {
          committee = await stakeTable.committeeCount({ blockTag: finalized.number });
          world.setL1Number(BigInt(finalized.number));
        }
      } catch {
        // L1 is unavailable, so validators keep using their last view of it.
      }
      await delay(250);
    }
  }
  async function finalize(): Promise<void> {
    while (isRunning) {
      chain.grow(1, world.signers(committee === 0n ? 1n : committee));
      await delay(500);
    }
  }
  const running = [watchL1(), finalize()];
  return {
    stop: async () => {
      isRunning = false;
      await Promise.all(running);
    },
  };
}

async function attack(stage: Stage, { seconds, say }: ChaosOptions): Promise<Readonly<Record<string, number>>> {
  const { random } = stage;
  const done: Record<string, number> = {};
  const busy = new Set<string>();
  const running: Promise<void>[] = [];
  const endAt = Date.now() + seconds * 1_000;
  while (Date.now() < endAt) {
    await delay(GAP_MS.least + random.fraction() * (GAP_MS.most - GAP_MS.least));
    const fault = drawFault(random);
    if (busy.has(fault.resource)) continue;
    busy.add(fault.resource);
    done[fault.name] = (done[fault.name] ?? 0) + 1;
    say(`${String(Math.round((endAt - Date.now()) / 1_000))} s left: ${fault.name}`);
    running.push(fault.run(stage).finally(() => busy.delete(fault.resource)));
  }
  await Promise.all(running);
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
      say(`L1 at ${(await world.l1Height()).toString()} of ${newest.toString()}`);
      for (const one of replicas) say(one.lastLines().join("\n"));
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
      const statuses = await Promise.all(replicas.map((one) => one.status().catch(String)));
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
  const answers = await Promise.all(replicas.map((one) => one.status().catch(() => undefined)));
  const isDone = (answer: unknown): boolean => drainedSchema.safeParse(answer).success;
  return answers.filter((answer) => !isDone(answer)).length;
}
