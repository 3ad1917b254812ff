import type { Clock } from "../runtime/clock.ts";
import { TimeoutError } from "./errors.ts";

export interface CallOptions {
  readonly signal?: AbortSignal;
  /** Timeout for the whole call, in milliseconds. The call throws `TimeoutError` when it expires. */
  readonly timeoutMs?: number;
}

/** Rejects at the deadline or when the caller aborts, even if `work` is still blocked. */
export async function withDeadline<T>(
  clock: Pick<Clock, "setTimer">,
  what: string,
  { signal, timeoutMs }: CallOptions,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const control = new AbortController();
  const abort = (): void => {
    control.abort(signal?.reason);
  };
  signal?.addEventListener("abort", abort);
  const cancel =
    timeoutMs !== undefined &&
    clock.setTimer(timeoutMs, () => {
      control.abort(new TimeoutError(what, timeoutMs));
    });
  try {
    const end = new Promise<undefined>((resolve) => {
      control.signal.addEventListener("abort", () => {
        resolve(undefined);
      });
    });
    const result = await Promise.race([end, work(control.signal).then((value) => ({ value }))]);
    if (result !== undefined) return result.value;
    throw control.signal.reason;
  } finally {
    if (cancel !== false) cancel();
    signal?.removeEventListener("abort", abort);
  }
}
