import { EventEmitter } from "node:events";

import { createPostgresBackend, Queue, Worker, type PgQueryResult } from "bullmq";

import { systemClock, type Clock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import type { QueueBackend } from "./backend.ts";
import { QueueDatabase } from "./queueDatabase.ts";

interface Statement {
  readonly text: string;
  readonly values?: readonly unknown[];
}

/** The part of `pg.Pool` and its clients that BullMQ needs, for the single session of a PGlite database. */
class PgliteClient extends EventEmitter {
  readonly #db: QueueDatabase;
  readonly #stopListening: () => void;

  constructor(db: QueueDatabase) {
    super();
    this.setMaxListeners(0);
    this.#db = db;
    this.#stopListening = db.onNotification((channel, payload) => {
      this.emit("notification", { channel, payload, processId: 1 });
    });
  }

  query(text: string | Statement, params: readonly unknown[] = []): Promise<PgQueryResult> {
    return typeof text === "string" ? this.#db.query(text, params) : this.#db.query(text.text, text.values);
  }

  connect(): Promise<PgliteClient> {
    return Promise.resolve(new PgliteClient(this.#db));
  }

  release(): void {
    this.#stopListening();
    this.removeAllListeners();
  }

  end(): Promise<void> {
    this.release();
    return Promise.resolve();
  }
}

/** BullMQ's PostgreSQL backend on PGlite, within this process. */
export async function pgliteBackend(
  folder: string,
  logger = silentLogger,
  clock: Clock = systemClock,
): Promise<QueueBackend> {
  const db = await QueueDatabase.open(folder, clock, logger);
  const clients: PgliteClient[] = [];
  const client = (): PgliteClient => {
    const made = new PgliteClient(db);
    clients.push(made);
    return made;
  };
  return {
    kind: "pglite",
    queue: (name, jobs) => new Queue(name, { connection: client(), defaultJobOptions: jobs }, createPostgresBackend),
    worker: (name, processor, settings) =>
      new Worker(name, processor, { ...settings, connection: client() }, createPostgresBackend),
    redis: undefined,
    ping: async () => {
      await db.query("select 1 from job limit 1");
    },
    close: async () => {
      for (const made of clients) made.release();
      await db.close();
    },
  };
}
