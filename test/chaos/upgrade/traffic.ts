import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import type { Client, Hash, Height, NamespaceId, Submission } from "crema";

import { reasonOf } from "../../compat/checks.ts";

const SENDERS = 4;
const PAUSE_MS = 200;
const DATA_BYTES = 1_000;

/** A rollup that keeps submitting and reading, and counts what a user would notice. */
export class Traffic {
  /** The transactions that were confirmed to their sender. */
  readonly confirmed = new Set<Hash>();
  /** The transactions that the reader has found in verified blocks. */
  readonly seen = new Set<Hash>();
  /** Why submissions failed. Each one counts as lost. */
  readonly failures: string[] = [];
  /** The longest that the reader has waited for a block. */
  longestGapMs = 0;
  /** Rejects if the reader fails. */
  readonly reading: Promise<void>;
  readonly #client: Client;
  readonly #namespace: NamespaceId;
  readonly #senders: readonly Promise<void>[];
  readonly #control = new AbortController();
  #isSending = true;

  constructor(client: Client, namespace: NamespaceId, from: Height) {
    this.#client = client;
    this.#namespace = namespace;
    this.reading = this.#read(from);
    this.#senders = Array.from({ length: SENDERS }, () => this.#send());
  }

  get lost(): number {
    return this.failures.length + this.missingFrom(this.seen);
  }

  /** How many of the confirmed transactions are not among these. */
  missingFrom(found: ReadonlySet<Hash>): number {
    return [...this.confirmed].filter((hash) => !found.has(hash)).length;
  }

  async submit(bytes: number): Promise<Submission> {
    const { signal } = this.#control;
    const submission = await this.#client.submit(this.#namespace, randomBytes(bytes), { signal });
    this.confirmed.add(submission.hash);
    return submission;
  }

  /** Waits for the submissions in flight. */
  async stopSending(): Promise<void> {
    this.#isSending = false;
    await Promise.all(this.#senders);
  }

  close(): void {
    this.#isSending = false;
    this.#control.abort();
  }

  async #send(): Promise<void> {
    while (this.#isSending) {
      await this.submit(DATA_BYTES).catch((error: unknown) => this.failures.push(reasonOf(error)));
      await sleep(PAUSE_MS);
    }
  }

  async #read(from: Height): Promise<void> {
    let lastMs: number | undefined;
    for await (const { transactions } of this.#client.follow(this.#namespace, { from, signal: this.#control.signal })) {
      const nowMs = performance.now();
      this.longestGapMs = Math.max(this.longestGapMs, Math.round(nowMs - (lastMs ?? nowMs)));
      lastMs = nowMs;
      for (const { hash } of transactions) this.seen.add(hash);
    }
  }
}
