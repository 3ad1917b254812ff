import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";

/** A request to one endpoint. */
export interface Attempt {
  readonly endpoint: string;
  /** Aborts if another endpoint was faster, or the caller gave up. */
  readonly signal: AbortSignal;
  /** Number of response bytes received so far. */
  received: number;
}

/** What to do after a failure: try the next endpoint, wait for the requests in flight, or give up. */
export type Verdict = "next" | "others" | "end";

export interface RaceOptions<T> {
  /** In the order in which they are tried. */
  readonly endpoints: readonly string[];
  readonly clock: Pick<Clock, "setTimer">;
  /** Number of endpoints that receive the request immediately. */
  readonly width: number;
  /** How long to wait for a silent endpoint before sending the request to the next one as well. */
  readonly patienceMs: number;
  /** Timeout for each endpoint's complete response. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  ask(attempt: Attempt): Promise<T>;
  judge(error: unknown): Verdict;
  /** Called as soon as an endpoint is silent or fails. */
  onSlow(endpoint: string): void;
}

export interface Failure {
  readonly endpoint: string;
  readonly error: unknown;
}

export interface Outcome<T> {
  /** The first valid response, if any. */
  readonly answer: { readonly endpoint: string; readonly value: T } | undefined;
  readonly failures: readonly Failure[];
}

/** An endpoint whose throughput is below this is treated as silent. */
const BYTES_PER_MS_MIN = 256;

interface Running {
  readonly control: AbortController;
  readonly cancelTimeout: CancelTimer;
}

/** Sends hedged requests to the endpoints in order, and resolves to the first valid response. Never rejects. */
export function race<T>(options: RaceOptions<T>): Promise<Outcome<T>> {
  const { clock, timeoutMs, signal } = options;
  const unasked = [...options.endpoints];
  const running = new Map<string, Running>();
  const failures: Failure[] = [];
  /** Doubles with each slow endpoint. If they are all slow, they are overloaded, and more requests would make it worse. */
  const patience: Backoff = { firstMs: options.patienceMs, maxMs: Infinity };
  let slowEndpoints = 0;
  let cancelPatience: CancelTimer = () => undefined;

  return new Promise((resolve) => {
    const abort = (): void => {
      finish();
    };

    function finish(answer?: Outcome<T>["answer"]): void {
      cancelPatience();
      signal?.removeEventListener("abort", abort);
      for (const [endpoint, { control }] of [...running]) {
        leave(endpoint);
        control.abort();
      }
      resolve({ answer, failures });
    }

    function watch(attempt: Attempt): void {
      const before = attempt.received;
      const patienceMs = backoffMs(patience, slowEndpoints + 1);
      cancelPatience = clock.setTimer(patienceMs, () => {
        if (attempt.received - before >= patienceMs * BYTES_PER_MS_MIN) {
          watch(attempt);
          return;
        }
        options.onSlow(attempt.endpoint);
        slowEndpoints++;
        askNext();
      });
    }

    function askNext(): void {
      cancelPatience();
      const endpoint = unasked.shift();
      if (endpoint === undefined) {
        if (running.size === 0) finish();
        return;
      }
      const control = new AbortController();
      const attempt = { endpoint, signal: control.signal, received: 0 };
      const cancelTimeout = clock.setTimer(timeoutMs, () => {
        fail(endpoint, new Error(`no answer within ${String(timeoutMs)} ms`));
        control.abort();
      });
      running.set(endpoint, { control, cancelTimeout });
      watch(attempt);
      options.ask(attempt).then(
        (value) => {
          if (leave(endpoint)) finish({ endpoint, value });
        },
        (error: unknown) => {
          fail(endpoint, error);
        },
      );
    }

    /** Returns whether the request was still running. */
    function leave(endpoint: string): boolean {
      running.get(endpoint)?.cancelTimeout();
      return running.delete(endpoint);
    }

    function fail(endpoint: string, error: unknown): void {
      if (!leave(endpoint)) return;
      failures.push({ endpoint, error });
      const verdict = options.judge(error);
      if (verdict !== "end") options.onSlow(endpoint);
      if (verdict === "next") askNext();
      else if (verdict === "end" || running.size === 0) finish();
    }

    signal?.addEventListener("abort", abort);
    if (signal?.aborted === true) finish();
    else for (let i = 0; i < Math.min(options.width, options.endpoints.length); i++) askNext();
  });
}
