import { readFile, rename, stat, writeFile } from "node:fs/promises";

import { keccakHash, toHash, type Hash } from "../crypto/hash.ts";
import { Height } from "../protocol/scalars.ts";
import { parseLog, type EventLog } from "./l1Data.ts";

/** The last L1 block whose events were read. */
export interface ReadBlock {
  readonly number: bigint;
  readonly hash: Hash;
  /** Height of the light client's latest checkpoint. */
  readonly height: Height;
}

/** The contents of the file. */
export interface CachedLogs extends ReadBlock {
  readonly logs: readonly EventLog[];
}

/** The maximum cache size, enough for years of events. Beyond it, events are read from L1 again. */
const CACHE_BYTES_MAX = 64 * 1024 * 1024;

/** Undefined if the file is missing, damaged, or belongs to other contracts. */
export async function loadLogs(file: string, contracts: string): Promise<CachedLogs | undefined> {
  try {
    if ((await stat(file)).size > CACHE_BYTES_MAX) return undefined;
    const text = await readFile(file, "utf8");
    const body = text.slice(text.indexOf("\n") + 1);
    return text.startsWith(`${checksum(contracts, body)}\n`) ? parse(JSON.parse(body)) : undefined;
  } catch {
    return undefined;
  }
}

/** Replaces the file atomically. It need not survive a power cut, because a damaged file is ignored. */
export async function saveLogs(file: string, contracts: string, cached: CachedLogs): Promise<void> {
  const body = JSON.stringify(cached, (_name, value: unknown) =>
    typeof value === "bigint" || typeof value === "number" ? `0x${value.toString(16)}` : value,
  );
  if (body.length > CACHE_BYTES_MAX) return;
  await writeFile(`${file}.new`, `${checksum(contracts, body)}\n${body}`, { mode: 0o600 });
  await rename(`${file}.new`, file);
}

function checksum(contracts: string, body: string): Hash {
  return keccakHash(new TextEncoder().encode(`${contracts}\n${body}`));
}

function parse(body: unknown): CachedLogs | undefined {
  const { number, hash, height, logs } = fieldsOf(body);
  if (!Array.isArray(logs)) return undefined;
  const read = { number: BigInt(String(number)), hash: toHash(String(hash)), height: Height(BigInt(String(height))) };
  return { ...read, logs: logs.map(parseEvent) };
}

function parseEvent(value: unknown): EventLog {
  const { blockTime, resumedHeight } = fieldsOf(value);
  return {
    ...parseLog(value),
    ...(typeof blockTime === "string" && { blockTime: BigInt(blockTime) }),
    ...(typeof resumedHeight === "string" && { resumedHeight: BigInt(resumedHeight) }),
  };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(value ?? {}));
}
