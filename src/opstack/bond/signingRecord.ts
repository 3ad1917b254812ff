import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { decodeAll } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes, ZERO_HASH, type Hash } from "../../base/crypto/hash.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { FileSystem } from "../../base/storage/fileSystem.ts";
import {
  createRecordFiles,
  isLost,
  openRecordFiles,
  ProtectionRecordError,
  type RecordLog,
} from "../../base/storage/recordFiles.ts";
import type { WriteAheadLog } from "../../base/storage/writeAheadLog.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import type { BlockId } from "../chain/entry.ts";

/**
 * Records what the bond's key has signed. The highest block number and its hash are enough, because lower blocks are never signed
 * again (BOND-2). Each entry of the log is a complete record, and the latest one wins.
 */

export interface Signatory {
  /** The key's address, in lower case. */
  readonly address: Hex;
  /** The chain's id. */
  readonly namespace: NamespaceId;
}

export interface Signed {
  /** Only this block and higher ones may be signed. Undefined if the key has signed nothing. */
  readonly number: bigint | undefined;
  /** Undefined if the number was marked as used without being signed. */
  readonly hash: Hash | undefined;
}

export interface SigningRecord {
  readonly signed: Signed;
  /** BOND-2: whether a block may be signed. */
  isOpen(block: BlockId): boolean;
  /**
   * Records a block before it is signed. The record is on disk when the promise resolves. False if the block must not be
   * signed.
   */
  claim(block: BlockId): Promise<boolean>;
  /** Makes sure that no block up to this number is ever signed. That is on disk when the promise resolves. */
  closeUpTo(number: bigint): Promise<void>;
  close(): Promise<void>;
}

const FORMAT_VERSION = 1;
const LOG = { segmentBytes: 256 * 1024 };
const IDENTITY_BYTES_MAX = 128;
const LOST_RECORD_REMEDY = "Never restore a record: make a new one in an empty directory with `crema op-signer record`";

interface Loaded extends Signatory {
  readonly signed: Signed;
  readonly identity: string;
}

function encode({ address, namespace, identity, signed }: Loaded): Uint8Array {
  return new Writer()
    .u8(FORMAT_VERSION)
    .fixed(fromHex(address), 20)
    .u64(namespace)
    .bytes(Buffer.from(identity, "ascii"))
    .bool(signed.number !== undefined)
    .u64(signed.number ?? 0n)
    .fixed(hashBytes(signed.hash ?? ZERO_HASH), 32)
    .finish();
}

function decode(bytes: Uint8Array): Loaded {
  return decodeAll(bytes, (reader) => {
    const version = reader.u8();
    if (version !== FORMAT_VERSION) reader.refuse(`record format ${String(version)} is unknown`);
    const [address, namespace] = [toHex(reader.fixed(20)), NamespaceId(reader.u64())];
    const identity = Buffer.from(reader.bytes(IDENTITY_BYTES_MAX)).toString("ascii");
    const [isUsed, number, hash] = [reader.bool(), reader.u64(), hashFromBytes(reader.fixed(32))];
    const signed = { number: isUsed ? number : undefined, hash: hash === ZERO_HASH ? undefined : hash };
    return { address, namespace, identity, signed };
  });
}

/**
 * Creates a record for a new key, or for a key whose record was lost. In the latter case, every number up to `above` is treated
 * as signed. Throws `ProtectionRecordError` if a record already exists.
 */
export async function createSigningRecord(
  fileSystem: FileSystem,
  directory: string,
  signatory: Signatory,
  above?: bigint,
): Promise<void> {
  const signed = { number: above, hash: undefined };
  await createRecordFiles(fileSystem, directory, LOG, (identity) => encode({ ...signatory, identity, signed }));
}

/** Opens the record of a key. Throws `ProtectionRecordError`, for example if another process has it open. */
export async function openSigningRecord(
  fileSystem: FileSystem,
  directory: string,
  signatory: Signatory,
): Promise<SigningRecord> {
  const { log, loaded } = await openRecordFiles(fileSystem, directory, LOG, async (opened) => {
    const found = await newest(opened, directory);
    if (found !== undefined) requireSame(found, signatory, directory);
    return found;
  }).catch((error: unknown) => {
    if (isLost(error)) error.message += `. ${LOST_RECORD_REMEDY}`;
    throw error;
  });
  return start(log, loaded);
}

async function newest(log: WriteAheadLog, directory: string): Promise<Loaded | undefined> {
  let last: Uint8Array | undefined;
  for await (const { data } of log.replay()) last = data;
  try {
    return last && decode(last);
  } catch (error) {
    throw new ProtectionRecordError("corrupt", directory, messageOf(error));
  }
}

function requireSame(found: Signatory, signatory: Signatory, directory: string): void {
  if (found.address !== signatory.address) {
    throw new ProtectionRecordError(
      "other-key",
      directory,
      `it belongs to account ${found.address}, not ${signatory.address}`,
    );
  }
  if (found.namespace !== signatory.namespace) {
    const detail = `it belongs to chain ${String(found.namespace)}, not ${String(signatory.namespace)}`;
    throw new ProtectionRecordError("other-genesis", directory, detail);
  }
}

function start(log: RecordLog, loaded: Loaded): SigningRecord {
  let { signed } = loaded;

  async function note(next: Signed): Promise<void> {
    // If the log refuses the entry, `signed` must not claim that it is recorded.
    const index = log.append(encode({ ...loaded, signed: next }));
    signed = next;
    await log.sync();
    await log.truncateBelow(index);
  }

  function isOpen({ number, hash }: BlockId): boolean {
    if (signed.number === undefined || number > signed.number) return true;
    return number === signed.number && hash === signed.hash;
  }

  return {
    get signed() {
      return signed;
    },
    isOpen,
    claim: async ({ number, hash }) => {
      if (!isOpen({ number, hash })) return false;
      // The block may have been recorded a moment ago, and not be on disk yet.
      if (number === signed.number) await log.sync();
      else await note({ number, hash });
      return true;
    },
    closeUpTo: async (number) => {
      if (signed.number === undefined || signed.number < number) await note({ number, hash: undefined });
      // An earlier call may still be writing, or may have failed to.
      else await log.sync();
    },
    close: () => log.close(),
  };
}
