import { equalBytes, toHex } from "../../base/codec/hex.ts";
import { Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { PUBLIC_KEY_BYTES } from "../../base/crypto/bls.ts";
import { hashBytes, hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { FileSystem } from "../../base/storage/fileSystem.ts";
import { checkFormat, UnknownFormatError, type Format } from "../../base/storage/format.ts";
import {
  createRecordFiles,
  openRecordFiles,
  ProtectionRecordError,
  type RecordLog,
} from "../../base/storage/recordFiles.ts";
import type { WriteAheadLog } from "../../base/storage/writeAheadLog.ts";
import * as Evidence from "../../protocol/Evidence.ts";
import * as Resume from "../../protocol/Resume.ts";
import { Epoch, View } from "../../protocol/scalars.ts";
import * as Vote from "../../protocol/Vote.ts";
import { fresh, note, VIEWS_MAX, type Disabled, type Protection } from "./slashingProtection.ts";

/**
 * A key's slashing-protection record is a write-ahead log of the messages that it has signed. The log starts with a
 * snapshot and is compacted by writing a new one. Opening a record never creates it; it is created with a new key or by
 * an import.
 */

/** The log is compacted into a new snapshot after this many entries. */
export const ENTRIES_BEFORE_SNAPSHOT = 2 * VIEWS_MAX;
const LOG = { segmentBytes: 256 * 1024 };
/**
 * FORMAT-3: the first release deletes a newest `.wal` file whose header it does not know, and ignores markers. A later layout
 * must therefore first append a snapshot of its own version to this log, and keep its own files under other names.
 */
const FORMAT: Format = { name: "the signing record", version: 1 };
const IDENTITY_BYTES_MAX = 128;
const DISABLED: readonly Disabled[] = ["exported", "foreign-signature"];
const ENTRIES = ["snapshot", "message"] as const;

export interface ProtectionRecord {
  /** Read-only. Use the functions below to change it. */
  readonly state: Protection;
  /** Adds a message to the state immediately. It is durable when the promise resolves. */
  add(message: Evidence.Message): Promise<void>;
  /** Resolves when all earlier additions are durable. */
  sync(): Promise<void>;
  /** Makes any other change to the state. It is durable when the promise resolves. */
  change(edit: (state: Protection) => void): Promise<void>;
  close(): Promise<void>;
}

function snapshot(state: Protection, identity: string): Uint8Array {
  const writer = new Writer();
  writer.oneOf(ENTRIES, "snapshot").u8(FORMAT.version);
  writer.fixed(hashBytes(state.genesis), 32).fixed(state.publicKey, PUBLIC_KEY_BYTES);
  writer.bytes(Buffer.from(identity, "ascii"));
  writer.u64(state.floor.epoch).u64(state.floor.view).u64(state.votedEpoch);
  writer.u64(state.epochFloor).u64(state.forgottenEpoch);
  writer.bool(state.awaitsPeers).optional(state.disabled, (out, disabled) => out.oneOf(DISABLED, disabled));
  writer.optional(state.resumed, Resume.write);
  writer.list([...state.views.values()], (out, votes) => out.list(votes, Vote.write));
  return writer.finish();
}

function readSnapshot(reader: Reader, directory: string): { state: Protection; identity: string } {
  const version = reader.u8();
  checkFormat(FORMAT, directory, version);
  if (version !== FORMAT.version) reader.refuse(`record format ${String(version)} is unknown`);
  const state = fresh(hashFromBytes(reader.fixed(32)), reader.fixed(PUBLIC_KEY_BYTES));
  const identity = Buffer.from(reader.bytes(IDENTITY_BYTES_MAX)).toString("ascii");
  const floor = { epoch: Epoch(reader.u64()), view: View(reader.u64()) };
  const votedEpoch = Epoch(reader.u64());
  const epochFloor = Epoch(reader.u64());
  const forgottenEpoch = Epoch(reader.u64());
  const awaitsPeers = reader.bool();
  const disabled = reader.optional((inner) => inner.oneOf(DISABLED));
  const resumed = reader.optional(Resume.read);
  for (const votes of reader.list(VIEWS_MAX, (item) => item.list(3, Vote.read))) {
    for (const vote of votes) note(state, vote);
  }
  Object.assign(state, { floor, votedEpoch, epochFloor, forgottenEpoch, awaitsPeers, disabled, resumed });
  return { state, identity };
}

function entry(message: Evidence.Message): Uint8Array {
  const writer = new Writer().oneOf(ENTRIES, "message");
  Evidence.writeMessage(writer, message);
  return writer.finish();
}

function apply(known: Loaded | undefined, bytes: Uint8Array, directory: string): Loaded | undefined {
  const reader = new Reader(bytes);
  let loaded: Loaded;
  if (reader.oneOf(ENTRIES) === "snapshot") {
    loaded = { ...readSnapshot(reader, directory), entries: 0 };
  } else {
    // The first snapshot already covers any messages that precede it.
    if (known === undefined) return undefined;
    note(known.state, Evidence.readMessage(reader));
    loaded = { ...known, entries: known.entries + 1 };
  }
  reader.end();
  return loaded;
}

interface Loaded {
  readonly state: Protection;
  readonly identity: string;
  readonly entries: number;
}

/** Replays the log. Undefined if it is empty. */
async function load(log: WriteAheadLog, directory: string): Promise<Loaded | undefined> {
  let loaded: Loaded | undefined;
  for await (const { index, data } of log.replay()) {
    try {
      loaded = apply(loaded, data, directory);
    } catch (error) {
      // A record that counts as corrupt may be replaced.
      if (error instanceof UnknownFormatError) throw error;
      const reason = messageOf(error);
      throw new ProtectionRecordError("corrupt", directory, `entry ${String(index)}: ${reason}`);
    }
  }
  if (loaded === undefined && log.nextIndex > 0) {
    throw new ProtectionRecordError("corrupt", directory, "the log contains no snapshot");
  }
  return loaded;
}

/** The key and the chain that a record belongs to. */
export interface ProtectedKey {
  readonly genesis: Hash;
  /** 96 bytes. */
  readonly publicKey: Uint8Array;
}

function assertBelongsTo(state: Protection, expected: ProtectedKey, directory: string): void {
  if (!equalBytes(state.publicKey, expected.publicKey)) {
    const detail = `it belongs to key ${toHex(state.publicKey.subarray(0, 16))}…, not ${toHex(expected.publicKey.subarray(0, 16))}…`;
    throw new ProtectionRecordError("other-key", directory, detail);
  }
  if (state.genesis !== expected.genesis) {
    throw new ProtectionRecordError(
      "other-genesis",
      directory,
      `it belongs to genesis ${state.genesis}, not ${expected.genesis}`,
    );
  }
}

function start(log: RecordLog, loaded: Loaded): ProtectionRecord {
  let { entries } = loaded;
  const { state, identity } = loaded;
  async function compact(): Promise<void> {
    entries = 0;
    const index = log.append(snapshot(state, identity));
    await log.sync();
    await log.truncateBelow(index);
  }
  return {
    state,
    add: async (message) => {
      // If the log refuses the entry, the state must not claim that it is recorded.
      log.append(entry(message));
      note(state, message);
      entries++;
      if (entries >= ENTRIES_BEFORE_SNAPSHOT) await compact();
      else await log.sync();
    },
    sync: () => log.sync(),
    change: async (edit) => {
      edit(state);
      await compact();
    },
    close: () => log.close(),
  };
}

/** Creates the record for a new or imported key. Never call this for a key in use, which could then double-sign. */
export async function createProtectionRecord(
  fileSystem: FileSystem,
  directory: string,
  state: Protection,
): Promise<void> {
  await createRecordFiles(fileSystem, directory, LOG, (identity) => snapshot(state, identity));
}

/** Opens the record of a key. Throws `ProtectionRecordError` and `UnknownFormatError`. */
export async function openProtectionRecord(
  fileSystem: FileSystem,
  directory: string,
  expected: ProtectedKey,
): Promise<ProtectionRecord> {
  const { log, loaded } = await openRecordFiles(fileSystem, directory, LOG, async (opened) => {
    const found = await load(opened, directory);
    if (found !== undefined) assertBelongsTo(found.state, expected, directory);
    return found;
  });
  return start(log, loaded);
}
