import { HASH_BYTES, hashBytes, type Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import type { NamespaceId } from "../scalars.ts";

/**
 * MEM-2: stands for a namespace and a hash in tables that see every transaction, where a string would cost more than hashing does.
 * It is a multilinear hash of 96 bits with secret factors, so nobody can aim at a slot, or at somebody else's key. The factors
 * belong to one process, so a key must never be stored or sent.
 */
export interface Key {
  readonly first: number;
  readonly second: number;
  /** Odd, so that zero can mark an empty slot. */
  readonly third: number;
}

const WORDS = 3;
/** A lookup can name any hash. In whole words, changes to the high bits could cancel out whatever the factors are. */
const HASH_PARTS = HASH_BYTES / 2;
const NAMESPACE_BYTES = 8;

let secret: Int32Array | undefined;

/** Some runtimes have no randomness while a module loads. */
function secretFactors(): Int32Array {
  secret ??= new Int32Array(systemRandom.bytes(4 * WORDS * (HASH_PARTS + NAMESPACE_BYTES)).buffer).map(
    (factor) => factor | 1,
  );
  return secret;
}

/** The keys of packed hashes. */
export function keysOf(namespace: NamespaceId, hashes: Uint8Array): Key[] {
  const factors = secretFactors();
  const base = [0, 1, 2].map((word) => namespaceSum(namespace, factors, word));
  const keys: Key[] = [];
  for (let start = 0; start < hashes.length; start += HASH_BYTES) {
    let first = base[0] ?? 0;
    let second = base[1] ?? 0;
    let third = base[2] ?? 0;
    for (let index = 0, at = start; index < HASH_PARTS; index++, at += 2) {
      const part = (hashes[at] ?? 0) | ((hashes[at + 1] ?? 0) << 8);
      first = (first + Math.imul(part, factors[WORDS * index] ?? 0)) | 0;
      second = (second + Math.imul(part, factors[WORDS * index + 1] ?? 0)) | 0;
      third = (third + Math.imul(part, factors[WORDS * index + 2] ?? 0)) | 0;
    }
    // A slot comes from the low bits, which are the weakest of a sum of products.
    const mixed = Math.imul(first ^ (first >>> 16), 0x9e3779b1);
    keys.push({ first: mixed ^ (mixed >>> 15), second, third: third | 1 });
  }
  return keys;
}

function namespaceSum(namespace: NamespaceId, factors: Int32Array, word: number): number {
  const [low, high] = [Number(BigInt.asUintN(32, namespace)), Number(namespace >> 32n)];
  let sum = 0;
  for (let index = 0; index < NAMESPACE_BYTES; index++) {
    const byte = ((index < 4 ? low : high) >>> (8 * (index % 4))) & 0xff;
    sum = (sum + Math.imul(byte, factors[WORDS * (HASH_PARTS + index) + word] ?? 0)) | 0;
  }
  return sum;
}

export function keyOf(namespace: NamespaceId, hash: Hash): Key {
  return keyAt(keysOf(namespace, hashBytes(hash)), 0);
}

export function keyAt(keys: readonly Key[], index: number): Key {
  return expectPresent(keys[index], "a key for each hash");
}
