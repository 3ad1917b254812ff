import * as z from "zod";

import { fromHex, toHex } from "../base/codec/hex.ts";
import { toJson } from "../base/codec/json.ts";
import { hexText } from "../base/codec/schemas.ts";
import { toHash } from "../base/crypto/hash.ts";
import { readSecretFile } from "../base/program/secretFile.ts";
import { SetupError } from "../base/runtime/exitCode.ts";
import { dateOf, dayOf, type SoldLease } from "../l1/leases.ts";
import { NamespaceId } from "../protocol/scalars.ts";
import { filePath } from "./arguments/filePath.ts";
import { leaseWithKey, submitterOf } from "./transactions/lease.ts";
import type { ClientLease } from "./transactions/leaseTracker.ts";

export class LeaseFileError extends SetupError {
  override readonly name = "LeaseFileError";
}

const hex = (bytes: number) =>
  hexText({ bytes, message: `expected ${String(bytes)} bytes of hexadecimal` }).transform((text) => text.toLowerCase());
const uint64 = z
  .string()
  .regex(/^\d{1,20}$/, "expected a whole number in quotes")
  .transform((text) => BigInt(text))
  .refine((value) => value < 2n ** 64n, "expected a number below 2^64");
const day = z.iso.date().transform((text) => dayOf(Date.parse(text)));
const terms = { owner: hex(20), bytesPerSecond: z.int().positive(), firstDay: day, lastDay: day };

const schema = z.object({
  version: z.literal(1),
  genesisHash: hex(32).transform((text) => toHash(text)),
  /** The address of `Leases`. */
  contract: hex(20),
  namespace: uint64.transform((value) => NamespaceId(value)),
  /** The seed of the submitter's Ed25519 key. */
  key: hex(32).transform((text) => fromHex(text)),
  leases: z.array(z.object({ id: uint64, ...terms })).readonly(),
  /** A purchase whose outcome is not known yet, with L1's newest block and newest lease before it was signed. */
  order: z.object({ ...terms, afterBlock: z.int().nonnegative(), afterLease: z.int().nonnegative() }).optional(),
});

/** The file that `crema lease buy` writes: a submitter's key, and the leases that were bought for it. */
export type LeaseFile = Readonly<z.output<typeof schema>>;

/** Reads a file from `crema lease buy`, for a client's `leases`. Throws if others can read it, as it contains a key. */
export function readLeaseFile(file: string | URL): ClientLease {
  const path = filePath(file, "path");
  return clientLeaseOf(openLeaseFile(path), path);
}

export function openLeaseFile(path: string): LeaseFile {
  return parseLeaseFile(readSecretFile(path), path);
}

export function parseLeaseFile(text: string, path: string): LeaseFile {
  const invalid = `${path} is not a lease file from \`crema lease buy\``;
  let value: unknown;
  try {
    value = JSON.parse(text.trim());
  } catch {
    // The parser's message would quote the key.
    throw new LeaseFileError(`${invalid}: it is not JSON`);
  }
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  const problems = parsed.error.issues.map(({ path: field, message }) => `${field.join(".")}: ${message}`);
  throw new LeaseFileError(`${invalid}: ${problems.join("; ")}`);
}

export function clientLeaseOf(file: LeaseFile, path: string): ClientLease {
  const { genesisHash, namespace, key } = file;
  const newest = file.leases.at(-1);
  if (newest === undefined) {
    const remedy = "run the same `crema lease buy` again. It does not pay twice";
    throw new LeaseFileError(`${path} has a key but no lease, because its purchase did not finish: ${remedy}`);
  }
  return { ...leaseWithKey(newest.id, namespace, key), saved: { genesisHash, leases: soldLeasesOf(file) } };
}

export function soldLeasesOf({ namespace, key, leases }: LeaseFile): readonly SoldLease[] {
  const submitter = toHex(submitterOf(key));
  return leases.map((lease) => ({ ...lease, namespace, submitter }));
}

/** Equal files have the same text, whatever the order of their fields in memory. */
export function formatLeaseFile({ version, genesisHash, contract, namespace, key, leases, order }: LeaseFile): string {
  const termsOf = (each: Pick<SoldLease, keyof typeof terms>) => ({
    owner: each.owner,
    bytesPerSecond: each.bytesPerSecond,
    firstDay: dateOf(each.firstDay),
    lastDay: dateOf(each.lastDay),
  });
  const written = {
    version,
    genesisHash,
    contract,
    namespace,
    key: toHex(key),
    leases: leases.map((lease) => ({ id: lease.id, ...termsOf(lease) })),
    order: order && { ...termsOf(order), afterBlock: order.afterBlock, afterLease: order.afterLease },
  };
  return `${toJson(written, 2)}\n`;
}
