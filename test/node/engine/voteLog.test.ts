import { describe, expect, it } from "vitest";

import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { ChainStore } from "../../../src/node/chain/chainStore.ts";
import { UNARCHIVED_MAX, VoteLog, WAITING_VIEWS_MAX, type Journal } from "../../../src/node/engine/voteLog.ts";
import type { JournalRecord } from "../../../src/protocol/consensus/output.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import { CommitteeId, Epoch, Height, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { quickConfig } from "../../simulation/world.ts";
import { memoryPayloads } from "../../support/memoryPayloads.ts";
import { createMemoryStore } from "../../support/memoryStore.ts";
import { memoryJournal } from "./support/memoryJournal.ts";

const epoch = Epoch(1n);
const block = keccakHash(Uint8Array.of(1));
const nullified = {
  type: "certificate",
  certificate: {
    vote: Vote.nullify(epoch, View(99n)),
    absent: Uint8Array.of(0),
    signature: new Uint8Array(96).fill(1),
  },
} as const satisfies JournalRecord;
const voted: JournalRecord = { type: "vote", vote: Vote.notarize(epoch, View(100n), block) };

async function openLog(journal: Journal): Promise<{ log: VoteLog; chain: ChainStore }> {
  const chain = await ChainStore.open(createMemoryStore(), await memoryPayloads(), Genesis.header(quickConfig()));
  return { log: new VoteLog(journal, chain), chain };
}

async function restarted(): Promise<{ journal: Journal; log: VoteLog; chain: ChainStore }> {
  const journal = memoryJournal();
  const { log: before } = await openLog(journal);
  before.persist(epoch, View(100n), { type: "persist", record: nullified, sync: false });
  before.persist(epoch, View(100n), { type: "persist", record: voted, sync: true });
  const { log, chain } = await openLog(journal);
  expect(await log.replay(epoch)).toEqual([nullified, voted]);
  log.persist(epoch, View(101n), { type: "persist", record: voted, sync: true });
  return { journal, log, chain };
}

describe("VoteLog", () => {
  it("REC-2: votes from before a restart are forgotten only when their view is final", async () => {
    const { journal, log } = await restarted();
    await log.stored(epoch, View(90n));
    const { log: later } = await openLog(journal);
    expect(await later.replay(epoch)).toEqual([nullified, voted, voted]);
    await log.stored(epoch, View(100n));
    expect(await (await openLog(journal)).log.replay(epoch)).toEqual([voted]);
  });

  it("HEAL-6: an unreadable entry costs the records before it, and does not stop the node", async () => {
    const { journal, log } = await restarted();
    journal.append(Uint8Array.of(1, 2, 3));
    log.persist(epoch, View(102n), { type: "persist", record: nullified, sync: true });
    expect(await (await openLog(journal)).log.replay(epoch)).toEqual([nullified]);
  });

  it("REC-2: certificates from before a restart go to the archive", async () => {
    const { log, chain } = await restarted();
    await log.stored(epoch, View(90n));
    expect(await chain.certificate(epoch, View(99n), "nullify")).toEqual(nullified.certificate);
  });

  it.each([
    [64, WAITING_VIEWS_MAX],
    [8, 4],
    [1, 0],
  ])(
    "REC-2: with a window of %i, a certificate waits for %i views, and a restart does not lose it",
    async (window, views) => {
      const journal = memoryJournal();
      const { log, chain } = await openLog(journal);
      log.persist(epoch, View(100n), { type: "persist", record: nullified, sync: false });
      await log.stored(epoch, View(98n + BigInt(views)), window);
      expect(await chain.certificate(epoch, View(99n), "nullify")).toBeUndefined();
      const later = await openLog(journal);
      await later.log.replay(epoch);
      expect(await later.chain.certificate(epoch, View(99n), "nullify")).toEqual(nullified.certificate);
      await log.stored(epoch, View(99n + BigInt(views)), window);
      expect(await chain.certificate(epoch, View(99n), "nullify")).toEqual(nullified.certificate);
    },
  );

  it("REC-2: is truncated even if every epoch is shorter than that wait", async () => {
    const { log } = await openLog(memoryJournal());
    for (const each of [1n, 2n, 3n, 4n].map(Epoch)) {
      for (const view of [1n, 2n, 3n].map(View)) {
        const certificate = { ...nullified.certificate, vote: Vote.nullify(each, view) };
        log.persist(each, View(view + 1n), { type: "persist", record: { ...nullified, certificate }, sync: false });
        await log.stored(each, view, 64);
      }
      await log.archive();
    }
    expect(log.marks).toBe(3);
  });

  it("REC-2: certificates are archived even if no block becomes final", async () => {
    const { log, chain } = await openLog(memoryJournal());
    const last = View(BigInt(UNARCHIVED_MAX) + 1n);
    for (let view = 1n; view <= last; view++) {
      const certificate = { ...nullified.certificate, vote: Vote.nullify(epoch, View(view)) };
      log.persist(epoch, View(view), { type: "persist", record: { type: "certificate", certificate }, sync: false });
    }
    await log.sync();
    expect(await chain.certificate(epoch, last, "nullify")).toBeDefined();
  });

  it("REC-1: re-entering an epoch in the same process replays its records", async () => {
    const { log } = await restarted();
    expect(await log.replay(epoch)).toEqual([nullified, voted, voted]);
    expect(await log.replay(Epoch(2n))).toEqual([]);
  });

  it("DA-11: a verdict is restored after a restart only if the payload is on disk", async () => {
    const journal = memoryJournal();
    const { log, chain } = await openLog(journal);
    const certified = (verdict: "valid" | "invalid", byte: number): JournalRecord => {
      return { type: "verdict", epoch, block: keccakHash(Uint8Array.of(byte)), verdict };
    };
    const [held, lost, invalid] = [certified("valid", 1), certified("valid", 2), certified("invalid", 3)];
    await chain.savePayload({ epoch, view: View(1n), block }, Uint8Array.of(7));
    for (const record of [held, lost, invalid]) {
      log.persist(epoch, View(1n), { type: "persist", record, sync: false });
    }
    expect(await new VoteLog(journal, chain).replay(epoch)).toEqual([held, invalid]);
  });

  describe("after a resume", () => {
    const taken = { epoch, block, committee: CommitteeId(2n), height: Height(0n) };

    it("RESUME-8: records from an abandoned branch are not replayed, even in an epoch with the same number", async () => {
      const { journal, log, chain } = await restarted();
      await chain.takeResume(taken);
      // This holds even if the machine stops before the log is truncated.
      expect(await new VoteLog(journal, chain).replay(epoch)).toEqual([]);
      await log.leaveBehind();
      log.persist(epoch, View(1n), { type: "persist", record: nullified, sync: true });
      expect(await new VoteLog(journal, chain).replay(epoch)).toEqual([nullified]);
    });

    it("RESUME-8, HEAL-6: records from a journal that was set aside during the resume are not replayed", async () => {
      const { journal, chain } = await restarted();
      const followers = new VoteLog(memoryJournal(), chain);
      await chain.takeResume(taken);
      await followers.leaveBehind();
      expect(await new VoteLog(journal, chain).replay(epoch)).toEqual([]);
    });

    it("REC-1: a journal that replaces a lost one is replayed, whatever index the lost one had reached", async () => {
      const { log, chain } = await restarted();
      await chain.takeResume(taken);
      await log.leaveBehind();
      const journal = memoryJournal();
      new VoteLog(journal, chain).persist(epoch, View(1n), { type: "persist", record: voted, sync: true });
      expect(await new VoteLog(journal, chain).replay(epoch)).toEqual([voted]);
    });
  });

  it("ACC-3: a fork record survives truncation", async () => {
    const { journal, log, chain } = await restarted();
    await log.noteFork();
    log.persist(epoch, View(102n), { type: "persist", record: voted, sync: true });
    log.persist(epoch, View(103n), { type: "persist", record: voted, sync: true });
    await log.stored(epoch, View(102n));
    const later = new VoteLog(journal, chain);
    expect(later.isForked).toBe(false);
    expect(await later.replay(epoch)).toEqual([voted]);
    expect(later.isForked).toBe(true);
  });
});
