import { systemClock } from "../../base/runtime/clock.ts";

/** Caches the result of `ask` for `forMs`. A failure is not cached. */
export function cached<T>(forMs: number, ask: () => Promise<T>): () => Promise<T> {
  let last: { readonly answer: Promise<T>; readonly atMs: number } | undefined;
  return () => {
    if (last !== undefined && systemClock.wallMs() - last.atMs < forMs) return last.answer;
    const answer = ask();
    last = { answer, atMs: systemClock.wallMs() };
    answer.catch(() => {
      last = undefined;
    });
    return answer;
  };
}
