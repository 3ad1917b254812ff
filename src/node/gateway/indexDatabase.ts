import { DatabaseSync, type SQLInputValue, type SQLOutputValue, type StatementSync } from "node:sqlite";

import { assert } from "../../base/runtime/assert.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { checkIndexFiles, damage, sqliteFailure, type IndexError } from "./indexFile.ts";

export type Row = Readonly<Record<string, SQLOutputValue>>;

/** The SQLite connection behind the archive. It notices every failure, whichever request runs into it. */
export class IndexDatabase {
  readonly path: string;
  readonly #database: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  #onFailure: (error: IndexError) => void = () => undefined;
  #failure: IndexError | undefined;

  /** Throws `IndexError`, as every method does. */
  constructor(path: string) {
    this.path = path;
    checkIndexFiles(path);
    this.#database = this.#guarded(() => new DatabaseSync(path, { readBigInts: true }));
  }

  /** Sets the listener for the first failure. */
  onFailure(listener: (error: IndexError) => void): void {
    this.#onFailure = listener;
  }

  exec(sql: string): void {
    this.#guarded(() => {
      this.#database.exec(sql);
    });
  }

  begin(): void {
    if (!this.#database.isTransaction) this.exec("BEGIN");
  }

  commit(): void {
    if (this.#database.isTransaction) this.exec("COMMIT");
  }

  run(sql: string, ...values: readonly SQLInputValue[]): void {
    this.#guarded(() => this.#prepare(sql).run(...values));
  }

  /** Returns the first row, converted by `read`. A row that `read` rejects is damage. */
  get<T>(read: (row: Row) => T, sql: string, ...values: readonly SQLInputValue[]): T | undefined {
    const row = this.#guarded(() => this.#prepare(sql).get(...values));
    return row === undefined ? undefined : this.#converted(read, row);
  }

  all<T>(read: (row: Row) => T, sql: string, ...values: readonly SQLInputValue[]): T[] {
    return this.#guarded(() => this.#prepare(sql).all(...values)).map((row) => this.#converted(read, row));
  }

  tables(): string[] {
    return this.all((row) => textIn(row, "name"), "SELECT name FROM sqlite_schema WHERE type = 'table'");
  }

  /** Reports content that cannot be right. */
  damaged(reason: string): never {
    return this.fail(damage(this.path, reason));
  }

  /** Reports a failure of the index, after which every method throws it. */
  fail(failure: IndexError): never {
    this.#failure = failure;
    this.#onFailure(failure);
    throw failure;
  }

  /** Throws if the index has failed. */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Commits and closes. After a failure, it discards what is uncommitted. */
  close(): void {
    try {
      if (this.#failure === undefined) this.commit();
    } finally {
      this.#database.close();
    }
  }

  #converted<T>(read: (row: Row) => T, row: Row): T {
    try {
      return read(row);
    } catch (error) {
      return this.damaged(messageOf(error));
    }
  }

  #guarded<T>(work: () => T): T {
    // SQLite may have rolled back the open transaction, so any later write would leave a gap.
    this.check();
    try {
      return work();
    } catch (error) {
      const failure = sqliteFailure(this.path, error);
      if (failure === undefined) throw error;
      return this.fail(failure);
    }
  }

  #prepare(sql: string): StatementSync {
    const known = this.#statements.get(sql);
    if (known !== undefined) return known;
    const statement = this.#database.prepare(sql);
    this.#statements.set(sql, statement);
    return statement;
  }
}

export function integerIn(row: Row, column: string): bigint {
  const value = row[column];
  assert(typeof value === "bigint", `column ${column} holds integers`);
  return value;
}

export function bytesIn(row: Row, column: string): Uint8Array {
  const value = row[column];
  assert(value instanceof Uint8Array, `column ${column} holds bytes`);
  return value;
}

export function numberIn(row: Row, column: string): number {
  return Number(integerIn(row, column));
}

export function textIn(row: Row, column: string): string {
  const value = row[column];
  assert(typeof value === "string", `column ${column} holds text`);
  return value;
}
