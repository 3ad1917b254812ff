import { describe, expect, it } from "vitest";

import { standalone, type Draft } from "../../relayer/duties/drafts.ts";
import type { ScheduledDuty, State } from "../../relayer/duties/duty.ts";
import { Failures, FAILURES_TOLERATED } from "../../relayer/failures.ts";
import type { ClientReader } from "../../relayer/l1/reader.ts";
import type { StakeState } from "../../relayer/l1/stakeState.ts";
import type { Nodes } from "../../relayer/nodes/nodes.ts";
import { Rounds, UNQUEUED_MAX } from "../../relayer/round.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import type { Committee } from "../../src/protocol/Committee.ts";
import { CommitteeId, Epoch, Height } from "../../src/protocol/scalars.ts";

const CLIENT: State["client"] = {
  height: Height(0n),
  epoch: Epoch(1n),
  committee: CommitteeId(1n),
  trustedUntil: 1n,
  freshAt: 0n,
  frozen: false,
};

const draftOf = (label: string): Draft =>
  standalone(label, "0x00", "0x", label.startsWith("evidence") ? "evidence" : "pay");
const always = (name: string, ...labels: readonly string[]): ScheduledDuty => ({
  name,
  draft: () => Promise.resolve(labels.map(draftOf)),
});

/** `down` names what fails: "events", "nodes", "queue", or the label of a call that the queue refuses. */
function setUp(duties: readonly ScheduledDuty[], committees = 1) {
  const down = new Set<string>();
  const unless = <T>(part: string, value: T): Promise<T> =>
    down.has(part) ? Promise.reject(new Error(`${part} down`)) : Promise.resolve(value);
  const reader = {
    head: () => Promise.resolve({ number: 1n, time: 1n }),
    client: () => Promise.resolve(CLIENT),
    newestCommittee: () => Promise.resolve(CommitteeId(1n)),
  } as ClientReader;
  const stake: Pick<StakeState, "refresh" | "newestCommittees"> = {
    refresh: () => unless("events", undefined),
    newestCommittees: () => Array.from({ length: committees }, () => ({}) as Committee),
  };
  const nodes: Pick<Nodes, "newest"> = { newest: () => unless("nodes", []) };
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const failures = new Failures();
  const rounds = new Rounds({ reader, stake: stake as StakeState, nodes: nodes as Nodes, logger }, duties, failures);
  /** Returns the labels that the round queued. */
  async function run(): Promise<readonly string[]> {
    const queued: string[] = [];
    await rounds.run(async ({ label }) => {
      queued.push(await unless("queue", await unless(label, label)));
    });
    return queued;
  }
  return { down, warnings, failures, rounds, run };
}

describe("ROUND-1: a failure does not cost the rest of the round", () => {
  it("runs the duties on the known committees while L1's events cannot be read", async () => {
    const { down, run, warnings } = setUp([always("pay", "pay-1")]);
    down.add("events");
    expect(await run()).toEqual(["pay-1"]);
    expect(warnings).toEqual(["reading L1's finalized events failed and will be retried"]);
  });

  it("decides nothing before it knows a committee", async () => {
    const { down, run } = setUp([always("pay", "pay-1")], 0);
    down.add("events");
    await expect(run()).rejects.toThrow("events down");
  });

  it("queues the other calls of a duty, and those of other duties", async () => {
    const { down, run } = setUp([always("settle", "settle-1", "settle-2"), always("pay", "pay-1")]);
    down.add("settle-1");
    expect(await run()).toEqual(["settle-2", "pay-1"]);
  });

  it("repeats an infrequent duty in the round after it failed", async () => {
    const { down, run } = setUp([{ ...always("pay", "pay-1"), everyRounds: 10 }]);
    down.add("queue");
    await run();
    down.clear();
    expect([await run(), await run()]).toEqual([["pay-1"], []]);
  });

  it.each([UNQUEUED_MAX, UNQUEUED_MAX + 1])(
    "keeps the newest of %i pieces of evidence for the queue",
    async (count) => {
      const labels = Array.from({ length: count }, (_, index) => `evidence-${String(index)}`);
      const unseen = labels.map(draftOf);
      const { down, run } = setUp([{ name: "evidence", draft: () => Promise.resolve(unseen.splice(0)) }]);
      down.add("queue");
      await run();
      down.clear();
      expect([await run(), await run()]).toEqual([labels.slice(-UNQUEUED_MAX), []]);
    },
  );
});

it.each([
  ["events", "reading L1's finalized events keeps failing: events down"],
  ["nodes", "asking the nodes keeps failing: nodes down"],
  ["queue", 'the duty "post" keeps failing: queue down'],
])("ROUND-2: names the cause while %s fail, and keeps an operator's request to post", async (part, reason) => {
  const { down, run, failures, rounds } = setUp([always("post", "advance-1")]);
  down.add(part);
  for (let round = 0; round < FAILURES_TOLERATED; round++) await run();
  expect([failures.describe(), rounds.hasDecidedPost()]).toEqual([undefined, false]);
  await run();
  expect(failures.describe()).toBe(reason);
  down.clear();
  await run();
  expect([failures.describe(), rounds.hasDecidedPost()]).toEqual([undefined, true]);
});
