import { crc32 } from "node:zlib";

import { toError } from "../runtime/errors.ts";
import { Serial } from "../runtime/serial.ts";
import { FileSystemError, type FileSystem } from "./fileSystem.ts";
import type { WriteAheadLog } from "./writeAheadLog.ts";
import { segmentName } from "./writeAheadLogSegment.ts";

/**
 * SIGN-14: notices that a record's log has gone back in time. A restore can reproduce any content, even in the original
 * files, but it cannot bring back a file that no longer exists under its old name.
 *
 * - The witness is a file that is renamed to the length of the log whenever that grows, and contains its own identity.
 *   A restore either leaves it ahead of the log, or creates a copy of it under an old name.
 * - The marker names the newest segment and its identity. This covers a restore that leaves no witness at all.
 *
 * Both are updated only after the log is durable, so a crash can leave them behind the log, but never ahead of it.
 * Neither holds a vote: if one is missing or unreadable, it is recreated. Version 0.1.0 ignores both.
 */

export const MARKER = "record.id";
export const MARKER_TEXT = "Moving this directory disables the signer: export and import instead.\n";

const WITNESS_NAME = /^([0-9a-f]{16})\.witness$/;
/** All notes have the same length, so that each one overwrites the last completely. */
const NOTE_BYTES = 192;

type Log = Pick<WriteAheadLog, "firstIndex" | "nextIndex" | "newestSegment">;

interface Found {
  readonly path: string;
  /** The log had at least this many entries. */
  readonly length: number;
  readonly identity: string | undefined;
}

/** Returns why the log must be older than it once was, or undefined if nothing suggests that. */
export async function findRollback(fileSystem: FileSystem, directory: string, log: Log): Promise<string | undefined> {
  for (const { path, length, identity } of await findWitnesses(fileSystem, directory)) {
    if (length > log.nextIndex) return `the log ends at entry ${log.nextIndex}, but had reached entry ${length}`;
    if (identity !== undefined && !(await fileSystem.matchesIdentity(path, identity))) return `${path} is a copy`;
  }
  const note = await readNote(fileSystem, `${directory}/${MARKER}`, MARKER_TEXT.length);
  const [, index, identity] = /^(\d+) (.+)$/.exec(note ?? "") ?? [];
  // A segment below the first one was deleted by a compaction.
  if (identity === undefined || Number(index) < log.firstIndex) return undefined;
  const name = segmentName(Number(index));
  const path = `${directory}/${name}`;
  if (!(await fileSystem.list(directory)).includes(name)) return `${path} is missing`;
  return (await fileSystem.matchesIdentity(path, identity)) ? undefined : `${path} is a copy`;
}

/** Removes what an earlier record has left in a directory. */
export async function removeWitnesses(fileSystem: FileSystem, directory: string): Promise<void> {
  for (const { path } of await findWitnesses(fileSystem, directory)) await fileSystem.remove(path);
}

/**
 * Starts to follow a log that is durable and has passed `findRollback`. Call the returned function with the length of
 * the log whenever more of it is durable.
 */
export async function followLog(
  fileSystem: FileSystem,
  directory: string,
  log: Log,
): Promise<(length: number) => Promise<void>> {
  let witnessed = await keepOneWitness(fileSystem, directory, log.nextIndex);
  let segment: number | undefined;
  const turns = new Serial();
  let failure: Error | undefined;

  async function advance(length: number): Promise<void> {
    if (length > witnessed) {
      // Syncing the directory would delay every vote, and an older name is harmless.
      await fileSystem.rename(witnessPath(directory, witnessed), witnessPath(directory, length));
      witnessed = length;
    }
    const { newestSegment } = log;
    if (newestSegment === segment) return;
    await noteSegment(fileSystem, directory, newestSegment);
    segment = newestSegment;
  }

  await advance(log.nextIndex);
  return (length) =>
    turns.run(async () => {
      // After a failure, nothing more is signed until the record has been opened and checked again.
      if (failure !== undefined) throw failure;
      try {
        await advance(length);
      } catch (error) {
        failure = toError(error);
        throw failure;
      }
    });
}

/** A crash can leave several witnesses, or none. Returns the length in the name of the one that remains. */
async function keepOneWitness(fileSystem: FileSystem, directory: string, length: number): Promise<number> {
  const found = await findWitnesses(fileSystem, directory);
  const kept = found.findLast(({ identity }) => identity !== undefined);
  for (const witness of found) if (witness !== kept) await fileSystem.remove(witness.path);
  if (kept !== undefined) return kept.length;
  const path = witnessPath(directory, length);
  await (await fileSystem.open(path, "create")).close();
  // The file has to be durable before its identity is, or a crash could pair the note with an earlier file of that name.
  await fileSystem.syncDirectory(directory);
  await writeNote(fileSystem, path, 0, await fileSystem.identity(path));
  return length;
}

async function noteSegment(fileSystem: FileSystem, directory: string, firstIndex: number): Promise<void> {
  const identity = await fileSystem.identity(`${directory}/${segmentName(firstIndex)}`);
  // If an operator has made the marker read-only, its older note is still true.
  await writeNote(fileSystem, `${directory}/${MARKER}`, MARKER_TEXT.length, `${firstIndex} ${identity}`).catch(
    ignoreDenied,
  );
}

function ignoreDenied(error: unknown): undefined {
  if (!(error instanceof FileSystemError) || error.fault !== "denied") throw error;
  return undefined;
}

function witnessPath(directory: string, length: number): string {
  return `${directory}/${length.toString(16).padStart(16, "0")}.witness`;
}

/** The witnesses in a directory, oldest first. */
async function findWitnesses(fileSystem: FileSystem, directory: string): Promise<Found[]> {
  const found: Found[] = [];
  for (const name of await fileSystem.list(directory)) {
    const digits = WITNESS_NAME.exec(name)?.[1];
    if (digits === undefined) continue;
    const path = `${directory}/${name}`;
    found.push({ path, length: Number.parseInt(digits, 16), identity: await readNote(fileSystem, path, 0) });
  }
  return found;
}

/** A note is a line of text with a checksum, because a torn write must not look like the identity of another file. */
function encodeNote(text: string): string {
  return `${`${crc32(text).toString(16).padStart(8, "0")} ${text}`.padEnd(NOTE_BYTES - 1)}\n`;
}

async function writeNote(fileSystem: FileSystem, path: string, position: number, text: string): Promise<void> {
  const file = await fileSystem.open(path, "existing");
  try {
    await file.write(Buffer.from(encodeNote(text), "latin1"), position);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Undefined if there is no intact note. */
async function readNote(fileSystem: FileSystem, path: string, position: number): Promise<string | undefined> {
  // A key command that ran as root may have created the witness.
  const file = await fileSystem.open(path, "read").catch(ignoreDenied);
  if (file === undefined) return undefined;
  try {
    const line = Buffer.from(await file.read(position, NOTE_BYTES)).toString("latin1");
    const text = line.slice(line.indexOf(" ") + 1).trimEnd();
    return encodeNote(text) === line ? text : undefined;
  } finally {
    await file.close();
  }
}
