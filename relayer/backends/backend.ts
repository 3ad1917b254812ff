import type { Job, JobsOptions, Queue, Worker, WorkerOptions } from "bullmq";
import type { Redis } from "ioredis";

import { ExpectedError, SetupError } from "../../src/base/runtime/exitCode.ts";

export type BackendKind = "redis" | "private-redis" | "pglite";

/** The subset of BullMQ's `Queue` that the relayer uses. The full queue and worker types depend on the backend. */
export interface JobQueue extends Pick<
  Queue,
  "waitUntilReady" | "add" | "getJob" | "getJobCounts" | "getFailedCount" | "drain" | "retryJobs" | "close"
> {
  on(event: "error", listener: (error: Error) => void): unknown;
}
export interface JobWorker extends Pick<Worker, "waitUntilReady" | "pause" | "resume" | "close"> {
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "completed", listener: (job: Job) => void): unknown;
  on(event: "failed", listener: (job: Job | undefined, error: Error) => void): unknown;
}
export type JobProcessor = (job: Job, token?: string) => Promise<unknown>;

/** The storage behind BullMQ. */
export interface QueueBackend {
  readonly kind: BackendKind;
  queue(name: string, jobs: JobsOptions): JobQueue;
  worker(name: string, processor: JobProcessor, settings: Omit<WorkerOptions, "connection">): JobWorker;
  /** A fail-fast connection for locks and the shared outbox. Undefined if the backend cannot be shared. */
  readonly redis: Redis | undefined;
  /** Rejects if the backend cannot accept jobs. */
  ping(): Promise<void>;
  close(): Promise<void>;
}

/** The chosen backend cannot be used. The message says what to install or set. */
export class BackendError extends SetupError {
  override readonly name = "BackendError";
}

/** The backend is unreachable or temporarily cannot accept jobs. */
export class BackendUnavailableError extends ExpectedError {
  override readonly name = "BackendUnavailableError";
}
