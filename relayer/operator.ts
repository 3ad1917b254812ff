import type { Jobs } from "./jobs.ts";
import type { KeyHolder } from "./keyHolder.ts";

/** Carries out the operator's commands, and remembers those that the loops have to follow. */
export class Operator {
  readonly #key: KeyHolder;
  readonly #jobs: Jobs;
  #isDraining = false;
  #isAdvanceAsked = false;

  constructor(key: KeyHolder, jobs: Jobs) {
    this.#key = key;
    this.#jobs = jobs;
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  get isAdvanceAsked(): boolean {
    return this.#isAdvanceAsked;
  }

  /** Stops accepting work, finishes pending transactions and releases the key. Pass `false` to resume. */
  async drain(on: boolean): Promise<void> {
    this.#isDraining = on;
    if (!on) return;
    await this.#jobs.queue?.drain();
    for (const { intent } of this.#key.session?.outbox.intents() ?? []) {
      // The session may end during any of these writes.
      const manager = this.#key.session?.manager;
      if (manager?.status(intent.id)?.kind === "planned") await manager.withdraw(intent.id, "drained");
    }
  }

  /** Makes the next round post the newest block, regardless of the policy. */
  advance(): void {
    this.#isAdvanceAsked = true;
  }

  /** Records that a round has followed `advance`. */
  advanced(): void {
    this.#isAdvanceAsked = false;
  }

  /** Retries failed jobs and reverted transactions, and returns how many there were. */
  async retry(): Promise<number> {
    const jobs = (await this.#jobs.queue?.retryFailed()) ?? 0;
    const reverted = this.#key.session?.outbox.intents().filter(({ state }) => state === "reverted") ?? [];
    for (const { intent } of reverted) await this.#key.session?.manager.retry(intent.id);
    return jobs + reverted.length;
  }
}
