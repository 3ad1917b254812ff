import type { Logger } from "../../base/runtime/logger.ts";

/** The opened parts of a node, to be closed in reverse order. */
export class Parts {
  readonly #closers: { readonly name: string; readonly close: () => Promise<void> | void }[] = [];
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  add<T>(name: string, part: T, close: (part: T) => Promise<void> | void): T {
    this.#closers.push({ name, close: () => close(part) });
    return part;
  }

  /** Closes all parts, even if closing one of them fails. */
  async close(): Promise<void> {
    for (;;) {
      const next = this.#closers.pop();
      if (next === undefined) return;
      try {
        await next.close();
      } catch (error) {
        this.#logger.error(`could not close: ${next.name}`, { error });
      }
    }
  }
}
