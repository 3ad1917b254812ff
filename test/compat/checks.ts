/** Runs checks one after another, and prints their results. */
export class Checks {
  #passed = 0;
  #failed = 0;
  #skipped = 0;

  get hasFailed(): boolean {
    return this.#failed > 0;
  }

  /** Resolves to the result of `work`, or to undefined if it fails. */
  async run<T>(title: string, work: () => T | Promise<T>): Promise<T | undefined> {
    const startedMs = performance.now();
    const took = (): string => `(${((performance.now() - startedMs) / 1_000).toFixed(1)} s)`;
    try {
      const result = await work();
      this.#passed++;
      console.log(`ok    ${title} ${took()}`);
      return result;
    } catch (error) {
      this.#failed++;
      console.log(`FAIL  ${title} ${took()}\n${reasonOf(error).replace(/^/gm, "        ")}`);
      return undefined;
    }
  }

  skip(title: string, reason: string): void {
    this.#skipped++;
    console.log(`skip  ${title}: ${reason}`);
  }

  summary(): string {
    return `${this.#passed} passed, ${this.#failed} failed${this.#skipped > 0 ? `, ${this.#skipped} skipped` : ""}`;
  }
}

/** An error's message, followed by those of its causes. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${reasonOf(error.cause)}`;
}
