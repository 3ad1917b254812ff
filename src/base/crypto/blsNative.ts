import type { Signature } from "@chainsafe/blst";

import {
  BlsSecretKeyError,
  looksLikePoint,
  looksLikeSignature,
  pointToL1,
  PUBLIC_KEY_BYTES,
  SECRET_KEY_BYTES,
  type Bls,
} from "./bls.ts";
import { decodeAll, cachedDecoder } from "./decodedKeys.ts";

/** blst throws on invalid input. */
function undefinedIfThrown<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}

/**
 * Loads blst, the native library of Ethereum's consensus clients. Commands that need no signatures never call this, so they also run
 * on machines that blst was not built for. Rejects if it cannot be loaded.
 */
export async function createNativeBls(): Promise<Bls> {
  const { default: blst } = await import("@chainsafe/blst");

  const decodeKey = cachedDecoder((key) =>
    key.length === PUBLIC_KEY_BYTES ? undefinedIfThrown(() => blst.PublicKey.fromBytes(key, true)) : undefined,
  );
  const decodeSignature = (bytes: Uint8Array): Signature | undefined =>
    looksLikeSignature(bytes) ? undefinedIfThrown(() => blst.Signature.fromBytes(bytes, true)) : undefined;
  const secret = (bytes: Uint8Array): InstanceType<typeof blst.SecretKey> => {
    const key =
      bytes.length === SECRET_KEY_BYTES ? undefinedIfThrown(() => blst.SecretKey.fromBytes(bytes)) : undefined;
    if (key === undefined) throw new BlsSecretKeyError();
    return key;
  };
  /** `isInSubgroup` means that the caller has already done the subgroup check. */
  const isSigned = (keys: readonly Uint8Array[], digest: Uint8Array, by: Signature, isInSubgroup: boolean): boolean => {
    const points = decodeAll(keys, decodeKey);
    return points !== undefined && blst.fastAggregateVerify(digest, points, by, !isInSubgroup);
  };
  const verifyAggregate: Bls["verifyAggregate"] = (keys, digest, signature) => {
    const point = decodeSignature(signature);
    return point !== undefined && isSigned(keys, digest, point, true);
  };

  return {
    publicKey: (secretKey) => secret(secretKey).toPublicKey().toBytes(false),
    sign: (secretKey, digest) => secret(secretKey).sign(digest).toBytes(true),
    verify: (key, digest, signature) => verifyAggregate([key], digest, signature),
    verifyAggregate,
    aggregate: (signatures) => {
      const points = decodeAll(signatures, decodeSignature);
      const sum = points === undefined ? undefined : blst.aggregateSignatures(points).toBytes(true);
      return sum !== undefined && looksLikeSignature(sum) ? sum : undefined;
    },
    verifiedSum: (keys, digest, signatures) => {
      if (!signatures.every((each) => looksLikePoint(each) || looksLikeSignature(each))) return undefined;
      // Only the aggregate needs a subgroup check. Checking each signature would take four times as long as aggregating
      // them.
      const sum = undefinedIfThrown(() => blst.aggregateSerializedSignatures([...signatures], false));
      return sum !== undefined && isSigned(keys, digest, sum, false) ? sum.toBytes(true) : undefined;
    },
    expand: (signature) =>
      looksLikeSignature(signature)
        ? undefinedIfThrown(() => blst.Signature.fromBytes(signature, false).toBytes(false))
        : undefined,
    signatureToL1: (signature) => {
      const point = decodeSignature(signature);
      return point === undefined ? undefined : pointToL1(point.toBytes(false));
    },
  };
}
