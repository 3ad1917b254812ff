import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { toIntent, standalone } from "../../relayer/duties/drafts.ts";
import { openQueue, queueName, startWorker, type IntentQueue } from "../../relayer/queue.ts";
import type { Intent } from "../../relayer/tx/intent.ts";
import type { IntentStatus } from "../../relayer/tx/intentStatus.ts";
import { ZERO_HASH } from "../../src/base/crypto/hash.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { campaignSize } from "../support/campaignSize.ts";
import { until } from "../support/until.ts";
import { openForTest, presentBackends, type OpenedBackend } from "./support/backends.ts";

const ACCOUNT = "0x00000000000000000000000000000000000000Aa";
const MINED: IntentStatus = { kind: "mined", nonce: 0, hash: ZERO_HASH, gasUsed: 1n };

const droppedAs = (verdict: "already-done" | "unrecoverable", error: string): IntentStatus => {
  return { kind: "dropped", verdict, error, reason: `${verdict}: ${error}` };
};

const intentOf = (label: string): Intent => toIntent(1n, standalone(label, ACCOUNT, "0x01", "advance"));

// Creating a PGlite database takes seconds, so the short run uses PGlite only if there is no Redis.
const all = presentBackends();

describe.each(campaignSize({ short: all.slice(0, 2), full: all }))("the queue on %s", (kind) => {
  let opened: OpenedBackend;
  let queue: IntentQueue;
  /** Seconds that the queue's clock is ahead. */
  let ahead = 0;
  beforeAll(async () => {
    opened = await openForTest(kind);
    const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + ahead * 1_000 };
    queue = await openQueue(opened.backend, queueName(ACCOUNT), clock, silentLogger);
  });
  afterAll(async () => {
    await queue.close();
    await opened.close();
  });

  /** Delivers jobs to a sender that returns `statuses` in turn, and then repeats the last one. */
  function carry(...statuses: readonly (IntentStatus | Error)[]) {
    const offered: Intent[] = [];
    const ends: string[] = [];
    const worker = startWorker(opened.backend, {
      queue: queueName(ACCOUNT),
      pollMs: 20,
      clock: systemClock,
      logger: silentLogger,
      offer: (intent) => {
        const status = statuses[Math.min(offered.length, statuses.length - 1)] ?? MINED;
        offered.push(intent);
        return status instanceof Error ? Promise.reject(status) : Promise.resolve(status);
      },
      ended: (name, outcome) => void ends.push(`${name} ${outcome}`),
    });
    return { offered, ends, close: () => worker.close(true) };
  }

  it("JOB-1: an intent is delivered once and unchanged, and its job stays until it is mined", async () => {
    const intent = intentOf("advance-1");
    for (let i = 0; i < 3; i++) await queue.put(intent);
    const sender = carry({ kind: "planned" }, { kind: "pending", nonce: 0, hash: ZERO_HASH, attempts: 1 }, MINED);
    await until("its end", () => sender.ends.length > 0);
    expect(sender.offered).toEqual([intent, intent, intent]);
    expect(sender.ends).toEqual(["advance done"]);
    await sender.close();
  });

  it("JOB-3: an intent whose job has finished is delivered again only after a cooldown", async () => {
    const intent = intentOf("rotate-7");
    const sender = carry(droppedAs("already-done", "StakeTableTooEarly"));
    await queue.put(intent);
    await until("its end", () => sender.ends.length === 1);
    // An end is reported only once the queue has recorded it, which starts the cooldown.
    expect(await queue.counts()).toMatchObject({ active: 0 });
    await queue.put(intent);
    ahead = 60;
    await queue.put(intent);
    await until("its end", () => sender.ends.length === 2);
    expect(sender.offered).toHaveLength(2);
    // The clock is set back, or is that of another replica.
    ahead = -3_600;
    await queue.put(intent);
    await until("its end", () => sender.ends.length === 3);
    ahead = 0;
    await sender.close();
  });

  it("REPORT-2: a call that L1 rejects permanently becomes a failed job and is not retried", async () => {
    const sender = carry(droppedAs("unrecoverable", "SlasherNoOffence"));
    await queue.put(intentOf("evidence-12ab"));
    await until("its end", () => sender.ends.length === 1);
    expect([sender.offered.length, sender.ends]).toEqual([1, ["evidence failed"]]);
    expect((await queue.counts())["failed"]).toBe(1);
    await sender.close();
  });

  it("retries a job if the sender fails", async () => {
    const sender = carry(new Error("L1 is away"), MINED);
    await queue.put(intentOf("advance-2"));
    await until("its end", () => sender.ends.length === 1);
    expect(sender.ends).toEqual(["advance done"]);
    await sender.close();
  });
});
