import { messageOf } from "../src/base/runtime/errors.ts";

/** One or two failures in a row are normal behind a busy endpoint. After more, the relayer is not ready. */
export const FAILURES_TOLERATED = 2;

/** Remembers which parts of a relayer's work keep failing, and why. The code names the parts, so there are only a few. */
export class Failures {
  readonly #parts = new Map<string, { readonly count: number; readonly reason: string }>();

  failed(part: string, error: unknown): void {
    this.#parts.set(part, { count: (this.#parts.get(part)?.count ?? 0) + 1, reason: messageOf(error) });
  }

  succeeded(part: string): void {
    this.#parts.delete(part);
  }

  /** Whether the last attempt failed. */
  has(part: string): boolean {
    return this.#parts.has(part);
  }

  /** Names each part that keeps failing with its last error, or returns undefined if there is none. */
  describe(): string | undefined {
    const lasting = [...this.#parts].filter(([, { count }]) => count > FAILURES_TOLERATED);
    if (lasting.length === 0) return undefined;
    return lasting.map(([part, { reason }]) => `${part} keeps failing: ${reason}`).join("; ");
  }
}
