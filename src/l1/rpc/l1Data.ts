import { fromHex, isHex } from "../../base/codec/hex.ts";
import { hexPattern, quantityPattern } from "../../base/codec/schemas.ts";
import { toHash, type Hash } from "../../base/crypto/hash.ts";
import type { Bloom } from "./bloom.ts";
import { L1DataError } from "./l1Errors.ts";

export interface L1Block {
  readonly number: bigint;
  readonly hash: Hash;
  readonly parent: Hash;
  /** Seconds since the Unix epoch. */
  readonly timestamp: bigint;
  /** `prevrandao`. */
  readonly randomness: Hash;
  readonly baseFeePerGas: bigint;
  /** Bloom filter of its events. */
  readonly bloom: Bloom;
}

/** One event. Address and topics are in lower case. */
export interface L1Log {
  readonly address: string;
  readonly topics: readonly string[];
  readonly data: string;
  readonly blockNumber: bigint;
  readonly blockHash: Hash;
  readonly transactionHash: Hash;
  readonly logIndex: number;
}

/** An event, plus related data that had to be fetched separately. */
export interface EventLog extends L1Log {
  /** Time of the block of a `CommitteeCreated`, seconds. */
  readonly blockTime?: bigint;
  /** Height of the block from which a `ResumeApplied` continues. */
  readonly resumedHeight?: bigint;
  /** ETH-21: for a `Leased` that was rebuilt from the state, the number of older leases that were left out. */
  readonly skippedLeases?: bigint;
}

type Fields = Readonly<Record<string, unknown>>;

/** Throws `L1DataError`, like all parsers here. */
export function parseBlock(answer: unknown): L1Block {
  const fields = record(answer, "block");
  return {
    number: quantity(fields, "number"),
    hash: hash(fields, "hash"),
    parent: hash(fields, "parentHash"),
    timestamp: quantity(fields, "timestamp"),
    randomness: hash(fields, "mixHash"),
    baseFeePerGas: "baseFeePerGas" in fields ? quantity(fields, "baseFeePerGas") : 0n,
    bloom: "logsBloom" in fields ? bytes(fields, "logsBloom") : new Uint8Array(0),
  };
}

export function parseLog(answer: unknown): L1Log {
  const fields = record(answer, "log");
  const { address, topics, data } = fields;
  if (typeof address !== "string" || typeof data !== "string" || !isStringList(topics)) {
    throw new L1DataError("a log lacks address, topics or data");
  }
  return {
    address: address.toLowerCase(),
    topics: topics.map((topic) => topic.toLowerCase()),
    data,
    blockNumber: quantity(fields, "blockNumber"),
    blockHash: hash(fields, "blockHash"),
    transactionHash: hash(fields, "transactionHash"),
    logIndex: Number(quantity(fields, "logIndex")),
  };
}

function record(value: unknown, what: string): Fields {
  if (typeof value !== "object" || value === null) throw new L1DataError(`L1 returned a ${what} that is not an object`);
  return Object.fromEntries(Object.entries(value));
}

const QUANTITY = quantityPattern(256);
const HASH = hexPattern({ bytes: 32 });

function quantity(fields: Fields, name: string): bigint {
  const value = fields[name];
  if (typeof value !== "string" || !QUANTITY.test(value)) throw wrong(fields, name, "number");
  return BigInt(value);
}

function hash(fields: Fields, name: string): Hash {
  const value = fields[name];
  if (typeof value !== "string" || !HASH.test(value)) throw wrong(fields, name, "32-byte hash");
  return toHash(value.toLowerCase());
}

function bytes(fields: Fields, name: string): Uint8Array {
  const value = fields[name];
  if (typeof value !== "string" || !isHex(value)) throw wrong(fields, name, "byte string");
  return fromHex(value);
}

function wrong(fields: Fields, name: string, expected: string): L1DataError {
  const given = JSON.stringify(fields[name] ?? null).slice(0, 100);
  return new L1DataError(`L1 returned ${name} = ${given}, which is not a ${expected}`);
}

function isStringList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((entry) => typeof entry === "string");
}
