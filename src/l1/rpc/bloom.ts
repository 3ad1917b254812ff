import { fromHex } from "../../base/codec/hex.ts";
import { keccak256 } from "../../base/crypto/hash.ts";

/** `logsBloom` of a block's header: 2,048 bits, of which each address and topic of its events sets three. */
export type Bloom = Uint8Array;

const BITS = 2_048;
const BITS_PER_VALUE = 3;

/** Whether the block may contain an event with this address or topic. There are no false negatives. */
export function mayHold(bloom: Bloom, value: string): boolean {
  const hash = keccak256(fromHex(value));
  for (let i = 0; i < 2 * BITS_PER_VALUE; i += 2) {
    const bit = (((hash[i] ?? 0) << 8) | (hash[i + 1] ?? 0)) % BITS;
    if (((bloom[bloom.length - 1 - (bit >> 3)] ?? 0) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}
