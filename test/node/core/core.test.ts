import { afterEach, describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { AppliedResume, L1View } from "../../../src/l1/follower/l1View.ts";
import { numberOf } from "../../../src/node/chain/question.ts";
import type { Message } from "../../../src/node/mesh/message.ts";
import type { SubmitOutcome } from "../../../src/protocol/api/submission.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { CommitteeId, Epoch, Height, NamespaceId, View } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { memoryPayloads } from "../../support/memoryPayloads.ts";
import { createMemoryStore } from "../../support/memoryStore.ts";
import { committee, epoch, peerOf, signedBy } from "../engine/support/fourMembers.ts";
import { isolatedCore, stopAll, type IsolatedCore, type IsolatedOptions } from "../engine/support/isolatedCore.ts";
import { memoryJournal } from "../engine/support/memoryJournal.ts";
import { chainOf, finalize } from "../engine/support/signedChain.ts";
import { sourceOf } from "../sync/source.ts";
import { answerFrom, holderOf, nextEpochOf, withPayload } from "../sync/syncWorld.ts";

afterEach(stopAll);

const LENGTH = 30;
const own = chainOf(LENGTH);
const others = chainOf(LENGTH + 1, 7n);
const handover = { ...expectPresent(own.at(-1), "a header"), nextCommittee: CommitteeId(2n) };
const firstEpoch = [...own.slice(0, -1), handover];

/** An L1 on which every committee exists and has the same members. */
const everyCommittee: Partial<L1View> = { committee: (id) => ({ ...committee, id }) };

/** Advances time in small steps, and returns everything that the core sends. */
async function pass({ wait }: IsolatedCore, ms: number): Promise<Message[]> {
  const said: Message[] = [];
  for (let passed = 0; passed < ms; passed += 200) said.push(...(await wait(200)));
  return said;
}

/** Creates a core that has synced these blocks from a gateway. If it has a seat, it is seat 3. */
async function coreWith(
  headers: readonly Header.Header[],
  { l1 = {}, ports = {}, hasSeat = true }: IsolatedOptions & { readonly hasSeat?: boolean } = {},
): Promise<IsolatedCore> {
  const gateways = [holderOf("gateway", headers, 10)];
  const isolated = await isolatedCore(hasSeat ? 3 : undefined, {
    l1: { ...everyCommittee, ...l1 },
    ports: { gateways, ...ports },
  });
  for (let times = 0; times < 50 && isolated.core.chain.height !== BigInt(headers.length); times++)
    await pass(isolated, 200);
  expect(isolated.core.chain.height).toBe(BigInt(headers.length));
  return isolated;
}

const votesOf = (said: readonly Message[]): bigint[] => {
  return said.flatMap((message) => (message.type === "vote" ? [message.signed.vote.epoch] : []));
};

describe("a node", () => {
  it("SYNC-1: a node with a seat catches up first, and then votes in the epoch of the newest block", async () => {
    const isolated = await coreWith([...firstEpoch, ...nextEpochOf(firstEpoch, 3)]);
    expect(new Set(votesOf(await pass(isolated, 5_000)))).toEqual(new Set([2n]));
    expect(isolated.core.status()).toMatchObject({ epoch: 2n, validator: 4n });
  });

  it("END-5: votes up to the last block of a deployment, and not above it", async () => {
    const votesUnder = async (last: number) =>
      new Set(
        votesOf(await pass(await coreWith(firstEpoch, { l1: { lastHeight: () => Height(BigInt(last)) } }), 5_000)),
      );
    expect([await votesUnder(2 * LENGTH), await votesUnder(LENGTH)]).toEqual([new Set([2n]), new Set()]);
  });

  it("without a seat follows the chain, and forwards its users' transactions", async () => {
    const transaction = Transaction.plain(NamespaceId(7n), Uint8Array.of(1));
    const gateway = holderOf("gateway", own);
    const taking = sourceOf("taking", ({ kind }) => {
      return kind === "submit" ? { kind: "submitted", outcome: { kind: "accepted" } } : { kind: "nothing" };
    });
    const isolated = await coreWith(own, { hasSeat: false, ports: { gateways: [gateway, taking] } });
    const outcome = isolated.core.submit(transaction);
    expect(votesOf(await pass(isolated, 2_000))).toEqual([]);
    expect(await outcome).toEqual({ kind: "accepted" });
    expect(taking.asked).toContainEqual({ kind: "submit", transaction });
  });

  it("GOSSIP-4: forwards transactions while catching up, and keeps them until they are final", async () => {
    const gateway = sourceOf("slow", (question) => {
      if (question.kind === "submit") return { kind: "submitted", outcome: { kind: "accepted" } };
      return question.kind === "newest" ? answerFrom(own, question) : undefined;
    });
    const isolated = await isolatedCore(3, { ports: { gateways: [gateway] } });
    expect(isolated.core.stage()).toBe("catching-up");
    const outcome = isolated.core.submit(Transaction.plain(NamespaceId(7n), Uint8Array.of(1)));
    await pass(isolated, 5_000);
    expect(await outcome).toEqual({ kind: "accepted" });
    await pass(isolated, 10_000);
    expect(isolated.core.status()).toMatchObject({ mempool: { transactions: 1 }, height: 0n });
    expect(isolated.core.stage()).toBe("running");
  });

  it.each<readonly [string, SubmitOutcome]>([
    ["accepts and drops it", { kind: "accepted" }],
    ["refuses it", { kind: "overloaded", retryAfterMs: 1 }],
  ])("GOSSIP-4: does not keep sending a transaction to a member that %s", async (_, outcome) => {
    const censor = sourceOf("censor", ({ kind }) => (kind === "submit" ? { kind: "submitted", outcome } : undefined));
    let isReady = false;
    const honest = sourceOf("honest", ({ kind }) => {
      return kind === "submit" && isReady ? { kind: "submitted", outcome: { kind: "accepted" } } : { kind: "nothing" };
    });
    const isolated = await isolatedCore(undefined, { ports: { gateways: [censor, honest] } });
    const submit = () => isolated.core.submit(Transaction.plain(NamespaceId(7n), Uint8Array.of(1)));
    await pass(isolated, 30_000);
    for (let attempt = 0; attempt < 10; attempt++) await submit();
    isReady = true;
    const before = honest.asked.length;
    for (let round = 0; round < 10; round++) {
      if (outcome.kind !== "accepted") await submit();
      await pass(isolated, 2_000);
    }
    expect(honest.asked.slice(before).map(({ kind }) => kind)).toContain("submit");
  });

  it("GOSSIP-4: does not resend a transaction more often the longer it has been following", async () => {
    const taking = sourceOf("taking", ({ kind }) => {
      return kind === "submit" ? { kind: "submitted", outcome: { kind: "accepted" } } : { kind: "nothing" };
    });
    // A resume by an unknown committee cannot be applied, so the node begins a new stage every second.
    const resume = { epoch: Epoch(3n), committee: CommitteeId(9n), block: Header.hash(handover), height: Height(1n) };
    const isolated = await isolatedCore(undefined, { l1: { resumes: () => [resume] }, ports: { gateways: [taking] } });
    await isolated.core.submit(Transaction.plain(NamespaceId(7n), Uint8Array.of(1)));
    const resentInFourSeconds = async (): Promise<number> => {
      const before = taking.asked.length;
      await pass(isolated, 4_000);
      return taking.asked.slice(before).filter(({ kind }) => kind === "submit").length;
    };
    expect([await resentInFourSeconds(), await resentInFourSeconds()]).toEqual([4, 4]);
  });

  it.each<readonly [string, Partial<L1View>]>([
    ["the light client is frozen", { lightClient: () => "frozen" }],
    ["L1 was never read", { lightClient: () => "unknown" }],
  ])("SAFE-7, ETH-14: does not vote while %s", async (_, l1) => {
    expect(votesOf(await pass(await coreWith(own, { l1 }), 5_000))).toEqual([]);
  });

  it("SAFE-7, ETH-14: does not vote if it learns of a freeze while it is reading its vote log", async () => {
    const [journal, store] = [memoryJournal(), createMemoryStore()];
    expect(votesOf(await pass(await isolatedCore(3, { ports: { journal, store } }), 5_000))).not.toEqual([]);
    await stopAll();
    const listeners: (() => void)[] = [];
    let replays = 0;
    const l1: Partial<L1View> = {
      lightClient: () => (replays < 2 ? "unknown" : "frozen"),
      onChange: (listener) => (listeners.push(listener), () => undefined),
    };
    // The log is read once when the store opens, and again after the node has taken its seat.
    const replay = journal.replay.bind(journal);
    journal.replay = () => {
      replays += 1;
      for (const listener of listeners) listener();
      return replay();
    };
    const restarted = await isolatedCore(3, { l1, ports: { journal, store } });
    expect(votesOf(await pass(restarted, 10_000))).toEqual([]);
    expect(replays).toBe(2);
  });

  it("SYNC-1: checks whether it has fallen behind if no block arrives for a while", async () => {
    const isolated = await isolatedCore(3, { l1: everyCommittee });
    expect(votesOf(await pass(isolated, 5_000))).not.toEqual([]);
    for (let times = 0; times < 100 && isolated.core.status().height < LENGTH; times++) {
      for (const message of await isolated.wait(200)) {
        if (message.type !== "question") continue;
        const answer = answerFrom(own, message.question);
        for (const seat of [0, 1, 2]) {
          await isolated.hear({ type: "answer", number: numberOf(message.question), answer }, seat);
        }
      }
    }
    expect(isolated.core.chain.tip?.header).toEqual(own.at(-1));
  });

  it("EPOCH-3: sends the handover, at a limited rate, to a member that is stuck in an old epoch", async () => {
    const { hear, wait } = await coreWith(firstEpoch);
    const late: Message = { type: "vote", signed: signedBy(1, Vote.nullify(epoch, View(31n))) };
    const certificate = finalize(handover, [0, 1, 2]);
    const told = { type: "certificate", certificate, header: handover, to: peerOf(0) };
    expect(await hear(late)).toContainEqual(told);
    expect(await hear(late)).not.toContainEqual(told);
    await wait(500);
    expect(await hear(late)).toContainEqual(told);
  });

  it("RESUME-8, MEM-2: rejects transactions that are already in its blocks, unless a resume rolls them back", async () => {
    const applied: AppliedResume[] = [];
    const listeners: (() => void)[] = [];
    const l1: Partial<L1View> = {
      resumes: () => applied,
      onChange: (listener) => (listeners.push(listener), () => undefined),
    };
    const chain = chainOf(LENGTH, 0n, withPayload);
    const isolated = await coreWith(chain, { l1 });
    await pass(isolated, 2_000);
    const included = Transaction.plain(NamespaceId(7n), Uint8Array.of(1));
    const submit = async (): Promise<string> => {
      const outcome = isolated.core.submit(included);
      await pass(isolated, 200);
      return (await outcome).kind;
    };
    expect(await submit()).toBe("duplicate");
    const genesis = Header.hash(expectPresent((await isolated.core.chain.blockAt(Height(0n)))?.header, "genesis"));
    applied.push({ epoch: Epoch(2n), committee: CommitteeId(2n), block: genesis, height: Height(0n) });
    for (const listener of listeners) listener();
    await pass(isolated, 3_000);
    expect(isolated.core.status()).toMatchObject({ height: 0n, epoch: 2n });
    expect(await submit()).toBe("accepted");
  });
});

describe("a node that sees a fork", () => {
  const other = expectPresent(others[19], "a header");
  const fork: Message = { type: "certificate", certificate: finalize(other, [1, 2, 3]), header: other };

  it("ACC-3, ACC-6: requests evidence, notifies its peers, and stops voting", async () => {
    const isolated = await coreWith(firstEpoch);
    const said = await isolated.hear(fork);
    for (const to of [0, 1, 2].map(peerOf)) {
      expect(said).toContainEqual({ type: "question", question: { kind: "view", epoch, view: View(20n) }, to });
      expect(said).toContainEqual({ ...fork, to });
    }
    expect(votesOf(await pass(isolated, 5_000))).toEqual([]);
  });

  it("ACC-3: does not start the next epoch if it was still waiting for that committee to appear on L1", async () => {
    const [listeners, known]: [(() => void)[], CommitteeId[]] = [[], [CommitteeId(1n)]];
    const l1: Partial<L1View> = {
      committee: (id) => (known.includes(id) ? { ...committee, id } : undefined),
      onChange: (listener) => (listeners.push(listener), () => undefined),
    };
    const isolated = await coreWith(firstEpoch, { l1 });
    await isolated.hear(fork);
    known.push(CommitteeId(2n));
    for (const listener of listeners) listener();
    expect(votesOf(await pass(isolated, 10_000))).toEqual([]);
    expect(isolated.core.status()).toMatchObject({ epoch: 2n, height: BigInt(LENGTH) });
  });

  it("ACC-3, HEAL-2: remembers the fork even without its block store, until it applies a new resume", async () => {
    const journal = memoryJournal();
    const before = await coreWith(firstEpoch, { ports: { journal } });
    await before.hear(fork);
    await stopAll();
    const resume: AppliedResume = {
      epoch: Epoch(3n),
      committee: CommitteeId(2n),
      block: Header.hash(handover),
      height: handover.height,
    };
    const restart = async (resumes: readonly AppliedResume[], store = createMemoryStore()): Promise<Set<bigint>> => {
      const payloads = await memoryPayloads();
      const gateways = [holderOf("gateway", firstEpoch, 10)];
      const ports = { journal, store, payloads, gateways };
      const isolated = await isolatedCore(3, { l1: { ...everyCommittee, resumes: () => resumes }, ports });
      const epochs = votesOf(await pass(isolated, 10_000));
      await stopAll();
      return new Set(epochs);
    };
    expect(await restart([])).toEqual(new Set());
    const store = createMemoryStore();
    expect(await restart([resume], store)).toEqual(new Set([3n]));
    expect(await restart([resume], store)).toEqual(new Set([3n]));
  });
});
