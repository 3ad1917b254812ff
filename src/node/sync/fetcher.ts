import { isBug } from "../../base/runtime/assert.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { toError } from "../../base/runtime/errors.ts";
import type { Random } from "../../base/runtime/random.ts";
import { backoffMs } from "../../base/runtime/retry.ts";
import type { Answer, Question } from "../chain/question.ts";

/** A member of the committee, or a gateway. */
export interface Source {
  /** The id of the member, or the address of the gateway. */
  readonly name: string;
  /** Resolves to undefined if there is no response, or when `signal` aborts. */
  ask(question: Question, signal: AbortSignal): Promise<Answer | undefined>;
  /** Reports a response that was invalid or made our code throw. */
  blame(why: string | Error): void;
}

/** WIRE-4: if a response makes our code throw, blames the source and returns undefined. */
export async function blaming<T>(source: Source, work: () => T | Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    if (!isBug(error)) throw error;
    source.blame(error);
    return undefined;
  }
}

/** A `useless` response does not help, but its source may still be honest. */
export type Judged<T> = { readonly value: T } | "useless" | "false";

export interface FetchOptions<T> {
  readonly question: Question;
  readonly judge: (answer: Answer, source: Source) => Judged<T> | Promise<Judged<T>>;
  readonly signal: AbortSignal;
  /** The names of the sources that are most likely to have the data. */
  readonly first?: () => Iterable<string>;
  /** How long to wait for a source before also asking others. */
  readonly patienceMs: number;
  /** The maximum number of rounds. Each round asks every source. By default, the fetcher retries until it succeeds. */
  readonly roundsMax?: number;
}

/** The factor by which the fan-out grows with each step of a round. */
const GROWTH = 2;
/** The longest pause between two rounds, as a multiple of `patienceMs`. */
const PATIENCE_FACTOR_MAX = 16;
/** The cap on a source's count of consecutive failures. */
const FAILURES_MAX = 8;

/**
 * Fetches any data that this node is missing. Every response is verified, so any source will do. If a source does not
 * deliver in time, the fetcher asks more of them, doubling the number each time. It prefers sources that have delivered
 * before.
 */
export class Fetcher {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #sources: () => readonly Source[];
  readonly #failures = new Map<string, number>();
  #underWay = 0;

  constructor(clock: Clock, random: Random, sources: () => readonly Source[]) {
    this.#clock = clock;
    this.#random = random;
    this.#sources = sources;
  }

  /** The number of fetches in flight. */
  get underWay(): number {
    return this.#underWay;
  }

  get sources(): readonly Source[] {
    return this.#sources();
  }

  /** Resolves to the first useful response. Resolves to undefined after `roundsMax` rounds, or when `signal` aborts. */
  get<T>(options: FetchOptions<T>): Promise<T | undefined> {
    const { signal, patienceMs, roundsMax = Infinity } = options;
    if (signal.aborted) return Promise.resolve(undefined);
    this.#underWay += 1;
    return new Promise((resolve, reject) => {
      const control = new AbortController();
      const asked = new Set<string>();
      /** Two requests to one source may resolve to the same response, which is judged only once. */
      const judged = new WeakSet<Answer>();
      let cancel: CancelTimer | undefined;
      let width = 1;
      let rounds = 0;
      let waiting = 0;

      const end = (settle: () => void): void => {
        if (control.signal.aborted) return;
        control.abort();
        cancel?.();
        signal.removeEventListener("abort", stop);
        this.#underWay -= 1;
        settle();
      };
      const stop = (): void => {
        end(() => {
          resolve(undefined);
        });
      };
      const ask = async (source: Source): Promise<void> => {
        waiting += 1;
        const answer = await source.ask(options.question, control.signal);
        const isNew = answer !== undefined && !judged.has(answer) && !control.signal.aborted;
        if (isNew) judged.add(answer);
        const verdict = isNew ? await blaming(source, () => options.judge(answer, source)) : undefined;
        waiting -= 1;
        if (control.signal.aborted) return;
        if (typeof verdict === "object") {
          this.#failures.delete(source.name);
          end(() => {
            resolve(verdict.value);
          });
          return;
        }
        if (verdict === "false") source.blame(options.question.kind);
        this.#countFailure(source.name);
        if (waiting === 0 && asked.size > 0) next();
      };
      const next = (): void => {
        cancel?.();
        const open = this.#inOrder(options.first?.() ?? []).filter(({ name }) => !asked.has(name));
        const chosen = open.slice(0, width);
        width = chosen.length === 0 ? 1 : width * GROWTH;
        let pauseMs = patienceMs;
        if (chosen.length === 0 && asked.size > 0) {
          rounds += 1;
          pauseMs = backoffMs({ firstMs: patienceMs, maxMs: PATIENCE_FACTOR_MAX * patienceMs }, rounds);
          if (rounds >= roundsMax) {
            stop();
            return;
          }
          // Ask every source again after the backoff, because it may have the data by then.
          asked.clear();
        }
        cancel = this.#clock.setTimer(pauseMs, next);
        for (const source of chosen) {
          asked.add(source.name);
          ask(source).catch((error: unknown) => {
            end(() => {
              reject(toError(error));
            });
          });
        }
      };

      signal.addEventListener("abort", stop, { once: true });
      next();
    });
  }

  #countFailure(name: string): void {
    this.#failures.set(name, Math.min((this.#failures.get(name) ?? 0) + 1, FAILURES_MAX));
  }

  /**
   * Puts the likely sources first, then those with the fewest failures. Ties are broken randomly to spread the load.
   */
  #inOrder(first: Iterable<string>): Source[] {
    const likely = new Set(first);
    const ranked = this.#sources().map((source) => {
      const failures = this.#failures.get(source.name) ?? 0;
      return { source, rank: (likely.has(source.name) ? 0 : 1 + failures) + this.#random.fraction() };
    });
    const present = new Set(ranked.map(({ source }) => source.name));
    for (const name of this.#failures.keys()) if (!present.has(name)) this.#failures.delete(name);
    return ranked.sort((a, b) => a.rank - b.rank).map(({ source }) => source);
  }
}
