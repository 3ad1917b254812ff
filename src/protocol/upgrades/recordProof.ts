import type { Reader } from "../../base/codec/reader.ts";
import type { Writer } from "../../base/codec/writer.ts";
import { hashBytes, type Hash } from "../../base/crypto/hash.ts";
import * as Merkle from "../../base/crypto/merkle.ts";
import * as HandoverRecord from "../HandoverRecord.ts";
import type { Header } from "../Header.ts";
import * as Proofs from "../lightclient/proofs.ts";
import * as Transaction from "../Transaction.ts";

/** Proves what a handover says about the rules, without its payload. */
export interface RecordProof {
  readonly namespace: Proofs.NamespaceProof;
  /** The first two transactions of the namespace. The list ends early at one that is too long for a record. */
  readonly transactions: readonly { readonly envelope: Uint8Array; readonly path: Proofs.Path }[];
}

const TRANSACTIONS_MAX = 2;

/** `envelopes` are all transactions of the namespace, and `hashes` are theirs. */
export function prove(
  namespace: Proofs.NamespaceProof,
  envelopes: readonly Uint8Array[],
  hashes: readonly Hash[] = envelopes.map((envelope) => Transaction.hash({ envelope })),
): RecordProof {
  const first = envelopes.slice(0, TRANSACTIONS_MAX);
  const long = first.findIndex(({ length }) => length > HandoverRecord.ENVELOPE_BYTES_MAX);
  const kept = long === -1 ? first : first.slice(0, long);
  if (kept.length === 0) return { namespace, transactions: [] };
  const tree = Merkle.tree(hashes.map(hashBytes));
  // The envelopes are copied, because a view would keep the whole payload in memory.
  const transactions = kept.map((envelope, index) => {
    return { envelope: Uint8Array.from(envelope), path: Proofs.proveTransaction(tree, index).path };
  });
  return { namespace, transactions };
}

/**
 * UPGRADE-8: whether a proof from someone else is true, and leaves out nothing that could matter. A transaction that was
 * too long cannot be told from one that was withheld, so such a handover is known only from its payload.
 */
export function verify(header: Header, { namespace, transactions }: RecordProof): boolean {
  if (namespace.kind === "absent") {
    return transactions.length === 0 && Proofs.verifyAbsence(header, HandoverRecord.NAMESPACE, namespace);
  }
  const [first] = transactions;
  if (first === undefined) return false;
  const hasAttendance = namespace.entry.txCount > 1n && HandoverRecord.open(first.envelope)?.kind === "record";
  if (hasAttendance && transactions.length < TRANSACTIONS_MAX) return false;
  if (!Proofs.verifyPresence(header, HandoverRecord.NAMESPACE, namespace)) return false;
  return transactions.every(({ envelope, path }, index) => {
    return Proofs.verifyTransaction(namespace.entry, envelope, { index: BigInt(index), path });
  });
}

export function write(writer: Writer, { namespace, transactions }: RecordProof): void {
  writer.bool(namespace.kind === "present");
  if (namespace.kind === "present") HandoverRecord.writeRow(writer, namespace);
  else {
    const { size, left, right } = namespace;
    writer.u64(size);
    for (const row of [left, right]) writer.optional(row && { ...row, size }, HandoverRecord.writeRow);
  }
  writer.list(transactions, (out, { envelope, path }) => HandoverRecord.writePath(out.bytes(envelope), path));
}

export function read(reader: Reader): RecordProof {
  return {
    namespace: reader.bool() ? { kind: "present", ...HandoverRecord.readRow(reader) } : readAbsence(reader),
    transactions: reader.list(TRANSACTIONS_MAX, (inner) => ({
      envelope: inner.bytes(HandoverRecord.ENVELOPE_BYTES_MAX),
      path: HandoverRecord.readPath(inner, HandoverRecord.TRANSACTION_PATH_MAX),
    })),
  };
}

function readAbsence(reader: Reader): Proofs.NamespaceAbsence {
  const size = reader.u64();
  const readNeighbour = (inner: Reader): Proofs.NamespaceRow => {
    const { size: own, ...row } = HandoverRecord.readRow(inner);
    return own === size ? row : inner.refuse("both rows must be from one table");
  };
  const left = reader.optional(readNeighbour);
  const right = reader.optional(readNeighbour);
  return { kind: "absent", size, ...(left && { left }), ...(right && { right }) };
}
