import "reflect-metadata";
import { createPrivateKey, createPublicKey, webcrypto, type X509Certificate } from "node:crypto";

import * as x509 from "@peculiar/x509";

import { ED25519_PKCS8_PREFIX, ED25519_SEED_BYTES } from "../../base/crypto/ed25519.ts";
import { peerIdFromKey, type PeerId } from "./transport.ts";

/**
 * A transport key wrapped in a self-signed ed25519 certificate (RFC 8410) for TLS. Only the certificate's key matters.
 * TLS 1.3 proves that the peer holds it (RFC 8446 section 4.4.3).
 */
export interface TransportIdentity {
  readonly id: PeerId;
  /** PEM. */
  readonly certificate: string;
  /** PEM, PKCS #8. */
  readonly privateKey: string;
}

export class TransportSeedError extends Error {
  override readonly name = "TransportSeedError";
}

const SPKI_PREFIX_BYTES = 12;
const ALGORITHM = { name: "Ed25519" };
/** The validity period is not checked, because clocks differ and the stake table determines which keys are valid. */
const NOT_BEFORE = new Date("2020-01-01T00:00:00Z");
const NOT_AFTER = new Date("9999-12-31T23:59:59Z");

function pkcs8(seed: Uint8Array): Buffer {
  if (seed.length !== ED25519_SEED_BYTES) {
    throw new TransportSeedError(`a transport seed must be 32 bytes, not ${String(seed.length)}`);
  }
  return Buffer.concat([Buffer.from(ED25519_PKCS8_PREFIX, "hex"), seed]);
}

export async function createIdentity(seed: Uint8Array): Promise<TransportIdentity> {
  const der = pkcs8(seed);
  const { subtle } = webcrypto;
  const secret = createPrivateKey({ key: der, format: "der", type: "pkcs8" });
  const pem = secret.export({ type: "pkcs8", format: "pem" });
  const key = createPublicKey(pem).export({ type: "spki", format: "der" }).subarray(SPKI_PREFIX_BYTES);
  const id = peerIdFromKey(key);
  const [privateKey, publicKey] = await Promise.all([
    subtle.importKey("pkcs8", der, ALGORITHM, false, ["sign"]),
    subtle.importKey("raw", key, ALGORITHM, true, ["verify"]),
  ]);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned(
    {
      serialNumber: "01",
      name: `CN=${id}`,
      notBefore: NOT_BEFORE,
      notAfter: NOT_AFTER,
      keys: { privateKey, publicKey },
      signingAlgorithm: ALGORITHM,
    },
    webcrypto,
  );
  return { id, certificate: certificate.toString("pem"), privateKey: pem.toString() };
}

/** The id of the peer that a certificate belongs to. Undefined if it has no ed25519 key. */
export function certificateId(certificate: X509Certificate): PeerId | undefined {
  try {
    const { publicKey } = certificate;
    if (publicKey.asymmetricKeyType !== "ed25519") return undefined;
    return peerIdFromKey(publicKey.export({ type: "spki", format: "der" }).subarray(SPKI_PREFIX_BYTES));
  } catch {
    return undefined;
  }
}
