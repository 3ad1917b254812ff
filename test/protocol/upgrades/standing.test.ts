import { describe, expect, it } from "vitest";

import { codec } from "../../../src/base/codec/codec.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import * as Attendance from "../../../src/protocol/Attendance.ts";
import * as HandoverRecord from "../../../src/protocol/HandoverRecord.ts";
import type * as Rules from "../../../src/protocol/Rules.ts";
import { Epoch, NamespaceId } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import type { CertifiedUpgrade } from "../../../src/protocol/Upgrade.ts";
import { attendanceBefore, isRecord, recordOf } from "../../../src/protocol/upgrades/nextRecord.ts";
import * as RecordProof from "../../../src/protocol/upgrades/recordProof.ts";
import * as Standing from "../../../src/protocol/upgrades/standing.ts";
import {
  adoption,
  certified,
  EXPIRES_MS,
  FIRST,
  handover,
  network,
  NOT_BEFORE_MS,
  rulesWith,
  SECOND,
  type Handover,
} from "./handovers.ts";

const rules = rulesWith();
const good = certified(rules);
const junk = (bytes = 3): Transaction.Transaction => Transaction.plain(HandoverRecord.NAMESPACE, new Uint8Array(bytes));
const totals = FIRST.members.map((_, led) => ({ led, produced: 0 }));
const attendance = HandoverRecord.attendanceTransaction(totals);
const activation = handover(1n, NOT_BEFORE_MS, [adoption(good)]);

/** The standing after `last`, for a node that has only the headers of `earlier`. */
function after(last: Handover, earlier: readonly Handover[] = [], given = network): Promise<Standing.Standing> {
  const past: Standing.Past = {
    committee: (id) => Promise.resolve(id === FIRST.id ? FIRST : SECOND),
    headerAt: (height) => {
      return Promise.resolve(
        expectPresent(
          earlier.find(({ header }) => header.height === height),
          "a block",
        ).header,
      );
    },
  };
  return Standing.after(given, past, last.header, last.proof);
}

const numbersOf = ({ rules: inForce, pending }: Standing.Standing): unknown[] => [
  inForce.number,
  pending?.rules.number,
];

describe("under version 1", () => {
  it.each<[string, readonly Transaction.Transaction[]]>([
    ["an empty namespace", []],
    ["junk", [junk()]],
    ["a long transaction", [junk(5_000)]],
    ["an adoption in second place", [junk(), adoption(good)]],
    ["too few signers", [adoption(certified(rules, [0, 1, 2, 3]))]],
    ["another committee's certificate", [adoption(certified(rules, [1, 2, 3, 4, 5], SECOND))]],
    ["invalid rules", [adoption(certified(rulesWith({ deltaMs: 1 })))]],
  ])("UPGRADE-3: %s changes nothing", async (_what, transactions) => {
    expect(numbersOf(await after(handover(1n, NOT_BEFORE_MS, transactions)))).toEqual([0, undefined]);
  });

  it("UPGRADE-4: rules are pending before their date, take effect from then on, and lapse at their expiry", async () => {
    const times = [NOT_BEFORE_MS - 1, NOT_BEFORE_MS, EXPIRES_MS - 1, EXPIRES_MS];
    const standings = await Promise.all(times.map((timeMs) => after(handover(1n, timeMs, [adoption(good), junk()]))));
    expect(standings.map(numbersOf)).toEqual([
      [0, 1],
      [1, undefined],
      [1, undefined],
      [0, undefined],
    ]);
    expect(standings[1]).toMatchObject({ rules, since: activation.header.height });
  });

  it("UPGRADE-4: rules wait while their signers hold less than five sixths of the next committee", async () => {
    const to = (certificate: CertifiedUpgrade): Promise<Standing.Standing> => {
      return after(handover(1n, NOT_BEFORE_MS, [adoption(certificate)], { nextCommittee: SECOND.id }));
    };
    expect(numbersOf(await to(good))).toEqual([0, 1]);
    expect(numbersOf(await to(certified(rules, [1, 2, 3, 4, 5])))).toEqual([1, undefined]);
  });
});

describe("a record", () => {
  it("UPGRADE-6: is believed with the proof of the adoption that ended version 1, and with no other", async () => {
    const standing = await after(activation);
    const later = handover(3n, EXPIRES_MS + 1, [recordOf(standing), attendance]);
    expect(await after(later, [activation])).toMatchObject({ rules, since: standing.since, attendance: totals });
    // On these chains, the same adoption came too early, or is not there at all.
    const others = [handover(1n, NOT_BEFORE_MS - 1, [adoption(good)]), handover(1n, NOT_BEFORE_MS, [junk()])];
    for (const other of others) expect(numbersOf(await after(later, [other]))).toEqual([0, undefined]);
    const origin = expectPresent(standing.origin, "an origin");
    for (const forged of [
      undefined,
      { ...origin, height: later.header.height },
      { ...origin, certified: certified(rules, [1, 2, 3, 4, 5]) },
    ]) {
      const imitation = handover(3n, NOT_BEFORE_MS, [recordOf({ ...standing, origin: forged }), attendance]);
      expect(await after(imitation, [activation])).toMatchObject({ rules: { number: 0 }, attendance: undefined });
    }
  });

  it("UPGRADE-6: needs no origin on a network that started at version 2", async () => {
    const started = { ...network, config: { ...network.config, protocolVersion: 2 as const } };
    const record = recordOf(Standing.atGenesis(started.config), good);
    expect(numbersOf(await after(handover(1n, NOT_BEFORE_MS - 1, [record, attendance]), [], started))).toEqual([0, 1]);
    expect(numbersOf(await after(handover(1n, NOT_BEFORE_MS, [record, attendance]), [], started))).toEqual([
      1,
      undefined,
    ]);
  });

  it("UPGRADE-5, UPGRADE-7: repeats the standing, or adopts a higher number or a new certificate for the pending rules", async () => {
    const numbered = (number: number, changes: Partial<Rules.Rules> = {}): CertifiedUpgrade => {
      return certified(rulesWith({ number, ...changes }));
    };
    const standing = { ...(await after(activation)), pending: numbered(3, { expiresMs: NOT_BEFORE_MS + 1 }) };
    const live = { ...standing, pending: numbered(3) };
    const { header } = handover(2n, NOT_BEFORE_MS + 5, []);
    const accepts = (before: Standing.Standing, { envelope }: Transaction.Transaction): boolean => {
      return isRecord(network, before, FIRST, header, envelope);
    };
    expect(accepts(standing, recordOf(standing))).toBe(true);
    expect(accepts(standing, recordOf(standing, numbered(4)))).toBe(true);
    expect(accepts(live, recordOf(live, certified(live.pending.rules, [1, 2, 3, 4, 5])))).toBe(true);
    const wrong = [
      recordOf({ ...standing, pending: undefined }),
      recordOf({ ...standing, origin: undefined }),
      recordOf({ ...standing, rules: rulesWith({ voteWindow: 1 }) }, numbered(4)),
      recordOf(standing, numbered(2)),
      recordOf(standing, numbered(3)),
      recordOf(standing, numbered(4, { expiresMs: NOT_BEFORE_MS + 5 })),
      recordOf(standing, numbered(4, { limits: network.config.limits })),
      recordOf(standing, certified(rulesWith({ number: 4 }), [0, 1, 2, 3])),
      adoption(numbered(4)),
    ];
    expect(wrong.map((record) => accepts(standing, record))).toEqual(wrong.map(() => false));
  });

  it("ATTEND-2: totals go on only in the next epoch of the same committee", async () => {
    const standing = await after(handover(2n, NOT_BEFORE_MS, [recordOf(await after(activation)), attendance]), [
      activation,
    ]);
    expect(attendanceBefore(standing, Epoch(3n), FIRST)).toEqual(totals);
    expect(attendanceBefore(standing, Epoch(3n), SECOND)).toEqual(Attendance.none(SECOND));
    expect(attendanceBefore(standing, Epoch(4n), FIRST)).toEqual(Attendance.none(FIRST));
  });

  it("UPGRADE-8: its proof survives encoding, and a peer can neither change nor shorten it", async () => {
    const { encode, decode } = codec(RecordProof.write, RecordProof.read);
    const full = handover(2n, NOT_BEFORE_MS, [recordOf(await after(activation)), attendance]);
    const absent = handover(2n, NOT_BEFORE_MS, [Transaction.plain(NamespaceId(5n), Uint8Array.of(1))]);
    for (const { header, proof } of [full, absent, activation]) {
      expect(decode(encode(proof))).toEqual(proof);
      expect(RecordProof.verify(header, proof)).toBe(true);
    }
    const { transactions } = full.proof;
    const cut = [[], transactions.slice(0, 1), transactions.toReversed()].map((kept) => ({
      ...full.proof,
      transactions: kept,
    }));
    expect([...cut, absent.proof, activation.proof].filter((proof) => RecordProof.verify(full.header, proof))).toEqual(
      [],
    );
  });
});
