import type { Hex } from "../base/codec/hex.ts";
import { keyHash, type Bls } from "../base/crypto/bls.ts";
import type { Hash } from "../base/crypto/hash.ts";
import { hashStruct, signingDigest, type StructType } from "../base/crypto/typedData.ts";
import { separator, type Domain } from "./Domain.ts";

/** The message of a proof of possession. It names the account, so that nobody else can use the proof. */
export interface Registration {
  readonly operator: Hex;
  readonly keyHash: Hash;
}

export const STRUCT: StructType<keyof Registration> = {
  name: "Register",
  members: [
    { name: "operator", type: "address" },
    { name: "keyHash", type: "bytes32" },
  ],
};

export function hash(registration: Registration): Hash {
  return hashStruct(STRUCT, { ...registration });
}

/** The domain has no salt, because keys are registered before there is a genesis. */
export function digest(registration: Registration, domain: Omit<Domain, "salt">): Uint8Array {
  return signingDigest(separator({ ...domain, salt: undefined }), hash(registration));
}

/** Signs that the key belongs to `operator`. */
export function provePossession(
  bls: Bls,
  secretKey: Uint8Array,
  operator: Hex,
  domain: Omit<Domain, "salt">,
): Uint8Array {
  const registration = { operator, keyHash: keyHash(bls.publicKey(secretKey)) };
  return bls.sign(secretKey, digest(registration, domain));
}
