import { HASH_BYTES } from "../../../../base/crypto/hash.ts";
import type { NamespaceId } from "../../../../protocol/scalars.ts";

/** `Transaction.keyOf` for each of the packed hashes, without an array or a check for each. */
export function keysOf(namespace: NamespaceId, leaves: Uint8Array): string[] {
  const bytes = Buffer.from(leaves.buffer, leaves.byteOffset, leaves.length);
  const prefix = `${String(namespace)}/0x`;
  const keys: string[] = [];
  for (let at = 0; at < bytes.length; at += HASH_BYTES) keys.push(prefix + bytes.toString("hex", at, at + HASH_BYTES));
  return keys;
}
