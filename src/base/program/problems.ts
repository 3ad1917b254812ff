import { sleep, type Clock } from "../runtime/clock.ts";
import { messageOf } from "../runtime/errors.ts";
import type { Logger } from "../runtime/logger.ts";
import { isAborted } from "../runtime/timeLimit.ts";
import { withoutRepeats } from "../runtime/withoutRepeats.ts";

/** How often `watch` checks a service. */
export const PROBE_MS = 5_000;
/** For a part that fails now and then in normal operation. */
export const GRACE_MS = 5_000;
const REASON_LENGTH_MAX = 500;

interface Failure {
  readonly reason: string;
  readonly sinceMs: number;
  /** False until the part has kept failing for its grace period. */
  readonly isLasting: boolean;
}

/**
 * The parts of a program that are failing, for its status and its log. A part's name is the subject of a sentence, such as
 * "op-node". Names come from the code and the configuration, so there are only a few.
 */
export class Problems {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #failures = new Map<string, Failure>();
  /** The warnings that have not been followed by a recovery. A part that flaps logs one pair a minute. */
  readonly #warned = new Set<string>();

  constructor(logger: Logger, clock: Clock) {
    this.#clock = clock;
    const warn: Logger["warn"] = (message, fields) => {
      this.#warned.add(message);
      logger.warn(message, fields);
    };
    this.#logger = withoutRepeats({ ...logger, warn }, clock);
  }

  /** One clause for each failing part, with the cause. */
  get all(): readonly string[] {
    return [...this.#failures].flatMap(([part, { reason, isLasting }]) =>
      isLasting ? [`${failing(part)}: ${reason}`] : [],
    );
  }

  has(part: string): boolean {
    return this.#failures.get(part)?.isLasting === true;
  }

  /** With `graceMs`, the part counts as failing only once it fails again that much later, without having worked in between. */
  failed(part: string, cause: unknown, graceMs = 0): void {
    const nowMs = this.#clock.monotonicMs();
    const sinceMs = this.#failures.get(part)?.sinceMs ?? nowMs;
    const reason = messageOf(cause).replace(/\s+/g, " ").slice(0, REASON_LENGTH_MAX);
    const isLasting = nowMs - sinceMs >= graceMs;
    this.#failures.set(part, { reason, sinceMs, isLasting });
    if (isLasting) this.#logger.warn(failing(part), { reason });
  }

  worked(part: string): void {
    this.#failures.delete(part);
    if (this.#warned.delete(failing(part))) this.#logger.info(`${part} works again`);
  }

  allWorked(): void {
    for (const part of this.#failures.keys()) this.worked(part);
  }

  /** Records one outcome. `failure` is undefined if the part worked. */
  note(part: string, failure: unknown): void {
    if (failure === undefined) this.worked(part);
    else this.failed(part, failure);
  }

  /** Records the outcome of some work, and passes it on. */
  async track<T>(part: string, work: Promise<T>): Promise<T> {
    try {
      const result = await work;
      this.worked(part);
      return result;
    } catch (error) {
      this.failed(part, error);
      throw error;
    }
  }

  /** Checks a service until the signal aborts, so that the status is right even while the program has no use for it. */
  async watch(part: string, probe: () => Promise<unknown>, signal: AbortSignal): Promise<void> {
    while (!isAborted(signal)) {
      try {
        await probe();
        this.worked(part);
      } catch (error) {
        if (!isAborted(signal)) this.failed(part, error);
      }
      await sleep(this.#clock, PROBE_MS, signal);
    }
  }
}

function failing(part: string): string {
  return `${part} is failing`;
}

/** The status of a program that has these problems. */
export function describeProblems(problems: readonly string[]): string {
  return `Not ready, because ${problems.join("; ")}.`;
}
