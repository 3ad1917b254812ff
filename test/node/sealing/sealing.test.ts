import { describe, expect, it } from "vitest";

import { ed25519KeyOf } from "../../../src/base/crypto/ed25519.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { undisputed } from "../../../src/node/chain/sealingKeys.ts";
import type { NextBlock } from "../../../src/node/engine/sealingHooks.ts";
import { rosterOf } from "../../../src/node/gateway/http/routes/roster.ts";
import * as Mempool from "../../../src/node/mempool/mempool.ts";
import { withHashes } from "../../../src/node/mempool/openPayload.ts";
import { recordKind } from "../../../src/node/mempool/sealingRecords.ts";
import {
  Allowance,
  BURST_MS,
  FREE_SEALS_PER_SECOND,
  LEASE_BYTES_PER_SEAL,
  NEW_ROSTER_SEALS,
} from "../../../src/node/sealing/allowance.ts";
import { planBlock, type PlanInput } from "../../../src/node/sealing/blockPlan.ts";
import { collect, FinalSeals, type FinalSeal } from "../../../src/node/sealing/finalSeals.ts";
import { KeyBook } from "../../../src/node/sealing/keyBook.ts";
import { EXPIRY_MS_MAX, QUEUED_SEALS_MAX, WaitingSeals } from "../../../src/node/sealing/waitingSeals.ts";
import { LIMITS_MAX } from "../../../src/protocol/ClusterConfig.ts";
import type { Lease } from "../../../src/protocol/Lease.ts";
import * as Payload from "../../../src/protocol/Payload.ts";
import { CommitteeId, Height, NamespaceId, U64_MAX } from "../../../src/protocol/scalars.ts";
import { NAMESPACES_MAX, OPENING_BLOCKS, OPENING_MS, SEALS_MAX } from "../../../src/protocol/sealing/limits.ts";
import * as Opening from "../../../src/protocol/sealing/Opening.ts";
import * as Roster from "../../../src/protocol/sealing/Roster.ts";
import * as Seal from "../../../src/protocol/sealing/Seal.ts";
import * as SealingKey from "../../../src/protocol/sealing/SealingKey.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import * as Fixture from "../../protocol/sealing/fixture.ts";
import { fakeBls } from "../../support/fakeBls.ts";
import { manualClock } from "../../support/manualClock.ts";

const { NAMESPACE } = Fixture;
const four = Fixture.sealingCommittee(Fixture.equalWeights(4));
const { committee, checker } = four;
const { entries } = four.roster.roster;
const input = Fixture.sealInput(four.roster, [Uint8Array.of(1)]);
const data = Seal.create(input);
const seal = expectPresent(Seal.decode(data), "a seal");
const LEASE: Lease = {
  id: 1n,
  namespace: NAMESPACE,
  submitter: new Uint8Array(32),
  bytesPerSecond: LEASE_BYTES_PER_SEAL,
  fromMs: 0n,
  untilMs: U64_MAX,
};

function fullBook(): KeyBook {
  const book = new KeyBook(committee, checker);
  for (const entry of entries) book.add(entry);
  return book;
}

function hashed(namespace: NamespaceId, bytes: Uint8Array): Mempool.HashedTransaction {
  const transaction = Transaction.plain(namespace, bytes);
  return Mempool.hashed(transaction);
}

/** A mempool behind its gate. Its seals differ only in their labels, since neither gate nor leader checks a signature. */
function setUp(book = fullBook()) {
  const clock = manualClock(500_000);
  const mempool = Mempool.createMempool();
  const keys = { book: () => book, present: committee.id };
  const waiting = new WaitingSeals({ clock, mempool, keys });
  mempool.gate = waiting.gate;
  let serial = 0n;
  const sealed = (label: Partial<Seal.Label> = {}): Uint8Array =>
    Seal.encode({ ...seal, label: { ...seal.label, expiryMs: 510_000n + serial++, ...label } });
  const add = (bytes: Uint8Array, source = "users", namespace = NAMESPACE) =>
    Mempool.add(mempool, hashed(namespace, bytes), source, 0, source === "lease" ? U64_MAX : 0n);
  const build = (changes: Partial<PlanInput> = {}, next: Partial<NextBlock> = {}): Mempool.HashedTransaction[] => {
    const block = {
      committee: committee.id,
      timestamp: 500_000n,
      limits: LIMITS_MAX,
      above: [],
      recorded: [],
      ...next,
    };
    const spending = new Allowance().spending(0);
    const plan = planBlock(block, {
      waiting: waiting.current(),
      settlements: [],
      spending,
      leaseOf: () => LEASE,
      ...changes,
    });
    const pending = Mempool.pending(mempool).filter(({ key }) => !plan.withheld.includes(key));
    return plan.complete(pending.map(({ transaction }) => transaction));
  };
  return { clock, keys, mempool, waiting, sealed, add, build };
}

const kindsOf = (transactions: readonly Transaction.Transaction[]) =>
  transactions.map(({ envelope }) => recordKind(envelope));

describe("sealing keys", () => {
  const key = ed25519KeyOf(new Uint8Array(32).fill(9));
  const signature = fakeBls.sign(Fixture.votingSecret(0), SealingKey.digest(committee.id, key, Fixture.DOMAIN));

  it("SHARE-1: a node keeps only keys that their members have signed", () => {
    const book = new KeyBook(committee, checker);
    const learned = [1, 4, 0, 0].map((member) => book.add({ member, key, signature }));
    expect(learned).toEqual(["forged", "forged", "new", "known"]);
  });

  it("SHARE-2: senders get neither key of a member that has signed two, and earlier seals still find their roster", async () => {
    const book = fullBook();
    expect(book.add({ member: 0, key, signature })).toBe("conflict");
    expect(undisputed(book.entries)).toEqual(entries.slice(1));
    expect(book.named(seal.label)).toEqual(four.roster.roster);
    const { roster } = await rosterOf({ sealingKeys: () => Promise.resolve(book.entries) }, committee.id);
    expect(Roster.decode(roster)?.entries).toEqual(entries.slice(1));
    await expect(rosterOf({ sealingKeys: () => Promise.resolve([]) }, committee.id)).rejects.toThrow("no sealing keys");
  });
});

describe("the mempool's gate", () => {
  it("SHARE-3: refuses what could never be opened, and says why", () => {
    const { add, sealed, waiting } = setUp();
    const reasons = [
      add(data.subarray(0, 50)),
      add(four.record),
      add(Opening.encode([])),
      add(sealed({ namespace: NamespaceId(8n) })),
      add(sealed({ namespace: NamespaceId(0n) }), "users", NamespaceId(0n)),
      add(sealed({ expiryMs: 499_999n })),
      add(sealed({ expiryMs: 500_001n + EXPIRY_MS_MAX })),
      add(sealed({ committee: CommitteeId(0n) })),
    ].map((refusal) => (refusal?.code === "invalid" ? refusal.reason : undefined));
    const causes = [
      "is not one",
      "roster",
      "opening",
      "namespace 8",
      "namespace 0",
      "expired",
      "within",
      "handed over",
    ];
    for (const [at, cause] of causes.entries()) expect(reasons[at]).toContain(cause);
    expect([add(sealed({ expiryMs: 500_000n + EXPIRY_MS_MAX })), add(Uint8Array.of(0xff, 1))]).toEqual([
      undefined,
      undefined,
    ]);
    expect(waiting.size).toBe(1);
  });

  it("SHARE-3: asks the sender to try again while it lacks a key, or the queue is full", () => {
    const unready = setUp(new KeyBook(committee, checker));
    expect(unready.add(unready.sealed())?.code).toBe("not-ready");
    const { add, sealed } = setUp();
    for (let count = 0; count < QUEUED_SEALS_MAX; count++) expect(add(sealed())).toBeUndefined();
    expect([add(sealed())?.code, add(sealed(), "lease"), add(Uint8Array.of(1))]).toEqual([
      "full",
      undefined,
      undefined,
    ]);
  });

  it("SHARE-3: drops a seal when it expires, and when its committee hands over", () => {
    const { add, sealed, clock, keys, mempool, waiting } = setUp();
    for (const expiryMs of [500_010n, 510_000n]) add(sealed({ expiryMs }));
    clock.advance(11);
    expect([waiting.current().size, mempool.entries.size]).toEqual([1, 1]);
    keys.present = CommitteeId(2n);
    expect([waiting.current().size, mempool.entries.size]).toEqual([0, 0]);
  });
});

describe("a leader", () => {
  it("SHARE-7: adds a roster once to each namespace, in a limited number of namespaces", () => {
    const { add, sealed, build } = setUp();
    for (let id = 1n; id <= NAMESPACES_MAX + 1; id++) {
      const namespace = NamespaceId(id);
      for (let copy = 0; copy < 2; copy++) add(sealed({ namespace }), "users", namespace);
    }
    const payload = Payload.fromTransactions(build());
    expect(payload).toHaveLength(NAMESPACES_MAX);
    for (const { envelopes } of payload) expect(envelopes.map(recordKind)).toEqual(["roster", "seal", "seal"]);
  });

  it("SHARE-7: leaves out seals of another committee, those about to expire, and those whose roster has no room", () => {
    const { add, sealed, build } = setUp();
    add(sealed({ expiryMs: 500_100n }));
    expect(kindsOf(build())).toEqual(["roster", "seal"]);
    expect(build({}, { committee: CommitteeId(2n) })).toEqual([]);
    expect(build({}, { timestamp: 500_099n })).toEqual([]);
    expect(build({}, { limits: { ...LIMITS_MAX, payloadBytesMax: 1_000 } })).toEqual([]);
  });

  it("SHARE-4: a block has a limited number of seals, and a full queue does not keep another out", () => {
    const { add, sealed, build } = setUp();
    for (let count = 0; count < QUEUED_SEALS_MAX; count++) add(sealed(), "junk");
    const last = sealed();
    add(last);
    const block = build();
    expect(block).toHaveLength(1 + SEALS_MAX);
    expect(block.at(-1)).toEqual(hashed(NAMESPACE, last));
  });

  it("SHARE-4: once junk has used the free allowance, a lease gets as many seals as its rate pays for", () => {
    const { add, sealed, build } = setUp();
    const allowance = new Allowance();
    allowance.charge(undefined, 0, (FREE_SEALS_PER_SECOND * BURST_MS) / 1_000);
    for (const source of ["junk", "junk", "lease", "lease", "lease"]) add(sealed(), source);
    const sealsAt = (nowMs: number, next: Partial<NextBlock> = {}): number =>
      kindsOf(build({ spending: allowance.spending(nowMs) }, next)).filter((kind) => kind === "seal").length;
    expect(sealsAt(0)).toBe(2);
    const parent = Payload.fromTransactions([Transaction.plain(NAMESPACE, sealed())]);
    const above = [{ header: Fixture.nextBlock(undefined).header, opened: withHashes(Payload.encode(parent), parent) }];
    expect(sealsAt(0, { above })).toBe(1);
    allowance.charge(LEASE, 0, 2);
    expect([sealsAt(0), sealsAt(1_000)]).toEqual([0, 5]);
  });

  it("SHARE-4: only a roster that is new is charged", () => {
    const allowance = new Allowance();
    const left = (): number => {
      const spending = allowance.spending(0);
      return Array.from({ length: 100 }, () => spending.spend(undefined)).filter(Boolean).length;
    };
    const before = left();
    for (let copy = 0; copy < 3; copy++) allowance.chargeRoster(four.roster.hash, 0);
    expect(left()).toBe(before - NEW_ROSTER_SEALS);
  });
});

describe("final seals", () => {
  const { header } = Fixture.nextBlock(undefined);

  const advance = (seals: FinalSeals, records: Payload.Payload, next = Fixture.nextBlock(header).header) =>
    [...seals.advance(next, records)].map(({ outcome }) => outcome);

  function waitingFor(sealed: Uint8Array) {
    const placed = Fixture.place(four, sealed);
    const final: FinalSeal = { placed, lease: undefined, shares: new Map(), settlement: undefined, own: undefined };
    const seals = new FinalSeals();
    seals.add({ header, committee, namespace: NAMESPACE, seals: new Map([[0, final]]) });
    return { final, seals, releases: Fixture.releasesOf(four, placed) };
  }

  it("SHARE-6, SHARE-7: ignores false shares, and posts the seed once, as soon as it has enough", () => {
    const { final, seals, releases } = waitingFor(data);
    const forged = { kind: "shares", height: header.height, index: 0, member: 0, shares: new Uint8Array(16) } as const;
    expect(collect(final, forged)).toBe("invalid");
    expect(seals.settlements([])).toEqual([]);
    expect(releases.map((release) => collect(final, release))).toEqual(["kept", "kept", "settled", "ignored"]);
    const block = Payload.fromTransactions(setUp().build({ settlements: seals.settlements([]) }));
    const seed = { kind: "seed", height: header.height, index: 0, seed: input.seed } as const;
    const openingOf = (release: Opening.Release) =>
      Payload.fromTransactions([hashed(NAMESPACE, Opening.encode([release]))]);
    expect(block).toEqual(openingOf(seed));
    const junk = openingOf({ ...seed, seed: new Uint8Array(16).fill(7) });
    expect([seals.settlements([block]).length, seals.settlements([junk]).length]).toEqual([0, 1]);
    expect(advance(seals, junk)).toEqual([undefined]);
    expect(advance(seals, block)).toEqual(["opened"]);
    expect([seals.size, seals.counts.opened]).toEqual([0, 1]);
  });

  it("SHARE-6: one valid complaint settles a seal", () => {
    const { final, seals, releases } = waitingFor(Fixture.spoil(input, "cipher"));
    expect(releases.slice(0, 1).map((release) => collect(final, release))).toEqual(["settled"]);
    const block = Payload.fromTransactions(setUp().build({ settlements: seals.settlements([]) }));
    expect(advance(seals, block)).toEqual(["spoiled"]);
  });

  it("SHARE-5: forgets a seal that has timed out", () => {
    const { seals } = waitingFor(data);
    const late = {
      ...header,
      height: Height(header.height + OPENING_BLOCKS + 1n),
      timestamp: header.timestamp + OPENING_MS,
    };
    advance(seals, [], late);
    expect(seals.size).toBe(1);
    advance(seals, [], { ...late, timestamp: late.timestamp + 1n });
    expect([seals.size, seals.counts.timedOut]).toEqual([0, 1]);
  });
});
