import { concatBytes, equalBytes } from "../../src/base/codec/hex.ts";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES, type Bls } from "../../src/base/crypto/bls.ts";
import { keccak256 } from "../../src/base/crypto/hash.ts";

/**
 * A cheap stand-in for BLS. It binds key and message and aggregates like BLS, but anyone can forge it. Simulated
 * adversaries use only their own keys by convention.
 */
export const fakeBls: Bls = {
  publicKey: keyOf,
  sign: (secretKey, digest) => signatureOf(keyOf(secretKey), digest),
  aggregate: (signatures) => (signatures.length === 0 ? undefined : sum(signatures)),
  verify: (key, digest, signature) => equalBytes(signatureOf(key, digest), signature),
  verifyAggregate: (keys, digest, signature) =>
    keys.length > 0 && equalBytes(sum(keys.map((key) => signatureOf(key, digest))), signature),
  verifiedSum: (keys, digest, signatures) => {
    const total = sum(signatures);
    return fakeBls.verifyAggregate(keys, digest, total) ? total : undefined;
  },
  signatureToL1: () => undefined,
};

function keyOf(secretKey: Uint8Array): Uint8Array {
  return blocksOf(secretKey, PUBLIC_KEY_BYTES);
}

function blocksOf(seed: Uint8Array, length: number): Uint8Array {
  return concatBytes(...Array.from({ length: length / 32 }, (_, i) => keccak256(seed, Uint8Array.of(i))));
}

function signatureOf(key: Uint8Array, digest: Uint8Array): Uint8Array {
  return blocksOf(keccak256(key, digest), SIGNATURE_BYTES);
}

function sum(signatures: readonly Uint8Array[]): Uint8Array {
  const total = new Uint8Array(SIGNATURE_BYTES);
  for (const signature of signatures) {
    for (let i = 0; i < total.length; i++) total[i] = (total[i] ?? 0) ^ (signature[i] ?? 0);
  }
  return total;
}
