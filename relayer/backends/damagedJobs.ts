import type { Redis } from "ioredis";

import { messageOf } from "../../src/base/runtime/errors.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import type { JobQueue, QueueBackend } from "./backend.ts";

/** How Redis and BullMQ's scripts fail on a key with the wrong type or with nonsense in it. */
const DAMAGE = /WRONGTYPE|not an integer|attempt to (perform|compare|index|concatenate)|Expected value but found/;

/** JOB-5: empties a queue on Redis if its keys are damaged. They would otherwise block the same call in every round. */
export function repairingJobs(backend: QueueBackend, logger: Logger): QueueBackend {
  const { redis } = backend;
  if (redis === undefined) return backend;
  const repair = async (name: string, error: unknown): Promise<void> => {
    if (!(error instanceof SyntaxError) && !DAMAGE.test(messageOf(error))) return;
    logger.warn("the jobs in Redis are damaged: emptying the queue", { queue: name, error: messageOf(error) });
    // If this fails, the damage shows again.
    await removeKeys(redis, `crema:${name}:*`).catch(() => undefined);
  };
  return {
    ...backend,
    queue: (name, jobs) => repairingQueue(backend.queue(name, jobs), (error) => repair(name, error), logger),
    worker: (name, processor, settings) => {
      const worker = backend.worker(name, processor, settings);
      worker.on("error", (error) => void repair(name, error));
      return worker;
    },
  };
}

/** Changes the queue in place, because the dashboard needs BullMQ's own object. */
function repairingQueue(queue: JobQueue, repair: (error: unknown) => Promise<void>, logger: Logger): JobQueue {
  const [add, getJob, getJobCounts] = [queue.add.bind(queue), queue.getJob.bind(queue), queue.getJobCounts.bind(queue)];
  const rethrow = async (error: unknown): Promise<never> => {
    await repair(error);
    throw error;
  };
  /** An unfinished job that is in none of the queue's lists would never run. */
  const getLiveJob: JobQueue["getJob"] = async (id) => {
    const job = await getJob(id);
    if (job === undefined || job.finishedOn !== undefined || (await job.getState()) !== "unknown") return job;
    logger.warn("a job in Redis is in no queue: removing it", { job: job.name });
    await job.remove();
    return undefined;
  };
  queue.add = (...args) => add(...args).catch(rethrow);
  queue.getJob = (id) => getLiveJob(id).catch(rethrow);
  queue.getJobCounts = (...types) => getJobCounts(...types).catch(rethrow);
  return queue;
}

async function removeKeys(redis: Redis, pattern: string): Promise<void> {
  let cursor = "0";
  do {
    const [next, keys] = await redis.scan(cursor, "MATCH", pattern, "COUNT", 1_000);
    if (keys.length > 0) await redis.del(keys);
    cursor = next;
  } while (cursor !== "0");
}
