import { mkdir } from "node:fs/promises";

import { PGlite } from "@electric-sql/pglite";
import { runMigrations, type PgQueryResult } from "bullmq";

import type { CancelTimer, Clock } from "../../src/base/runtime/clock.ts";
import { codeOf, messageOf } from "../../src/base/runtime/errors.ts";
import { every } from "../../src/base/runtime/every.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import { discard, isShortage } from "../discard.ts";
import { BackendUnavailableError } from "./backend.ts";

/** PGlite has no background processes, so nothing else frees dead rows or recycles the write-ahead log. */
export const MAINTAIN_EVERY_MS = 3_600_000;
/** Creating a database blocks the process for seconds, so a failed attempt is not repeated at once. */
const REPLACE_GAP_MS = 30_000;

/** SQLSTATEs for internal errors and corruption, for I/O errors, and for a missing schema, table or function. */
const DAMAGE = /^(XX|58|3F000|42P01|42883)/;

type OnNotification = (channel: string, payload: string) => void;

/** The queue's PGlite database. JOB-5: it is replaced whenever it turns out to be damaged. */
export class QueueDatabase {
  readonly #folder: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #listeners = new Set<OnNotification>();
  /** BullMQ sends each LISTEN statement only once, so they are repeated in a replacement. */
  readonly #subscriptions = new Set<string>();
  #db: Promise<PGlite>;
  #replacedAtMs = -Infinity;
  #isClosed = false;
  #cancel: CancelTimer = () => undefined;

  private constructor(folder: string, clock: Clock, logger: Logger) {
    this.#folder = folder;
    this.#clock = clock;
    this.#logger = logger;
    this.#db = this.#create().catch((error: unknown) => {
      if (isShortage(describe(error))) throw this.#unavailable(error);
      return this.#replace(error);
    });
  }

  static async open(folder: string, clock: Clock, logger: Logger): Promise<QueueDatabase> {
    const database = new QueueDatabase(folder, clock, logger);
    await database.#db;
    database.#cancel = every(clock, MAINTAIN_EVERY_MS, () => database.#vacuum());
    return database;
  }

  async query(statement: string, values: readonly unknown[] = []): Promise<PgQueryResult> {
    if (/^LISTEN /m.test(statement)) this.#subscriptions.add(statement);
    const current = this.#db;
    let db: PGlite | undefined;
    try {
      db = await current;
      return await run(db, statement, values);
    } catch (error) {
      const isDue = this.#clock.monotonicMs() - this.#replacedAtMs >= REPLACE_GAP_MS;
      if ((db === undefined || isDamage(error)) && isDue && this.#db === current && !this.#isClosed) {
        this.#replacedAtMs = this.#clock.monotonicMs();
        this.#db = this.#replace(error, db);
        // The next query reports a failure.
        this.#db.catch(() => undefined);
      }
      throw error;
    }
  }

  /** Returns a function that removes the listener. */
  onNotification(listener: OnNotification): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancel();
    await this.#db.then(closeQuietly, () => undefined);
  }

  async #create(): Promise<PGlite> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const db = await PGlite.create(this.#folder);
    try {
      await runMigrations({ query: (statement: string, values = []) => run(db, statement, values) });
      await db.exec("set search_path to bullmq, public");
      await maintain((statement) => run(db, statement));
      for (const statement of this.#subscriptions) await db.exec(statement);
    } catch (error) {
      await closeQuietly(db);
      throw error;
    }
    db.onNotification((channel, payload) => {
      for (const listener of this.#listeners) listener(channel, payload);
    });
    return db;
  }

  async #replace(cause: unknown, damaged?: PGlite): Promise<PGlite> {
    const fields = { folder: this.#folder, error: describe(cause) };
    this.#logger.warn("the queue's database is damaged: starting with an empty one", fields);
    if (damaged !== undefined) await closeQuietly(damaged);
    try {
      discard(this.#folder);
      return await this.#create();
    } catch (error) {
      throw this.#unavailable(error);
    }
  }

  #unavailable(error: unknown): Error {
    return new BackendUnavailableError(`the queue's database in ${this.#folder} cannot be opened: ${describe(error)}`);
  }

  #vacuum(): void {
    maintain((statement) => this.query(statement)).catch((error: unknown) => {
      this.#logger.warn("the queue's database could not be vacuumed", { error: describe(error) });
    });
  }
}

/** A statement without parameters may contain several commands. */
async function run(db: PGlite, statement: string, values: readonly unknown[] = []): Promise<PgQueryResult> {
  const result = values.length > 0 ? await db.query(statement, [...values]) : (await db.exec(statement)).at(-1);
  const rows = result?.rows ?? [];
  return { rows, rowCount: result?.affectedRows || rows.length };
}

/**
 * The queue's tables are small, so they are rewritten in full. That also reads every row and rebuilds every index, which
 * finds or repairs damage early. The plain VACUUM is for the catalogs, which the rewrite changes.
 */
async function maintain(query: (statement: string) => Promise<PgQueryResult>): Promise<void> {
  const { rows } = await query(
    "select format('bullmq.%I', tablename) as name from pg_tables where schemaname = 'bullmq'",
  );
  const tables = rows.map(({ name }: { readonly name: string }) => name);
  await query(`vacuum full ${tables.join(", ")}`);
  await query("vacuum");
  await query("checkpoint");
}

/** An error without a SQLSTATE means that the engine itself has failed. */
function isDamage(error: unknown): boolean {
  if (error instanceof TypeError || isShortage(describe(error))) return false;
  const code = codeOf(error) ?? "";
  return DAMAGE.test(code) || !/^[0-9][0-9A-Z]{4}$|^P0/.test(code);
}

/** PGlite's file system throws plain objects. */
function describe(error: unknown): string {
  return error instanceof Error || typeof error !== "object" ? messageOf(error) : JSON.stringify(error);
}

async function closeQuietly(db: PGlite): Promise<void> {
  await db.close().catch(() => undefined);
}
