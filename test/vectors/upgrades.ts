import { toHex } from "../../src/base/codec/hex.ts";
import { toHash } from "../../src/base/crypto/hash.ts";
import * as Attendance from "../../src/protocol/Attendance.ts";
import type { Domain } from "../../src/protocol/Domain.ts";
import * as HandoverRecord from "../../src/protocol/HandoverRecord.ts";
import * as Rules from "../../src/protocol/Rules.ts";
import { CommitteeId, Height } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Upgrade from "../../src/protocol/Upgrade.ts";

type Row = Readonly<Record<string, unknown>>;

/** The example of docs/spec/upgrades.md. */
export const RULES = Rules.fromFile({
  number: 1,
  version: 2,
  notBeforeMs: 1_801_440_000_000,
  expiresMs: 1_802_044_800_000,
  deltaMs: 500,
  emptyBlockDelayMs: 400,
  timeoutGrowthPercent: 150,
  timeoutMaxMs: 10_000,
  skipTimeoutMs: 5_000,
  maxAnchorLag: 96,
  voteWindow: 64,
  inlineTotalBytesMax: 786_432,
  freeBytesPerSecond: 800_000,
  limits: { transactionBytesMax: 4_194_304, transactionsMax: 10_000, namespacesMax: 1_024, payloadBytesMax: 8_388_608 },
  leases: {
    original: true,
    added: [{ number: 1, address: "0x5fbdb2315678afecb367f032d93f642f64180aa3", deployedAtBlock: 24_000_000 }],
  },
});

export function upgrades(domain: Domain): Row[] {
  const leases = { original: false, added: [] };
  return [RULES, { ...RULES, number: 7, version: 3, leases, extension: Uint8Array.of(1, 2) }].map((rules) => {
    const value = Upgrade.of(rules);
    const digest = toHex(Upgrade.digest(value, domain));
    return { rules, encoded: toHex(Rules.encode(rules)), value, hash: Upgrade.hash(value), digest };
  });
}

/** These fix the encoding alone, so the signatures and paths are filler. */
export function handoverRecords(): Row[] {
  const certified = { rules: RULES, committee: CommitteeId(9n), absent: Uint8Array.of(4), signature: new Uint8Array(96) };
  const node = toHash(`0x${"11".repeat(32)}`);
  const entry = { namespace: HandoverRecord.NAMESPACE, txCount: 2n, txRoot: node };
  const origin = { height: Height(3_000n), certified, row: { entry, index: 0n, size: 2n, path: [node] }, path: [node] };
  const records: HandoverRecord.HandoverRecord[] = [
    { kind: "adoption", certified },
    { kind: "record", rules: RULES, since: origin.height, pending: undefined, origin },
    { kind: "record", rules: { ...RULES, number: 0 }, since: Height(0n), pending: certified, origin: undefined },
  ];
  return records.map((value) => ({ value, envelope: toHex(HandoverRecord.transaction(value).envelope) }));
}

export function attendances(): Row[] {
  const totals = [
    { led: 250, produced: 249 },
    { led: 300, produced: 0 },
    { led: Attendance.COUNT_MAX, produced: Attendance.COUNT_MAX },
  ];
  return [totals.slice(0, 1), totals].map((value) => {
    const transaction = HandoverRecord.attendanceTransaction(value);
    return { value, ...transaction, index: HandoverRecord.ATTENDANCE_INDEX, hash: Transaction.hash(transaction) };
  });
}
