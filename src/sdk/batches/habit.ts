/** An unused connection is closed after this long, because it would keep a Node process alive. */
export const IDLE_MS = 200;
/** A client is steady once its calls have come less than `IDLE_MS` apart for this long. */
export const STEADY_MS = 1_000;
/** A connection that is opened this soon after an unused one was closed will probably be needed again too. */
const REOPENED_MS = 10_000;

/** STREAM-5: tells from a client's earlier calls whether a stream is worth keeping open. A single burst delays no exit. */
export class Habit {
  #calledAtMs = -Infinity;
  #steadyFromMs = 0;
  #idledAtMs = -Infinity;
  #isReopened = false;

  called(nowMs: number): void {
    if (nowMs - this.#calledAtMs >= IDLE_MS) this.#steadyFromMs = nowMs;
    this.#calledAtMs = nowMs;
  }

  opened(nowMs: number): void {
    this.#isReopened = nowMs - this.#idledAtMs < REOPENED_MS;
  }

  /** Called when a connection is closed as unused. */
  idled(nowMs: number): void {
    this.#idledAtMs = nowMs;
  }

  get isSteady(): boolean {
    return this.#calledAtMs - this.#steadyFromMs >= STEADY_MS;
  }

  /** How long the connection stays open without a call. */
  get idleMs(): number {
    return this.#isReopened || this.isSteady ? IDLE_MS : 0;
  }
}
