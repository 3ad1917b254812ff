import { constants, deflateRawSync, inflateRawSync } from "node:zlib";

import * as z from "zod";

import { concatBytes, type Hex } from "../base/codec/hex.ts";
import { hexText, quantity64 } from "../base/codec/schemas.ts";
import { toHash, type Hash } from "../base/crypto/hash.ts";
import * as BinaryJson from "./binaryJson.ts";

/** Maximum size of a payload as JSON. It holds a block of 10 MiB, which is the most that op-node gossips. */
export const PAYLOAD_JSON_BYTES_MAX = 24 * 1024 * 1024;
/** Maximum size of a binary payload, both before and after compression. */
export const BINARY_BYTES_MAX = PAYLOAD_JSON_BYTES_MAX / 2;
/** The first byte of a binary body. No DEFLATE stream begins with it. */
const BINARY_MARK = 0xff;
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

/** A little more than the size of a payload as JSON, in a request. */
export function jsonBytesOf({ fields }: Payload): number {
  return fields.executionPayload.transactions.reduce((sum, { length }) => sum + length + 3, 8 * 1024);
}

function isDeeperThan(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null) return false;
  return levels === 0 || Object.values(value).some((inner) => isDeeperThan(inner, levels - 1));
}

/** Compresses a payload for the body of an entry of format 1. The output is deterministic on a given machine. */
export function pack({ envelope: value }: Payload): Uint8Array {
  return new Uint8Array(deflateRawSync(JSON.stringify(value), { level: constants.Z_DEFAULT_COMPRESSION }));
}

/** PART-2: compresses a payload for entries of format 2. Undefined if it is too large. */
export function packBinary({ envelope: value }: Payload): Uint8Array | undefined {
  const bytes = BinaryJson.encode(value);
  const body = concatBytes(Uint8Array.of(BINARY_MARK), deflateRawSync(bytes));
  return Math.max(bytes.length, body.length) <= BINARY_BYTES_MAX ? body : undefined;
}

export function isBinary(body: Uint8Array): boolean {
  return body[0] === BINARY_MARK;
}

/** Reads the payload in a body of either format. Undefined if it is malformed. */
export function unpack(body: Uint8Array): Payload | undefined {
  try {
    if (isBinary(body)) {
      const bytes = inflateRawSync(body.subarray(1), { maxOutputLength: BINARY_BYTES_MAX });
      return parsePayload(BinaryJson.decode(bytes, { depthMax: DEPTH_MAX, valuesMax: 4 * TRANSACTIONS_MAX }));
    }
    const json = inflateRawSync(body, { maxOutputLength: PAYLOAD_JSON_BYTES_MAX }).toString("utf8");
    return parsePayload(JSON.parse(json));
  } catch {
    return undefined;
  }
}
