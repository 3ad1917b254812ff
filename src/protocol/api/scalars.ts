import * as z from "zod";

import { fromHex, isHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { hexPattern, hexText } from "../../base/codec/schemas.ts";
import { isHash, toHash, type Hash } from "../../base/crypto/hash.ts";
import * as Scalars from "../scalars.ts";
import type { LeaseUse } from "../Transaction.ts";

/**
 * The JSON forms of scalars. 64-bit integers are decimal strings, because a JSON number loses bits above 2^53. Hashes and bytes are
 * lower-case 0x strings, counts and 16-bit integers are numbers. Each is a zod codec, so one definition decodes, encodes, and
 * describes itself in OpenAPI.
 */

const DECIMAL = /^(?:0|[1-9]\d{0,19})$/;
/** Two numbers, then the pattern of a signature without its `^`. */
const LEASE_USE = new RegExp(String.raw`^\d{1,19}\.\d{1,19}\.${hexPattern({ bytes: 64 }).source.slice(1)}`);

/** A codec between a decimal uint64 and a branded integer. */
function uint64As<T extends bigint>(brand: (value: bigint) => T, name: string) {
  return z.codec(
    z
      .string()
      .regex(DECIMAL, "expected a decimal integer")
      .meta({ description: `${name}: uint64, decimal` }),
    z.custom<T>((value) => typeof value === "bigint" && value >= 0n && value <= Scalars.U64_MAX, "expected a uint64"),
    {
      decode: (text, context) => {
        const value = BigInt(text);
        if (value <= Scalars.U64_MAX) return brand(value);
        context.issues.push({ code: "custom", message: "must be below 2^64", input: text });
        return z.NEVER;
      },
      encode: (value) => value.toString(),
    },
  );
}

export const uint64 = uint64As((value) => value, "integer");
export const height = uint64As(Scalars.Height, "height");
export const view = uint64As(Scalars.View, "view");
export const epoch = uint64As(Scalars.Epoch, "epoch");
export const committeeId = uint64As(Scalars.CommitteeId, "committee id");
export const validatorId = uint64As(Scalars.ValidatorId, "validator id");
export const namespaceId = uint64As(Scalars.NamespaceId, "namespace id");

/** 32 bytes. Accepts upper and lower case. */
export const hash = z.codec(
  hexText({ bytes: 32, message: "expected 32 bytes of 0x-prefixed hexadecimal" }).meta({
    description: "32 bytes, hexadecimal",
  }),
  z.custom<Hash>((value) => typeof value === "string" && isHash(value), "expected a hash"),
  { decode: (text) => toHash(text.toLowerCase()), encode: (value) => value },
);

export const addressText = hexText({ bytes: 20, isLowerCase: true, message: "expected a lower-case address" });

/** An address on L1, lower case. */
export const address = z.codec(
  addressText,
  z.custom<Hex>((value) => typeof value === "string" && isHex(value), "expected an address"),
  { decode: (text) => toHex(fromHex(text)), encode: (value) => value },
);

/** Byte strings of at most `maximum` bytes. */
export function bytes(maximum: number) {
  return z.codec(
    z
      .string()
      .max(2 + 2 * maximum, `expected at most ${String(maximum)} bytes`)
      .regex(hexPattern(), "expected 0x-prefixed hexadecimal bytes"),
    z.custom<Uint8Array>((value) => value instanceof Uint8Array, "expected bytes"),
    { decode: fromHex, encode: toHex },
  );
}

/** Proves that a submission may use a lease, as `lease.expiry.signature`. */
export const leaseUse = z.codec(
  z
    .string()
    .regex(LEASE_USE, "expected lease.expiry.signature")
    .meta({ description: "id of a lease, expiry in milliseconds since 1970, and the submitter's Ed25519 signature" }),
  z.custom<LeaseUse>((value) => typeof value === "object" && value !== null, "expected a lease authorization"),
  {
    decode: (text) => {
      const [lease = "", expiryMs = "", signature = ""] = text.split(".");
      return { lease: BigInt(lease), expiryMs: BigInt(expiryMs), signature: fromHex(signature) };
    },
    encode: formatLeaseUse,
  },
);

export function formatLeaseUse({ lease, expiryMs, signature }: LeaseUse): string {
  return `${String(lease)}.${String(expiryMs)}.${toHex(signature)}`;
}

/** Byte strings of exactly `length` bytes. */
export function fixedBytes(length: number) {
  return z.codec(
    hexText({ bytes: length, message: `expected ${length} bytes` }),
    z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.length === length, "expected bytes"),
    { decode: fromHex, encode: toHex },
  );
}
