import { createPublicKey, type JsonWebKey } from "node:crypto";

import { GetPublicKeyCommand, KMSClient, KMSServiceException, SignCommand } from "@aws-sdk/client-kms";
import { computeAddress, recoverAddress, Signature } from "ethers";

import { fromHex, toHex } from "../../src/base/codec/hex.ts";
import { parseDerSignature } from "../../src/base/crypto/secp256k1.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { toError } from "../../src/base/runtime/errors.ts";
import { withTimeout } from "../../src/base/runtime/timeLimit.ts";
import { KeyError, SignerUnavailableError } from "../tx/signer.ts";
import type { CheckedSigner } from "./checkedSigner.ts";
import { toTransaction } from "./localSigner.ts";

export interface KmsOptions {
  /** Key id, key ARN or `alias/...`. */
  readonly keyId: string;
  /** AWS region. Defaults to the SDK's own configuration (AWS_REGION or the profile). */
  readonly region: string | undefined;
  /** Overrides the region's default endpoint, for example with a VPC endpoint. */
  readonly endpoint: string | undefined;
  /** The key's expected account. If undefined, any account is accepted. */
  readonly account: string | undefined;
  /** The timeout for one request, including retries. */
  readonly timeoutMs: number;
  /** The maximum number of attempts per request, including the first. */
  readonly attempts: number;
}

/** The errors with which KMS rejects a key, a permission or an identity (AWS KMS API reference). Any other may pass. */
const LASTING = new Set([
  "AccessDeniedException",
  "DisabledException",
  "IncompleteSignature",
  "IncompleteSignatureException",
  "InvalidArnException",
  "InvalidClientTokenId",
  "InvalidKeyUsageException",
  "InvalidSignatureException",
  "KMSInvalidStateException",
  "NotAuthorized",
  "NotFoundException",
  "UnrecognizedClientException",
  "UnsupportedOperationException",
  "ValidationError",
  "ValidationException",
]);
/** KMS also reports an invalid signature if this machine's clock is wrong, as it may be just after a boot. */
const WRONG_CLOCK = /Signature (expired|not yet current)/i;

/**
 * Signs with a secp256k1 key (`ECC_SECG_P256K1`, `SIGN_VERIFY`) that never leaves AWS KMS. KMS returns a DER
 * signature whose s may be high and which has no recovery bit, so both bits are tried. Credentials come from the
 * default AWS provider chain. Rejects with `KeyError` if KMS denies the request or uses the wrong key, and with
 * `SignerUnavailableError` on any other failure.
 */
export async function kmsSigner(options: KmsOptions): Promise<CheckedSigner> {
  const { keyId, region, endpoint, account, attempts, timeoutMs } = options;
  const connect = (): KMSClient =>
    new KMSClient({
      maxAttempts: attempts,
      ...(region === undefined ? {} : { region }),
      ...(endpoint === undefined ? {} : { endpoint }),
    });
  let client = connect();
  const timeout = { clock: systemClock, ms: timeoutMs, error: () => new Error(`timed out after ${timeoutMs} ms`) };
  const call = <T>(operation: string, ask: (abortSignal: AbortSignal) => Promise<T>): Promise<T> =>
    callKms(operation, () => withTimeout(timeout, ask)).catch((error: unknown) => {
      // A client keeps credentials from a file forever, even after they have expired and the file has new ones.
      client = connect();
      throw error;
    });
  const readAddress = (): Promise<string> =>
    call("GetPublicKey", async (abortSignal) => {
      const { PublicKey, KeyUsage } = await client.send(new GetPublicKeyCommand({ KeyId: keyId }), { abortSignal });
      if (KeyUsage === undefined || KeyUsage === "SIGN_VERIFY") return addressOf(PublicKey);
      throw new KeyError(`the KMS key's usage is ${KeyUsage}: kmsKeyId must name a key for SIGN_VERIFY`);
    });
  const address = await readAddress();
  if (account !== undefined && account.toLowerCase() !== address.toLowerCase()) {
    throw new KeyError(`the KMS key belongs to account ${address}, not ${account}`);
  }
  return {
    address,
    check: async () => {
      const now = await readAddress();
      if (now !== address) throw new KeyError(`the KMS key now belongs to account ${now}, not ${address}`);
    },
    sign: async (unsigned) => {
      const transaction = toTransaction(unsigned);
      const digest = transaction.unsignedHash;
      const der = await call("Sign", async (abortSignal) => {
        const command = new SignCommand({
          KeyId: keyId,
          Message: fromHex(digest),
          MessageType: "DIGEST",
          SigningAlgorithm: "ECDSA_SHA_256",
        });
        return (await client.send(command, { abortSignal })).Signature;
      });
      transaction.signature = signatureBy(address, digest, der);
      return transaction.serialized;
    },
  };
}

/** The account of a public key in SubjectPublicKeyInfo form (RFC 5280, RFC 5480). */
function addressOf(spki: Uint8Array | undefined): string {
  const key = jsonWebKey(spki);
  if (key?.crv !== "secp256k1" || key.x === undefined || key.y === undefined) {
    throw new KeyError("the KMS key is not of type ECC_SECG_P256K1");
  }
  const coordinate = (text: string): string => Buffer.from(text, "base64url").toString("hex").padStart(64, "0");
  return computeAddress(`0x04${coordinate(key.x)}${coordinate(key.y)}`);
}

function jsonWebKey(spki: Uint8Array | undefined): JsonWebKey | undefined {
  try {
    return createPublicKey({ key: Buffer.from(spki ?? []), format: "der", type: "spki" }).export({ format: "jwk" });
  } catch {
    return undefined;
  }
}

/** Parses a DER signature and adds the recovery bit that yields `address`. */
function signatureBy(address: string, digest: string, der: Uint8Array | undefined): Signature {
  const parsed = parseDerSignature(der ?? new Uint8Array());
  if (parsed === undefined) {
    throw new KeyError(`KMS returned a malformed signature: ${toHex((der ?? new Uint8Array()).slice(0, 80))}`);
  }
  for (const yParity of [0, 1] as const) {
    const signature = Signature.from({ ...parsed, yParity });
    if (recoversTo(address, digest, signature)) return signature;
  }
  throw new KeyError(`KMS signed with a key that does not belong to ${address}`);
}

/** Recovery throws if the signature does not correspond to a curve point. */
function recoversTo(address: string, digest: string, signature: Signature): boolean {
  try {
    return recoverAddress(digest, signature) === address;
  } catch {
    return false;
  }
}

/** Calls KMS, and converts any failure into a `KeyError` or a `SignerUnavailableError`. */
async function callKms<T>(operation: string, ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (error) {
    if (error instanceof KeyError) throw error;
    const { name, message } = toError(error);
    const text = `KMS ${operation}: ${name}: ${message.slice(0, 300)}`;
    throw isPermanent(error) ? new KeyError(text) : new SignerUnavailableError(text, { cause: error });
  }
}

/**
 * Whether retrying is pointless, because KMS denied the request or the client has no region. Missing credentials may
 * pass: the SDK gives the instance's metadata service only a second to answer.
 */
function isPermanent(error: unknown): boolean {
  if (error instanceof KMSServiceException) return LASTING.has(error.name) && !WRONG_CLOCK.test(error.message);
  return error instanceof Error && /region is missing/i.test(error.message);
}
