import { readFile, stat } from "node:fs/promises";

import { keccakHash, toHash, type Hash } from "../../base/crypto/hash.ts";
import { checkFileFormat, type Format } from "../../base/storage/format.ts";
import { Height } from "../../protocol/scalars.ts";
import type { AddressBook } from "../deployment/addressBook.ts";
import { parseLog, type EventLog } from "../rpc/l1Data.ts";

/** The last L1 block whose events were read. */
export interface ReadBlock {
  readonly number: bigint;
  readonly hash: Hash;
  /** Unix time in seconds. Files of version 0.1.0 lack it. */
  readonly timestamp?: bigint;
  /** Height of the light client's latest checkpoint. */
  readonly height: Height;
}

/**
 * The contents of a node's `l1-events`, and of a snapshot. The file has two lines: a checksum, which also covers the
 * contracts' addresses, and this record as JSON.
 */
export interface EventFile extends ReadBlock {
  readonly logs: readonly EventLog[];
}

/** Enough for about twenty years of daily committees with 100 members. */
export const EVENT_FILE_BYTES_MAX = 64 * 1024 * 1024;

export const EVENT_FILE_FORMAT: Format = { name: "the file of L1's events", version: 1 };

export class EventFileError extends Error {
  override readonly name = "EventFileError";
}

/** Throws if the file cannot be read, is damaged, has a later format, or belongs to other contracts. */
export async function readEventFile(file: string, book: AddressBook): Promise<EventFile> {
  requireSize((await stat(file)).size);
  checkFileFormat(EVENT_FILE_FORMAT, file);
  // An editor or a download may have added a byte order mark, or changed the line ends.
  const [sum = "", body = ""] = (await readFile(file, "utf8")).split("\n", 2).map((line) => line.trim());
  if (sum !== checksum(book, body)) throw new EventFileError("it is damaged, or belongs to other contracts");
  return parse(JSON.parse(body));
}

export function encodeEventFile(book: AddressBook, events: EventFile): string {
  const body = JSON.stringify(events, (_name, value: unknown) =>
    typeof value === "bigint" || typeof value === "number" ? `0x${value.toString(16)}` : value,
  );
  const text = `${checksum(book, body)}\n${body}`;
  requireSize(text.length);
  return text;
}

function requireSize(bytes: number): void {
  if (bytes <= EVENT_FILE_BYTES_MAX) return;
  throw new EventFileError(`it has ${String(bytes)} bytes, and the limit is ${String(EVENT_FILE_BYTES_MAX)}`);
}

function checksum({ chainId, stakeTable, lightClient, leases, deployedAtBlock }: AddressBook, body: string): Hash {
  const contracts = [chainId, stakeTable, lightClient, leases, deployedAtBlock].join(" ");
  return keccakHash(new TextEncoder().encode(`${contracts}\n${body}`));
}

function parse(body: unknown): EventFile {
  const { number, hash, timestamp, height, logs } = fieldsOf(body);
  if (!Array.isArray(logs)) throw new EventFileError("it has no list of events");
  return {
    number: BigInt(String(number)),
    hash: toHash(String(hash)),
    ...(typeof timestamp === "string" && { timestamp: BigInt(timestamp) }),
    height: Height(BigInt(String(height))),
    logs: logs.map(parseEvent),
  };
}

function parseEvent(value: unknown): EventLog {
  const { blockTime, resumedHeight, skippedLeases } = fieldsOf(value);
  return {
    ...parseLog(value),
    ...(typeof blockTime === "string" && { blockTime: BigInt(blockTime) }),
    ...(typeof resumedHeight === "string" && { resumedHeight: BigInt(resumedHeight) }),
    ...(typeof skippedLeases === "string" && { skippedLeases: BigInt(skippedLeases) }),
  };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(value ?? {}));
}
