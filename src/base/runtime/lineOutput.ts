import { writeSync } from "node:fs";

import { codeOf } from "./errors.ts";

/** How many bytes are buffered for a slow reader. Further lines are dropped. */
export const WAITING_BYTES_MAX = 1024 * 1024;
const RETRY_MS = 20;
/** How long a process waits for a slow reader before it exits. */
const LAST_WAIT_MS = 1_000;

/**
 * Writes lines to a file, pipe or socket without ever blocking on its reader. Each line is written immediately, so a killed
 * process loses none. Lines wait in memory only while the pipe is full.
 */
export class LineOutput {
  readonly #descriptor: number;
  readonly #onDropped: (count: number) => void;
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #dropped = 0;
  #isClosed = false;
  #timer: NodeJS.Timeout | undefined;

  /** `onDropped` is called with the number of dropped lines once there is room again. */
  constructor(descriptor: number, onDropped: (count: number) => void) {
    this.#descriptor = descriptor;
    this.#onDropped = onDropped;
    // Reading this property makes Node set a pipe or socket to non-blocking, so that writing to a full one fails immediately.
    if (descriptor === 1) Reflect.get(process, "stdout");
    if (descriptor === 2) Reflect.get(process, "stderr");
  }

  write(line: string): void {
    if (this.#isClosed) return;
    const bytes = Buffer.from(line);
    const room = WAITING_BYTES_MAX - bytes.length;
    if (this.#waitingBytes > room) this.#flush();
    if (this.#waitingBytes > room) {
      this.#dropped += 1;
      return;
    }
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    if (!this.#flush()) this.#retry();
  }

  /** Writes as many buffered lines as the reader accepts. Returns whether the buffer is now empty. */
  #flush(): boolean {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const written = this.#write(next);
      this.#waitingBytes -= written;
      if (written < next.length) {
        this.#waiting[0] = next.subarray(written);
        return false;
      }
      this.#waiting.shift();
    }
    return true;
  }

  #write(bytes: Buffer): number {
    try {
      return writeSync(this.#descriptor, bytes);
    } catch (error) {
      // A closed pipe stays closed. Other errors, such as a full disk, may go away.
      if (codeOf(error) === "EPIPE") {
        this.#isClosed = true;
        return bytes.length;
      }
      return 0;
    }
  }

  #retry(): void {
    if (this.#timer !== undefined) return;
    process.once("exit", this.#flushAtExit);
    this.#timer = setInterval(() => {
      if (!this.#flush()) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
      process.off("exit", this.#flushAtExit);
      this.#reportDropped();
    }, RETRY_MS);
    this.#timer.unref();
  }

  #reportDropped(): void {
    const dropped = this.#dropped;
    this.#dropped = 0;
    if (dropped > 0) this.#onDropped(dropped);
  }

  readonly #flushAtExit = (): void => {
    const pause = new Int32Array(new SharedArrayBuffer(4));
    const end = performance.now() + LAST_WAIT_MS;
    while (!this.#flush() && performance.now() < end) Atomics.wait(pause, 0, 0, 1);
    this.#reportDropped();
  };
}
