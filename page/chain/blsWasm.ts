import herumi from "bls-eth-wasm";

import { looksLikeSignature, PUBLIC_KEY_BYTES, type Bls } from "../../src/base/crypto/bls.ts";
import { cachedDecoder, decodeAll } from "../../src/base/crypto/decodedKeys.ts";

/** The library throws on invalid input, but accepts the identity. */
function decode<P extends { isZero(): boolean }>(point: P, read: (point: P) => void): P | undefined {
  try {
    read(point);
    return point.isZero() ? undefined : point;
  } catch {
    return undefined;
  }
}

/**
 * Loads herumi's BLS library, which is several times faster than noble. Rejects if the browser does not allow WebAssembly.
 * Points are ordinary JavaScript objects that each call copies to the WebAssembly stack, so there is nothing to free.
 */
export async function createWasmBls(): Promise<Pick<Bls, "verifyAggregate">> {
  await herumi.init(herumi.BLS12_381);
  // Makes decoding reject points outside the subgroup.
  herumi.verifyPublicKeyOrder(true);
  herumi.verifySignatureOrder(true);

  const decodeKey = cachedDecoder((key) => {
    if (key.length !== PUBLIC_KEY_BYTES) return undefined;
    return decode(new herumi.PublicKey(), (point) => {
      point.deserializeUncompressed(key);
    });
  });
  return {
    verifyAggregate: (keys, digest, signature) => {
      const points = decodeAll(keys, decodeKey);
      if (points === undefined || !looksLikeSignature(signature)) return false;
      const sum = decode(new herumi.Signature(), (point) => {
        point.deserialize(signature);
      });
      return sum?.fastAggregateVerify(points, digest) === true;
    },
  };
}
