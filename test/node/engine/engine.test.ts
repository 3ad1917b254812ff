import { afterEach, describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { numberOf } from "../../../src/node/chain/question.ts";
import { CURRENT_BLOCK_AGE_MS } from "../../../src/node/engine/finalizer.ts";
import { SHARDS_PAUSE_MS } from "../../../src/node/engine/payloads.ts";
import type { Message } from "../../../src/node/mesh/message.ts";
import type { PeerId } from "../../../src/node/network/transport.ts";
import { NEAR_BLOCKS } from "../../../src/node/sync/catchUp.ts";
import type * as Evidence from "../../../src/protocol/Evidence.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as History from "../../../src/protocol/History.ts";
import { Height, NamespaceId, View } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { fakeBls } from "../../support/fakeBls.ts";
import { fixedL1 } from "./support/fixedL1.ts";
import { config, domain, epoch, members, peerOf, secrets, signedBy } from "./support/fourMembers.ts";
import { isolatedCore, stopAll, type Said } from "./support/isolatedCore.ts";
import { oneKey, plainSigner } from "./support/plainSigner.ts";
import { certify, chainOf, finalize, leaderIn, proposedBlock } from "./support/signedChain.ts";

afterEach(stopAll);

const seatOf = (peer: PeerId): number => [0, 1, 2, 3].findIndex((seat) => peerOf(seat) === peer);
const nullify = (view: bigint): Vote.Vote => Vote.nullify(epoch, View(view));
const voteOf = (seat: number, vote: Vote.Vote): Message => ({ type: "vote", signed: signedBy(seat, vote) });

describe("a running epoch", () => {
  it("PEERS-3: accepts a member's new transport key as soon as it is visible on L1", async () => {
    const moved = members.map((member, seat) => ({ ...member, transportKey: new Uint8Array(32).fill(seat + 51) }));
    let l1 = fixedL1(members);
    const listeners = new Set<() => void>();
    const { hear, penalties, core } = await isolatedCore(3, {
      l1: {
        committee: (id) => l1.committee(id),
        onChange: (listener) => {
          listeners.add(listener);
          return () => listeners.delete(listener);
        },
      },
    });
    for (const seat of [0, 1, 2]) await hear(voteOf(seat, nullify(1n)), seat + 50);
    expect([core.status().view, penalties]).toEqual([1n, []]);
    l1 = fixedL1(moved);
    for (const listener of listeners) listener();
    for (const seat of [0, 1, 2]) await hear(voteOf(seat, nullify(1n)), seat + 50);
    expect([core.status().view, penalties]).toEqual([2n, []]);
  });

  it("GOSSIP-1: does not forward transactions to a silent leader", async () => {
    const { core, hear, wait } = await isolatedCore(3);
    const silent = leaderIn(1n) === 3 ? 0 : leaderIn(1n);
    await wait(config.skipTimeoutMs + 1);
    for (const seat of [0, 1, 2]) if (seat !== silent) await hear(voteOf(seat, nullify(1n)), seat);
    const leaders = new Set<PeerId>();
    for (let view = 1n; view <= 16n; view++) {
      const accepted = core.submit(Transaction.plain(NamespaceId(7n), Uint8Array.of(Number(view))));
      for (const { type, to } of await wait(0)) if (type === "transactions") leaders.add(to);
      expect(await accepted).toEqual({ kind: "accepted" });
      await hear({ type: "certificate", certificate: certify(nullify(view), [0, 1, 2]) });
    }
    expect(leaders).toEqual(new Set([0, 1, 2].filter((seat) => seat !== silent).map(peerOf)));
  });

  it("DA-7: requests a payload first from its proposer, or from members whose votes show that they have it", async () => {
    const { hear, wait } = await isolatedCore(3);
    const { header, block } = proposedBlock(5_000);
    const holder = [0, 1, 2].find((seat) => seat !== header.proposer) ?? 0;
    const certificate = certify(Vote.notarize(epoch, View(1n), block), [0, 1, 2]);
    await hear({ type: "certificate", certificate, header });
    await hear(voteOf(holder, Vote.finalize(epoch, View(1n), block)), holder);
    const said = [...(await wait(SHARDS_PAUSE_MS)), ...(await wait(config.deltaMs))];
    const questions = said.filter((message) => message.type === "question" && message.question.kind === "payloads");
    const asked = questions.map(({ to }) => to);
    expect(new Set(asked.slice(0, 2))).toEqual(new Set([peerOf(holder), peerOf(header.proposer)]));
    expect(new Set(asked)).toEqual(new Set([0, 1, 2].map(peerOf)));
  });

  it("DA-7: penalizes an invalid payload, keeps asking, and finalizes once the valid one is on disk", async () => {
    const { hear, wait, penalties } = await isolatedCore(3);
    const { header, block, payload } = proposedBlock(5_000);
    await hear({ type: "certificate", certificate: certify(Vote.notarize(epoch, View(1n), block), [0, 1, 2]), header });
    const question = { kind: "payloads", blocks: [block] } as const;
    const give = (to: PeerId, given: Uint8Array): Promise<Said[]> => {
      const answer = { kind: "payloads", payloads: [{ block, payload: given }], missing: [] } as const;
      return hear({ type: "answer", number: numberOf(question), answer }, seatOf(to));
    };
    const asked = (await wait(SHARDS_PAUSE_MS)).find(({ type }) => type === "question");
    const said = await give(
      expectPresent(asked, "a question").to,
      payload.map((byte) => byte ^ 1),
    );
    expect([said, penalties]).toMatchObject([[{ question }, { question }], ["invalid-message"]]);
    const votes = await give(expectPresent(said[0], "another question").to, payload);
    expect(votes).toMatchObject([0, 1, 2].map(() => ({ signed: { vote: { kind: "finalize", block } } })));
  });

  it("SIGN-6: confirms the current epoch to the signer only from a recent block", async () => {
    const confirmed: bigint[] = [];
    const signer = {
      ...plainSigner(fakeBls, expectPresent(secrets[3], "a secret"), domain),
      confirmEpoch: (of: bigint) => Promise.resolve(void confirmed.push(of)),
    };
    const { hear, wait } = await isolatedCore(3, { ports: { keys: oneKey(signer) } });
    const chain = chainOf(2);
    for (const header of chain) {
      await hear({ type: "certificate", certificate: finalize(header, [0, 1, 2]), header });
      expect(confirmed).toEqual([epoch]);
      await wait(CURRENT_BLOCK_AGE_MS);
    }
  });

  it("SIGN-8: shows the signer every incoming vote that carries its signature", async () => {
    const observed: Evidence.Message[] = [];
    const signer = plainSigner(fakeBls, expectPresent(secrets[0], "a secret"), domain, (vote) => observed.push(vote));
    const { hear } = await isolatedCore(0, { ports: { keys: oneKey(signer) } });
    await hear({ type: "certificate", certificate: certify(nullify(1n), [1, 2, 3]) }, 1);
    expect(observed).toEqual([]);
    await hear({ type: "certificate", certificate: certify(nullify(2n), [0, 1, 2]) }, 1);
    expect(observed).toEqual([nullify(2n)]);
  });

  it("PEERS-4: stays disconnected and out of the epoch while the validator's other node is active", async () => {
    let isStandby = true;
    let changed = (): void => undefined;
    const signer = plainSigner(fakeBls, expectPresent(secrets[0], "a secret"), domain);
    const keys = {
      ...oneKey(signer),
      isStandby: () => isStandby,
      onChange: (listener: () => void) => void (changed = listener),
    };
    const { core, wait } = await isolatedCore(0, { ports: { keys } });
    const state = (): unknown[] => [core.status().peers, core.status().validator];
    expect(state()).toEqual([0, undefined]);
    isStandby = false;
    changed();
    await wait(1_000);
    expect(state()).toEqual([3, 1n]);
    isStandby = true;
    changed();
    await wait(1_000);
    expect(state()).toEqual([0, undefined]);
  });

  it("SYNC-1: ends when a block far ahead becomes final, so that the node catches up", async () => {
    const { hear } = await isolatedCore(3);
    const isLeaving = async (header: Header.Header): Promise<boolean> => {
      const said = await hear({ type: "certificate", certificate: finalize(header, [0, 1, 2]), header });
      return said.some((message) => message.type === "question" && message.question.kind === "newest");
    };
    const leaving: boolean[] = [];
    for (const header of chainOf(Number(NEAR_BLOCKS) + 1).slice(-2)) leaving.push(await isLeaving(header));
    expect(leaving).toEqual([false, true]);
  });

  it("GOSSIP-3: does not re-propose transactions from a block that became final while its payload was missing", async () => {
    const seat = leaderIn(3n);
    const others = [0, 1, 2, 3].filter((other) => other !== seat);
    const { core, hear } = await isolatedCore(seat);
    const { header: first, block: parent } = proposedBlock(100);
    const history = History.root([Genesis.hash(config), parent].reduce(History.append, History.EMPTY));
    const [empty] = chainOf(1, 1n);
    const second = {
      ...first,
      ...empty,
      height: Height(2n),
      viewNumber: View(2n),
      parent,
      history,
      proposer: leaderIn(2n),
    };
    for (const header of [first, second]) {
      const vote = Vote.notarize(epoch, header.viewNumber, Header.hash(header));
      await hear({ type: "certificate", certificate: certify(vote, others), header }, others[0]);
    }
    expect(core.status().view).toBe(3n);
    expect(await core.submit(Transaction.plain(NamespaceId(9n), new Uint8Array(100)))).toEqual({ kind: "accepted" });
    const said = await hear({ type: "certificate", certificate: finalize(second, others), header: second }, others[0]);
    expect(said.filter(({ type }) => type === "proposal")).toEqual([]);
  });
});
