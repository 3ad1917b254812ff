import { decodeAll, DecodeError, type Reader } from "../base/codec/reader.ts";
import { Writer } from "../base/codec/writer.ts";
import { hashBytes, hashFromBytes, type Hash } from "../base/crypto/hash.ts";
import * as Attendance from "./Attendance.ts";
import { LIMITS_MIN } from "./ClusterConfig.ts";
import * as NamespaceTable from "./NamespaceTable.ts";
import * as Rules from "./Rules.ts";
import { Height, NamespaceId, U64_MAX } from "./scalars.ts";
import * as Transaction from "./Transaction.ts";
import * as Upgrade from "./Upgrade.ts";

/**
 * A handover says in one namespace which rules apply. Under version 1, its first transaction may be an adoption. From
 * version 2, it has exactly two transactions: the record, and the attendance.
 */

export const NAMESPACE = NamespaceId(U64_MAX - 1n);
/** The position of the attendance in the namespace. */
export const ATTENDANCE_INDEX = 1;
/** UPGRADE-10: neither transaction has a longer envelope. */
export const ENVELOPE_BYTES_MAX = LIMITS_MIN.transactionBytesMax;
/** The depths of the trees over `LIMITS_MAX.namespacesMax` and `LIMITS_MAX.transactionsMax` leaves. */
export const ROW_PATH_MAX = 14;
export const TRANSACTION_PATH_MAX = 17;

/** Under version 1: a certificate by the handover's committee. */
export interface Adoption {
  readonly kind: "adoption";
  readonly certified: Upgrade.CertifiedUpgrade;
}

/** From version 2. */
export interface FullRecord {
  readonly kind: "record";
  /** The rules of the epoch that this handover ends. */
  readonly rules: Rules.Rules;
  /** The height of the handover after which they took effect, or 0. */
  readonly since: Height;
  readonly pending: Upgrade.CertifiedUpgrade | undefined;
  /** Undefined if the network started at version 2. */
  readonly origin: Origin | undefined;
}

export type HandoverRecord = Adoption | FullRecord;

/** A row of a block's namespace table, with its path to the header. */
export interface Row {
  readonly entry: NamespaceTable.Entry;
  readonly index: bigint;
  readonly size: bigint;
  readonly path: readonly Hash[];
}

/** Proves that version 1 has ended, which tells a record from a user's imitation. */
export interface Origin {
  /** The handover that ended version 1. */
  readonly height: Height;
  /** Its adoption. */
  readonly certified: Upgrade.CertifiedUpgrade;
  readonly row: Row;
  /** The path of the first transaction in the row. */
  readonly path: readonly Hash[];
}

const KINDS = ["adoption", "record"] as const satisfies readonly HandoverRecord["kind"][];

export function transaction(record: HandoverRecord): Transaction.Transaction {
  const writer = new Writer().oneOf(KINDS, record.kind);
  if (record.kind === "adoption") Upgrade.writeCertified(writer, record.certified);
  else {
    Rules.write(writer, record.rules);
    writer.u64(record.since).optional(record.pending, Upgrade.writeCertified).optional(record.origin, writeOrigin);
  }
  return Transaction.plain(NAMESPACE, writer.finish());
}

export function attendanceTransaction(attendance: Attendance.Attendance): Transaction.Transaction {
  return Transaction.plain(NAMESPACE, Attendance.encode(attendance));
}

/** Reads an untrusted envelope. Undefined if it is not a record. */
export function open(envelope: Uint8Array): HandoverRecord | undefined {
  const data = plainData(envelope);
  try {
    return data && decodeAll(data, read);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

export function openAttendance(envelope: Uint8Array): Attendance.Attendance | undefined {
  const data = plainData(envelope);
  return data && Attendance.decode(data);
}

function plainData(envelope: Uint8Array): Uint8Array | undefined {
  const opened = Transaction.open(envelope);
  return opened.ok && opened.use === undefined ? opened.data : undefined;
}

function read(reader: Reader): HandoverRecord {
  const kind = reader.oneOf(KINDS);
  if (kind === "adoption") return { kind, certified: Upgrade.readCertified(reader) };
  return {
    kind,
    rules: Rules.read(reader),
    since: Height(reader.u64()),
    pending: reader.optional(Upgrade.readCertified),
    origin: reader.optional(readOrigin),
  };
}

function writeOrigin(writer: Writer, { height, certified, row, path }: Origin): void {
  Upgrade.writeCertified(writer.u64(height), certified);
  writeRow(writer, row);
  writePath(writer, path);
}

function readOrigin(reader: Reader): Origin {
  return {
    height: Height(reader.u64()),
    certified: Upgrade.readCertified(reader),
    row: readRow(reader),
    path: readPath(reader, TRANSACTION_PATH_MAX),
  };
}

export function writeRow(writer: Writer, { entry, index, size, path }: Row): void {
  NamespaceTable.write(writer, entry);
  writePath(writer.u64(index).u64(size), path);
}

export function readRow(reader: Reader): Row {
  const entry = NamespaceTable.read(reader);
  return { entry, index: reader.u64(), size: reader.u64(), path: readPath(reader, ROW_PATH_MAX) };
}

export function writePath(writer: Writer, path: readonly Hash[]): void {
  writer.list(path, (out, node) => out.fixed(hashBytes(node), 32));
}

export function readPath(reader: Reader, maximum: number): Hash[] {
  return reader.list(maximum, (inner) => hashFromBytes(inner.fixed(32)));
}
