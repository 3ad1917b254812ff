/** Runs asynchronous tasks one at a time, in the order of the calls. Callers limit how many may wait. */
export class Serial {
  #last: Promise<void> = Promise.resolve();

  /** A task that fails rejects only its own call, and the next one still runs. */
  run<T>(task: () => T | Promise<T>): Promise<T> {
    const result = this.#last.then(task);
    this.#last = result.then(ignore, ignore);
    return result;
  }

  /** Resolves when the tasks that have been queued so far have ended, and never rejects. */
  idle(): Promise<void> {
    return this.#last;
  }
}

function ignore(): void {
  return undefined;
}
