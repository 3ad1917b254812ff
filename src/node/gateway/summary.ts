import { decodeAll } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { HASH_BYTES } from "../../base/crypto/hash.ts";
import type { BlockSummary } from "../../protocol/api/history.ts";
import type { Contents } from "../../protocol/Payload.ts";
import { NamespaceId } from "../../protocol/scalars.ts";

/** The number and size of a block's transactions, which are stored so that explorers do not need the payload. */

const NAMESPACES_MAX = 10_000;
/** The sentinel for an unknown time to finality. */
const UNKNOWN_MS = 0;

export function summaryOf(contents: Contents, finalMs: number | undefined): BlockSummary {
  const namespaces = contents.map(({ namespace, leaves, bytes }) => ({
    namespace,
    transactions: leaves.length / HASH_BYTES,
    bytes,
  }));
  return { ...(finalMs !== undefined && { finalMs }), namespaces };
}

export function encodeSummary({ finalMs, namespaces }: BlockSummary): Uint8Array {
  const writer = new Writer().u32(finalMs === undefined ? UNKNOWN_MS : Math.max(1, finalMs));
  return writer
    .list(namespaces, (out, { namespace, transactions, bytes }) => out.u64(namespace).u32(transactions).u32(bytes))
    .finish();
}

export function decodeSummary(record: Uint8Array): BlockSummary {
  return decodeAll(record, (reader) => {
    const finalMs = reader.u32();
    const namespaces = reader.list(NAMESPACES_MAX, (inner) => ({
      namespace: NamespaceId(inner.u64()),
      transactions: inner.u32(),
      bytes: inner.u32(),
    }));
    return { ...(finalMs !== UNKNOWN_MS && { finalMs }), namespaces };
  });
}
