import type { CancelTimer, Clock } from "../../src/base/runtime/clock.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import type { LogFields, Logger } from "../../src/base/runtime/logger.ts";
import { REPEAT_AFTER_MS } from "../../src/base/runtime/withoutRepeats.ts";
import type { Probe } from "./probes.ts";

/** Providers and KMS charge for every request. */
export const PROBE_EVERY_MS = 30_000;
export const PROBE_AGAIN_MS = 5_000;
/** How often the log is brought up to date. */
export const REPORT_EVERY_MS = 10_000;
/** Errors from ethers can quote a whole transaction. */
const REASON_LENGTH_MAX = 1_000;

export interface ReadinessOptions {
  /** Rejects with the cause if the relayers have found that they cannot work. */
  readonly check: () => Promise<void>;
  readonly probes: readonly Probe[];
  readonly clock: Clock;
  readonly logger: Logger;
}

/** OPS-6: the one answer that `/readyz`, `status` and the log give. */
export class Readiness {
  readonly #options: ReadinessOptions;
  /** What is wrong, by part. */
  readonly #reasons: Map<string, string>;
  readonly #timers = new Set<CancelTimer>();
  #fields: LogFields = {};
  #reported: { readonly isReady: boolean; readonly atMs: number } | undefined;
  #isStopped = false;

  constructor(options: ReadinessOptions) {
    this.#options = options;
    this.#reasons = new Map(options.probes.map(({ part }) => [part, "not checked yet"]));
  }

  /** Starts the probes, and logs every change of readiness. The line "ready" carries `fields`. */
  start(fields: LogFields): void {
    this.#fields = fields;
    void Promise.all(this.#options.probes.map((probe) => this.#probe(probe))).then(() => this.#report());
    this.#keepReporting();
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers) cancel();
  }

  /** Records that a part has failed. Unless a probe finds it working again, it stays that way. */
  fail(part: string, error: unknown): void {
    this.#reasons.set(part, messageOf(error).slice(0, REASON_LENGTH_MAX));
  }

  /** Everything that keeps the relayer from working. Empty if it is ready. */
  async problems(): Promise<readonly string[]> {
    const found = await this.#options.check().then(
      () => [],
      (error: unknown) => [messageOf(error)],
    );
    return [...found, ...[...this.#reasons].map(([part, reason]) => `${part}: ${reason}`)];
  }

  async #probe(probe: Probe): Promise<void> {
    try {
      await probe.run();
      // Scripts wait for the line "ready", so it does not wait for the next report.
      if (this.#reasons.delete(probe.part) && this.#reasons.size === 0) void this.#report();
    } catch (error) {
      this.fail(probe.part, error);
    }
    this.#later(this.#reasons.has(probe.part) ? PROBE_AGAIN_MS : PROBE_EVERY_MS, () => this.#probe(probe));
  }

  #keepReporting(): void {
    this.#later(REPORT_EVERY_MS, async () => {
      await this.#report();
      this.#keepReporting();
    });
  }

  async #report(): Promise<void> {
    const { clock, logger } = this.#options;
    const problems = await this.problems();
    const [isReady, atMs] = [problems.length === 0, clock.monotonicMs()];
    const last = this.#reported;
    const isRepeat = last?.isReady === isReady && (isReady || atMs - last.atMs < REPEAT_AFTER_MS);
    if (isRepeat || this.#isStopped) return;
    this.#reported = { isReady, atMs };
    if (isReady) logger.info("ready", this.#fields);
    else logger.warn("not ready", { problems });
  }

  #later(delayMs: number, work: () => Promise<void>): void {
    if (this.#isStopped) return;
    const cancel = this.#options.clock.setTimer(delayMs, () => {
      this.#timers.delete(cancel);
      void work();
    });
    this.#timers.add(cancel);
  }
}
