import { DelayedError, UnrecoverableError, type Job, type JobsOptions } from "bullmq";
import { z } from "zod";

import type { Clock } from "../src/base/runtime/clock.ts";
import type { Logger } from "../src/base/runtime/logger.ts";
import { withoutRepeats } from "../src/base/runtime/withoutRepeats.ts";
import type { JobWorker, QueueBackend } from "./backends/backend.ts";
import type { Intent } from "./tx/intent.ts";
import type { IntentStatus } from "./tx/intentStatus.ts";
import { intentSchema } from "./tx/records.ts";

const payloadSchema = z.object({ intent: intentSchema, askedAtMs: z.number() });

/** How many finished jobs are kept for the dashboard. */
const COMPLETED_KEPT = 200;
const FAILED_KEPT = 1_000;
/** A job is marked as failed after this many attempts. */
export const ATTEMPTS = 8;
/** JOB-3: the cooldown before a finished job can be added again. */
const COOLDOWN_MS = 10_000;
const CONCURRENCY = 16;
/** JOB-4: BullMQ must never abandon a job because its worker died. */
const STALLED_MAX = 1_000_000;
/**
 * If a worker is killed, its job runs again within seconds. BullMQ's default of 30 seconds is too long for a handover.
 * If the worker is merely slow, the job runs twice, which is harmless.
 */
const LOCK_MS = 5_000;
const STALLED_CHECKS = 4;

const JOB_OPTIONS: JobsOptions = {
  attempts: ATTEMPTS,
  backoff: { type: "exponential", delay: 500, jitter: 0.5 },
  removeOnComplete: { count: COMPLETED_KEPT },
  removeOnFail: { count: FAILED_KEPT },
};

/** Name of an account's queue, for L1 or for another chain. */
export function queueName(account: string, chainId?: bigint): string {
  return `intents-${account.toLowerCase()}${chainId === undefined ? "" : `-on-${chainId.toString()}`}`;
}

/** Carries intents from the duties to the transaction manager, which may be in another replica. */
export interface IntentQueue {
  /** JOB-1: adds an intent, unless it is already queued. */
  put(intent: Intent): Promise<void>;
  counts(): Promise<Readonly<Record<string, number>>>;
  /** Removes all jobs that have not started. */
  drain(): Promise<void>;
  /** Retries failed jobs and returns how many there were. */
  retryFailed(): Promise<number>;
  close(): Promise<void>;
}

export async function openQueue(
  backend: QueueBackend,
  name: string,
  clock: Clock,
  logger: Logger,
): Promise<IntentQueue> {
  const queue = backend.queue(name, JOB_OPTIONS);
  queue.on("error", (error) => {
    logger.debug("queue error", { error: error.message });
  });
  await queue.waitUntilReady();
  return {
    put: async (intent) => {
      const known = await queue.getJob(intent.id);
      if (known !== undefined) {
        const { finishedOn } = known;
        // The finish time can be in the future if the clock was set back.
        const elapsedMs = clock.wallMs() - (finishedOn ?? 0);
        if (finishedOn === undefined || (elapsedMs >= 0 && elapsedMs < COOLDOWN_MS)) return;
        await known.remove();
      }
      // JSON cannot represent bigints. `intentSchema` parses them back from strings.
      const carried = { ...intent, rank: intent.rank.toString(), gasMax: intent.gasMax.toString() };
      await queue.add(kindOf(intent.label), { intent: carried, askedAtMs: clock.wallMs() }, { jobId: intent.id });
    },
    counts: () => queue.getJobCounts(),
    drain: () => queue.drain(true),
    retryFailed: async () => {
      const failed = await queue.getFailedCount();
      await queue.retryJobs({ state: "failed" });
      return failed;
    },
    close: () => queue.close(),
  };
}

/** Turns `advance-120` into `advance`, for the dashboard and metrics. */
function kindOf(label: string): string {
  return label.replace(/-[^-]*\d.*$/, "");
}

export interface IntentWorkerOptions {
  readonly queue: string;
  /** Stores an intent, and returns its status. */
  readonly offer: (intent: Intent, askedAtMs: number) => Promise<IntentStatus>;
  /** Interval between checks of a pending intent. */
  readonly pollMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  ended(kind: string, outcome: "done" | "failed"): void;
}

/** Passes each intent to the transaction manager, and keeps its job until the transaction is mined. */
export function startWorker(backend: QueueBackend, options: IntentWorkerOptions): JobWorker {
  const { queue, offer, pollMs, clock, logger } = options;
  const run = async (job: Job, token?: string): Promise<string> => {
    const payload = payloadSchema.safeParse(job.data);
    if (!payload.success) throw new UnrecoverableError(`the job has no valid intent: ${payload.error.message}`);
    const { intent, askedAtMs } = payload.data;
    const status = await offer(intent, askedAtMs);
    if (status.kind === "planned" || status.kind === "pending") {
      await job.moveToDelayed(clock.wallMs() + pollMs, token);
      throw new DelayedError();
    }
    const isRefused = status.kind === "dropped" && status.verdict === "unrecoverable";
    if (isRefused || status.kind === "reverted") {
      throw new UnrecoverableError(`L1 rejected ${intent.label}, which will not be retried: ${status.reason}`);
    }
    return status.kind === "dropped" ? status.reason : status.kind;
  };
  const worker = backend.worker(queue, run, {
    concurrency: CONCURRENCY,
    maxStalledCount: STALLED_MAX,
    lockDuration: LOCK_MS,
    stalledInterval: LOCK_MS / STALLED_CHECKS,
  });
  const quiet = withoutRepeats(logger, clock);
  worker.on("error", (error) => {
    quiet.warn("worker error", { error: error.message });
  });
  // The queue may still refuse to finish a job that `run` has returned from, and then it runs again.
  worker.on("completed", (job) => {
    options.ended(job.name, "done");
  });
  worker.on("failed", (job, error) => {
    if (job?.finishedOn !== undefined) options.ended(job.name, "failed");
    logger.warn("job failed", { job: job?.name, attempt: job?.attemptsMade, error: error.message });
  });
  return worker;
}
