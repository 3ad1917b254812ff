import { ed25519 } from "@noble/curves/ed25519.js";
import { numberToBytesBE } from "@noble/curves/utils.js";

import type { Bls } from "../../base/crypto/bls.ts";
import { ed25519KeyOfFast, isWeakEd25519Key } from "../../base/crypto/ed25519Fast.ts";
import { hashBytes, hashFromBytes } from "../../base/crypto/hash.ts";
import { hashStruct, signingDigest, type StructType } from "../../base/crypto/typedData.ts";
import { separator, type Domain } from "../Domain.ts";
import type { CommitteeId } from "../scalars.ts";
import * as Derive from "./derive.ts";

/** A member's key for the seals of one committee. */
export interface SealingKey {
  /** An ed25519 seed, 32 bytes. */
  readonly secret: Uint8Array;
  /** Its public key, 32 bytes. Shares are encrypted to the X25519 form of this point. */
  readonly key: Uint8Array;
  /** The voting key's signature over `digest`, 96 bytes. */
  readonly signature: Uint8Array;
}

export const STRUCT: StructType<"committee" | "key"> = {
  name: "SealingKey",
  members: [
    { name: "committee", type: "uint64" },
    { name: "key", type: "bytes32" },
  ],
};

export function digest(committee: CommitteeId, key: Uint8Array, domain: Domain): Uint8Array {
  return signingDigest(separator(domain), hashStruct(STRUCT, { committee, key: hashFromBytes(key) }));
}

/** SEAL-1: a voting key has exactly one sealing key for each committee, so there is nothing to store, copy or lose. */
export function derive(
  bls: Pick<Bls, "sign">,
  votingSecret: Uint8Array,
  domain: Domain,
  committee: CommitteeId,
): SealingKey {
  const secret = Derive.digest("member key", hashBytes(separator(domain)), numberToBytesBE(committee, 8), votingSecret);
  const key = ed25519KeyOfFast(secret);
  return { secret, key, signature: bls.sign(votingSecret, digest(committee, key, domain)) };
}

/** The X25519 form of an ed25519 key. Undefined if the key is not a canonical point, or is of small order. */
export function exchangeKey(key: Uint8Array): Uint8Array | undefined {
  return isWeakEd25519Key(key) ? undefined : ed25519.utils.toMontgomery(key);
}

/** The X25519 form of an ed25519 seed. */
export function exchangeSecret(secret: Uint8Array): Uint8Array {
  return ed25519.utils.toMontgomerySecret(secret);
}
