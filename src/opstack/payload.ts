import { constants, deflateRawSync, inflateRawSync } from "node:zlib";

import * as z from "zod";

import type { Hex } from "../base/codec/hex.ts";
import { hexText, quantity64 } from "../base/codec/schemas.ts";
import { toHash, type Hash } from "../base/crypto/hash.ts";

/** Maximum size of a payload as JSON. A 60-million-gas block full of calldata takes about half of this. */
export const PAYLOAD_JSON_BYTES_MAX = 16 * 1024 * 1024;
const TRANSACTIONS_MAX = 100_000;
/** A real payload has four levels. Unknown fields are passed on, and writing a very deep one as JSON would overflow the stack. */
export const DEPTH_MAX = 32;

/** Hexadecimal bytes, converted to lower case. */
export const hex = hexText().transform((text): Hex => `0x${text.slice(2).toLowerCase()}`);
export const hash = hexText({ bytes: 32 }).transform((text): Hash => toHash(text.toLowerCase()));

/**
 * The fields of an execution payload that are used. Other fields stay in the envelope and are passed on.
 */
const executionPayload = z.looseObject({
  parentHash: hash,
  blockHash: hash,
  blockNumber: quantity64,
  timestamp: quantity64,
  gasLimit: quantity64,
  prevRandao: hash,
  feeRecipient: hex,
  extraData: hex,
  transactions: z.array(hex).min(1).max(TRANSACTIONS_MAX),
});

const envelope = z.looseObject({
  /** Absent before Ecotone. */
  parentBeaconBlockRoot: hash.optional(),
  executionPayload,
});

/** A block in op-node's format: the parameter of `conductor_commitUnsafePayload` and `admin_postUnsafePayload`. */
export interface Payload {
  readonly number: bigint;
  readonly parent: Hash;
  readonly hash: Hash;
  /** Seconds. */
  readonly timestamp: bigint;
  /** The decoded fields. */
  readonly fields: z.output<typeof envelope>;
  /** The original object, to pass it on unchanged. */
  readonly envelope: unknown;
}

/** Undefined if the value is not a payload. */
export function parsePayload(value: unknown): Payload | undefined {
  const parsed = envelope.safeParse(value);
  if (!parsed.success || isDeeperThan(value, DEPTH_MAX)) return undefined;
  const { blockNumber, parentHash, blockHash, timestamp } = parsed.data.executionPayload;
  const block = { number: blockNumber, parent: parentHash, hash: blockHash, timestamp };
  return { ...block, fields: parsed.data, envelope: value };
}

function isDeeperThan(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null) return false;
  return levels === 0 || Object.values(value).some((inner) => isDeeperThan(inner, levels - 1));
}

/** Compresses a payload for the body of an entry. The output is deterministic on a given machine. */
export function pack({ envelope: value }: Payload): Uint8Array {
  return new Uint8Array(deflateRawSync(JSON.stringify(value), { level: constants.Z_DEFAULT_COMPRESSION }));
}

/** Reads the payload in the body of an entry. Undefined if it is malformed. */
export function unpack(body: Uint8Array): Payload | undefined {
  try {
    const json = inflateRawSync(body, { maxOutputLength: PAYLOAD_JSON_BYTES_MAX }).toString("utf8");
    return parsePayload(JSON.parse(json));
  } catch {
    return undefined;
  }
}
