import { bytesToNumberBE, numberToBytesBE } from "@noble/curves/utils.js";
import { z } from "zod";

import { equalBytes } from "../../base/codec/hex.ts";
import { BlsSecretKeyError, compressedKey, GROUP_ORDER, SECRET_KEY_BYTES, type Bls } from "../../base/crypto/bls.ts";
import { ED25519_SEED_BYTES } from "../../base/crypto/ed25519.ts";
import { ed25519KeyOfFast } from "../../base/crypto/ed25519Fast.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import {
  encryptKey,
  KeystoreError,
  readKeyText,
  unlockKey,
  writeKeyFile,
  type KeyDerivation,
  type UnlockedKey,
} from "../../base/program/keystore.ts";
import type { Password } from "../../base/program/password.ts";
import type { Random } from "../../base/runtime/random.ts";
import { FileSystemError, type FileSystem } from "../../base/storage/fileSystem.ts";
import { hasRecordFiles } from "../../base/storage/recordFiles.ts";
import { createProtectionRecord } from "./protectionRecord.ts";
import { fresh } from "./slashingProtection.ts";

/**
 * A key directory stores the transport key in `transport.json`, each voting key in `voting-N.json`, and that key's
 * signing record in `voting-N-record`. The key with the highest N is the newest. During a transport key rotation, the
 * next key is in `transport-next.json`.
 */
export const TRANSPORT_KEY_NAME = "transport.json";
export const NEXT_TRANSPORT_KEY_NAME = "transport-next.json";
const VOTING_KEY_NAME = /^voting-([1-9][0-9]{0,5})\.json$/;
/** The maximum number of voting keys in a directory. At most two are in use; the rest are retired. */
export const VOTING_KEYS_MAX = 8;

const DAMAGED_KEY_REMEDY = "Restore this file from a backup, but not its signing record, or replace the key";
const statedKey = z.object({ pubkey: z.string() });

/** A secret key is made from this many random bytes modulo r, so that its bias is below 2^-128. */
const WIDE_BYTES = 48;

export interface VotingKey {
  /** The N in the names of its files. */
  readonly number: number;
  /** 32 bytes. */
  readonly secretKey: Uint8Array;
  /** 96 bytes. */
  readonly publicKey: Uint8Array;
  readonly recordDirectory: string;
}

export interface TransportKey {
  /** 32 bytes. */
  readonly seed: Uint8Array;
  /** 32 bytes, ed25519. */
  readonly publicKey: Uint8Array;
}

/** The newest keys of a directory, which a registration uses. */
export interface ValidatorKeys {
  readonly voting: VotingKey;
  readonly transport: TransportKey;
}

export interface CreateKeysOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly password: string;
  readonly genesis: Hash;
  readonly bls: Pick<Bls, "publicKey">;
  readonly random: Random;
  readonly derivation?: KeyDerivation;
}

export interface AddKeyOptions extends Omit<CreateKeysOptions, "password"> {
  readonly password: Password;
}

/** Creates the first keys of a validator. The directory must be empty or missing. */
export async function createValidatorKeys(options: CreateKeysOptions): Promise<ValidatorKeys> {
  const { fileSystem, directory } = options;
  await fileSystem.makeDirectory(directory);
  const [present] = await fileSystem.list(directory);
  if (present !== undefined) throw new KeystoreError("exists", `${directory}/${present}`, "a key is never overwritten");
  const [voting, transport] = await Promise.all([
    createVotingKey(options, 1),
    createTransportKey(options, TRANSPORT_KEY_NAME),
  ]);
  return { voting, transport };
}

/** Adds the next voting key. A running node loads it, and votes with it as soon as it is in a committee. */
export async function addVotingKey(options: AddKeyOptions): Promise<VotingKey> {
  const { fileSystem, directory } = options;
  const numbers = await votingKeyNumbers(fileSystem, directory);
  const newest = numbers.at(-1);
  if (newest === undefined) throw new KeystoreError("missing", directory, "there is no voting key to replace");
  if (numbers.length >= VOTING_KEYS_MAX) {
    const detail = `there are ${String(numbers.length)} voting keys: delete those that are no longer in any committee`;
    throw new KeystoreError("exists", directory, detail);
  }
  return createVotingKey(await withPasswordOf(votingKeyFile(directory, newest), options), newest + 1);
}

/** Adds the next transport key. A running node switches to it once it appears on L1. */
export async function addTransportKey(options: AddKeyOptions): Promise<TransportKey> {
  const current = `${options.directory}/${TRANSPORT_KEY_NAME}`;
  return createTransportKey(await withPasswordOf(current, options), NEXT_TRANSPORT_KEY_NAME);
}

/**
 * All keys of a directory get the same reading of the password. Whatever opened the directory then also opens the new
 * key, even a node that still runs the first release.
 */
async function withPasswordOf(path: string, options: AddKeyOptions): Promise<CreateKeysOptions> {
  return { ...options, password: (await readOwnKey(path, options.password)).password };
}

/** Creates the record before the key. A crash in between leaves an orphaned record, whose number is then skipped. */
async function createVotingKey(options: CreateKeysOptions, first: number): Promise<VotingKey> {
  const { fileSystem, directory, random, bls, genesis } = options;
  const scalar = (bytesToNumberBE(random.bytes(WIDE_BYTES)) % (GROUP_ORDER - 1n)) + 1n;
  const secretKey = numberToBytesBE(scalar, SECRET_KEY_BYTES);
  const publicKey = bls.publicKey(secretKey);
  const text = await encryptKey(secretKey, {
    ...encryption(options),
    description: "Crema BLS12-381 voting key",
    publicKey: compressedKey(publicKey),
  });
  let number = first;
  while (await hasRecordFiles(fileSystem, recordDirectoryOf(directory, number))) number += 1;
  const recordDirectory = recordDirectoryOf(directory, number);
  await createProtectionRecord(fileSystem, recordDirectory, fresh(genesis, publicKey));
  await fileSystem.syncDirectory(directory);
  await writeKeyFile(fileSystem, votingKeyFile(directory, number), text);
  return { number, secretKey, publicKey, recordDirectory };
}

async function createTransportKey(options: CreateKeysOptions, name: string): Promise<TransportKey> {
  const seed = options.random.bytes(ED25519_SEED_BYTES);
  const publicKey = ed25519KeyOfFast(seed);
  const text = await encryptKey(seed, {
    ...encryption(options),
    description: "Crema ed25519 transport key",
    publicKey,
  });
  await writeKeyFile(options.fileSystem, `${options.directory}/${name}`, text);
  return { seed, publicKey };
}

function encryption({ password, random, derivation = "scrypt" }: CreateKeysOptions) {
  return { password, random, derivation };
}

export function votingKeyFile(directory: string, number: number): string {
  return `${directory}/voting-${String(number)}.json`;
}

export function recordDirectoryOf(directory: string, number: number): string {
  return `${directory}/voting-${String(number)}-record`;
}

/** The numbers of the voting keys in a directory, ascending. Throws `KeystoreError`. */
export async function votingKeyNumbers(fileSystem: FileSystem, directory: string): Promise<number[]> {
  const names = await filesOf(fileSystem, directory);
  const numbers = names.flatMap((name) => VOTING_KEY_NAME.exec(name)?.[1] ?? []).map(Number);
  if (numbers.length > VOTING_KEYS_MAX) {
    const detail = `${String(numbers.length)} voting keys exceed ${String(VOTING_KEYS_MAX)}: delete old ones`;
    throw new KeystoreError("unsupported", directory, detail);
  }
  return numbers.sort((a, b) => a - b);
}

async function filesOf(fileSystem: FileSystem, directory: string): Promise<readonly string[]> {
  try {
    return await fileSystem.list(directory);
  } catch (error) {
    if (!(error instanceof FileSystemError) || error.fault !== "missing") throw error;
    throw new KeystoreError("missing", directory, "no such directory");
  }
}

/** Reads one voting key. Throws `KeystoreError`. */
export async function readVotingKey(
  directory: string,
  number: number,
  password: Password,
  bls: Pick<Bls, "publicKey">,
): Promise<VotingKey> {
  const path = votingKeyFile(directory, number);
  const { secret: secretKey, stated } = await readOwnKey(path, password);
  let publicKey: Uint8Array;
  try {
    publicKey = bls.publicKey(secretKey);
  } catch (error) {
    if (!(error instanceof BlsSecretKeyError)) throw error;
    throw new KeystoreError("malformed", path, `${error.message}. ${DAMAGED_KEY_REMEDY}`);
  }
  requireStatedKey(path, stated, compressedKey(publicKey));
  return { number, secretKey, publicKey, recordDirectory: recordDirectoryOf(directory, number) };
}

/** Returns the secret in a key file, and the public key that the file states. */
async function readOwnKey(path: string, password: Password): Promise<UnlockedKey & { readonly stated: Uint8Array }> {
  try {
    const text = await readKeyText(path);
    const unlocked = await unlockKey(text, password, path);
    return { ...unlocked, stated: Buffer.from(statedKey.parse(JSON.parse(text)).pubkey, "hex") };
  } catch (error) {
    if (error instanceof KeystoreError && error.fault === "malformed") error.message += `. ${DAMAGED_KEY_REMEDY}`;
    throw error;
  }
}

/**
 * The checksum of EIP-2335 does not cover the IV, so a damaged file can decrypt to another key. Other tools may state no
 * public key, or one in another format.
 */
function requireStatedKey(path: string, stated: Uint8Array, derived: Uint8Array): void {
  if (stated.length !== derived.length || equalBytes(stated, derived)) return;
  throw new KeystoreError("malformed", path, `the secret does not match the public key. ${DAMAGED_KEY_REMEDY}`);
}

/** Reads the transport key, or the next one. Throws `KeystoreError`. */
export async function readTransportKey(
  directory: string,
  password: Password,
  name = TRANSPORT_KEY_NAME,
): Promise<TransportKey> {
  const path = `${directory}/${name}`;
  const { secret: seed, stated } = await readOwnKey(path, password);
  const publicKey = ed25519KeyOfFast(seed);
  requireStatedKey(path, stated, publicKey);
  return { seed, publicKey };
}

/** The next transport key. Undefined if there is none. Throws `KeystoreError`. */
export async function readNextTransportKey(directory: string, password: Password): Promise<TransportKey | undefined> {
  try {
    return await readTransportKey(directory, password, NEXT_TRANSPORT_KEY_NAME);
  } catch (error) {
    if (error instanceof KeystoreError && error.fault === "missing") return undefined;
    throw error;
  }
}

/** Replaces the transport key with the next one. */
export async function replaceTransportKey(fileSystem: FileSystem, directory: string): Promise<void> {
  await fileSystem.rename(`${directory}/${NEXT_TRANSPORT_KEY_NAME}`, `${directory}/${TRANSPORT_KEY_NAME}`);
  await fileSystem.syncDirectory(directory);
}

/** Reads the newest keys of a directory. Throws `KeystoreError`. */
export async function openValidatorKeys(
  fileSystem: FileSystem,
  directory: string,
  password: Password,
  bls: Pick<Bls, "publicKey">,
): Promise<ValidatorKeys> {
  const newest = (await votingKeyNumbers(fileSystem, directory)).at(-1);
  if (newest === undefined) throw new KeystoreError("missing", directory, "the directory contains no voting key");
  const [voting, present, next] = await Promise.all([
    readVotingKey(directory, newest, password, bls),
    readTransportKey(directory, password),
    readNextTransportKey(directory, password),
  ]);
  return { voting, transport: next ?? present };
}
