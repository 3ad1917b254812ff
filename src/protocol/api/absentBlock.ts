import { decodeAll, DecodeError, type Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes } from "../../base/crypto/hash.ts";
import { PROOF_LENGTH_MAX } from "../../base/crypto/merkle.ts";
import * as Header from "../Header.ts";
import type { NamespaceBlock } from "../lightclient/confirmation.ts";
import type { NamespaceAbsence, NamespaceRow } from "../lightclient/proofs.ts";
import * as NamespaceTable from "../NamespaceTable.ts";

/**
 * A block with a proof that it contains no transactions for a namespace. Rollups read many of these, so they have a
 * compact encoding.
 */
export interface AbsentBlock extends NamespaceBlock {
  readonly proof: NamespaceAbsence;
}

const ROW_BYTES_MAX = 1 + 8 + 8 + 32 + 8 + 4 + PROOF_LENGTH_MAX * 32;
export const BYTES_MAX = Header.ENCODED_BYTES + 8 + 2 * ROW_BYTES_MAX;

export function isAbsent(block: NamespaceBlock): block is AbsentBlock {
  return block.proof.kind === "absent";
}

export function encode({ header, proof }: AbsentBlock): Uint8Array {
  const writer = new Writer(2 * Header.ENCODED_BYTES);
  Header.write(writer, header);
  writer.u64(proof.size);
  for (const row of [proof.left, proof.right]) writeRow(writer, row);
  return writer.finish();
}

/** Returns undefined unless the encoding is canonical. Does not verify the proof. */
export function decode(bytes: Uint8Array): AbsentBlock | undefined {
  try {
    return decodeAll(bytes, (reader) => {
      const header = Header.read(reader);
      const size = reader.u64();
      const [left, right] = [readRow(reader), readRow(reader)];
      return { header, proof: { kind: "absent", size, ...(left && { left }), ...(right && { right }) }, envelopes: [] };
    });
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

function writeRow(writer: Writer, row: NamespaceRow | undefined): void {
  writer.bool(row !== undefined);
  if (row === undefined) return;
  const { entry, index, path } = row;
  NamespaceTable.write(writer, entry);
  writer.u64(index).list(path, (inner, hash) => inner.fixed(hashBytes(hash), 32));
}

function readRow(reader: Reader): NamespaceRow | undefined {
  if (!reader.bool()) return undefined;
  const [entry, index] = [NamespaceTable.read(reader), reader.u64()];
  return { entry, index, path: reader.list(PROOF_LENGTH_MAX, (inner) => hashFromBytes(inner.fixed(32))) };
}
