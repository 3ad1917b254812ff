import { createCipheriv, createDecipheriv, createHash, pbkdf2, scrypt, timingSafeEqual } from "node:crypto";
import { basename, dirname } from "node:path";
import { promisify } from "node:util";

import { z } from "zod";

import { hexPattern } from "../codec/schemas.ts";
import { warnOfInput } from "../config/warnings.ts";
import { SetupError } from "../runtime/exitCode.ts";
import type { Random } from "../runtime/random.ts";
import type { FileSystem } from "../storage/fileSystem.ts";
import { checkFormat } from "../storage/format.ts";
import {
  doubtsAbout,
  eip2335Bytes,
  parsePassword,
  releasedReading,
  validatorReadings,
  type Password,
  type PasswordFile,
} from "./password.ts";
import { readSecretBytes, SecretFileError, secretText } from "./secretFile.ts";

/** Secret keys in files that are encrypted with a password, as in EIP-2335 version 4. */

export type KeyDerivation = "scrypt" | "pbkdf2";

const SECRET_BYTES = 32;
const DERIVED_BYTES = 32;
const CIPHER_KEY_BYTES = 16;
const SALT_BYTES = 32;
const IV_BYTES = 16;
/** The parameters of EIP-2335's own examples. */
const SCRYPT = { n: 262_144, r: 8, p: 1 };
/** This protects only a random password, such as those of a development network. */
const PBKDF2 = { c: 1_024 };
/** Key files that would take more memory or time than this to decrypt are rejected. */
const SCRYPT_MEMORY_BYTES_MAX = 512 * 1024 * 1024;
export const SCRYPT_PARALLEL_MAX = 16;
export const PBKDF2_ROUNDS_MAX = 10_000_000;
export const KEYSTORE_BYTES_MAX = 16 * 1024;
/** Room for a password of 1,024 bytes in any encoding. */
export const PASSWORD_BYTES_MAX = 4 * 1024;

/** `permissions` means that other users can read the file, and `unsupported` that it needs too much memory or time. */
export type KeystoreFault =
  "missing" | "exists" | "permissions" | "unreadable" | "malformed" | "unsupported" | "password";

type FileKind = "key file" | "password file";

export class KeystoreError extends SetupError {
  override readonly name = "KeystoreError";
  readonly fault: KeystoreFault;
  readonly path: string;

  constructor(fault: KeystoreFault, path: string, detail: string, kind: FileKind = "key file") {
    super(`${kind} ${path}: ${fault}: ${detail}`);
    this.fault = fault;
    this.path = path;
  }
}

const hex = z
  .string()
  // EIP-2335 writes bytes without the 0x.
  .refine((text) => hexPattern().test(`0x${text}`), "expected hexadecimal bytes")
  .transform((text) => Buffer.from(text, "hex"));
const positive = z.int().positive();

const schema = z.object({
  version: z.literal(4),
  uuid: z.string(),
  description: z.string().optional(),
  path: z.string(),
  pubkey: z.string(),
  crypto: z.object({
    kdf: z.discriminatedUnion("function", [
      z.object({
        function: z.literal("scrypt"),
        params: z.object({ dklen: z.literal(DERIVED_BYTES), n: positive, r: positive, p: positive, salt: hex }),
        message: z.literal(""),
      }),
      z.object({
        function: z.literal("pbkdf2"),
        params: z.object({ dklen: z.literal(DERIVED_BYTES), c: positive, prf: z.literal("hmac-sha256"), salt: hex }),
        message: z.literal(""),
      }),
    ]),
    checksum: z.object({ function: z.literal("sha256"), params: z.object({}), message: hex }),
    cipher: z.object({ function: z.literal("aes-128-ctr"), params: z.object({ iv: hex }), message: hex }),
  }),
});

type Keystore = z.infer<typeof schema>;
type Kdf = Keystore["crypto"]["kdf"];

const scryptAsync = promisify<Buffer, Buffer, number, object, Buffer>(scrypt);
const pbkdf2Async = promisify(pbkdf2);

function assertAffordable(kdf: Kdf, path: string): void {
  if (kdf.function === "pbkdf2") {
    if (kdf.params.c <= PBKDF2_ROUNDS_MAX) return;
    throw new KeystoreError("unsupported", path, `${String(kdf.params.c)} rounds exceed ${String(PBKDF2_ROUNDS_MAX)}`);
  }
  const { n, r, p } = kdf.params;
  if (128 * n * r <= SCRYPT_MEMORY_BYTES_MAX && p <= SCRYPT_PARALLEL_MAX && (n & (n - 1)) === 0 && n > 1) return;
  throw new KeystoreError("unsupported", path, `scrypt n ${String(n)}, r ${String(r)}, p ${String(p)}`);
}

async function derive(kdf: Kdf, bytes: Buffer): Promise<Buffer> {
  if (kdf.function === "pbkdf2") {
    return pbkdf2Async(bytes, kdf.params.salt, kdf.params.c, DERIVED_BYTES, "sha256");
  }
  const { n, r, p, salt } = kdf.params;
  return scryptAsync(bytes, salt, DERIVED_BYTES, { N: n, r, p, maxmem: 2 * SCRYPT_MEMORY_BYTES_MAX });
}

function checksum(derived: Buffer, cipherText: Uint8Array): Buffer {
  return createHash("sha256").update(derived.subarray(CIPHER_KEY_BYTES)).update(cipherText).digest();
}

function uuid(bytes: Uint8Array): string {
  const raw = Buffer.from(bytes);
  raw.writeUInt8((raw.readUInt8(6) & 0x0f) | 0x40, 6);
  raw.writeUInt8((raw.readUInt8(8) & 0x3f) | 0x80, 8);
  const text = raw.toString("hex");
  return [text.slice(0, 8), text.slice(8, 12), text.slice(12, 16), text.slice(16, 20), text.slice(20)].join("-");
}

export interface EncryptOptions {
  readonly password: string;
  readonly description: string;
  /** Stored in the file unencrypted. */
  readonly publicKey: Uint8Array;
  readonly random: Random;
  /** PBKDF2 is written with few rounds, and is only for development. */
  readonly derivation?: KeyDerivation;
}

/** Encrypts a secret of 32 bytes. Returns the JSON text of the file. */
export async function encryptKey(secret: Uint8Array, options: EncryptOptions): Promise<string> {
  const { random } = options;
  const salt = Buffer.from(random.bytes(SALT_BYTES));
  const iv = Buffer.from(random.bytes(IV_BYTES));
  const kdf: Kdf =
    (options.derivation ?? "scrypt") === "scrypt"
      ? { function: "scrypt", params: { dklen: DERIVED_BYTES, ...SCRYPT, salt }, message: "" }
      : { function: "pbkdf2", params: { dklen: DERIVED_BYTES, ...PBKDF2, prf: "hmac-sha256", salt }, message: "" };
  const derived = await derive(kdf, eip2335Bytes(options.password));
  const cipher = createCipheriv("aes-128-ctr", derived.subarray(0, CIPHER_KEY_BYTES), iv);
  const cipherText = Buffer.concat([cipher.update(secret), cipher.final()]);
  const document = {
    crypto: {
      kdf: { ...kdf, params: { ...kdf.params, salt: salt.toString("hex") } },
      checksum: { function: "sha256", params: {}, message: checksum(derived, cipherText).toString("hex") },
      cipher: { function: "aes-128-ctr", params: { iv: iv.toString("hex") }, message: cipherText.toString("hex") },
    },
    description: options.description,
    pubkey: Buffer.from(options.publicKey).toString("hex"),
    path: "",
    uuid: uuid(random.bytes(16)),
    version: 4,
  };
  return `${JSON.stringify(document, undefined, 2)}\n`;
}

/** Decrypts a secret. `path` is only for errors. Throws `KeystoreError`. */
export async function decryptKey(text: string, password: Password, path: string): Promise<Uint8Array> {
  return (await unlockKey(text, password, path)).secret;
}

export interface UnlockedKey {
  readonly secret: Uint8Array;
  /** The reading of the password that the key was encrypted with. */
  readonly password: string;
}

/** Like `decryptKey`, but also tells which reading of the password was right. */
export async function unlockKey(text: string, password: Password, path: string): Promise<UnlockedKey> {
  const { crypto } = parse(text, path);
  assertAffordable(crypto.kdf, path);
  const cipherText = crypto.cipher.message;
  if (cipherText.length !== SECRET_BYTES || crypto.cipher.params.iv.length !== IV_BYTES) {
    throw new KeystoreError("malformed", path, `a key of ${String(cipherText.length)} bytes`);
  }
  for (const reading of validatorReadings(password)) {
    const derived = await derive(crypto.kdf, reading);
    const expected = checksum(derived, cipherText);
    const stated = crypto.checksum.message;
    if (stated.length !== expected.length || !timingSafeEqual(stated, expected)) continue;
    const decipher = createDecipheriv("aes-128-ctr", derived.subarray(0, CIPHER_KEY_BYTES), crypto.cipher.params.iv);
    const secret = Uint8Array.from(Buffer.concat([decipher.update(cipherText), decipher.final()]));
    return { secret, password: reading.toString("utf8") };
  }
  throw new KeystoreError("password", path, "the password is wrong, or the file is damaged");
}

function parse(text: string, path: string): Keystore {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new KeystoreError("malformed", path, "not JSON");
  }
  checkFormat(
    { name: "the key file", version: 4 },
    path,
    z.object({ version: z.int() }).safeParse(value).data?.version ?? 0,
  );
  const parsed = schema.safeParse(value);
  if (!parsed.success) throw new KeystoreError("malformed", path, z.prettifyError(parsed.error));
  return parsed.data;
}

/**
 * Durably writes a new file that only its owner can read. The file is renamed into place once complete, because a
 * partial key file would prevent the node from starting. Throws `KeystoreError` if the file exists.
 */
export async function writeKeyFile(fileSystem: FileSystem, path: string, text: string): Promise<void> {
  const names = await fileSystem.list(dirname(path));
  if (names.includes(basename(path))) throw new KeystoreError("exists", path, "a key is never overwritten");
  const incomplete = `${path}.incomplete`;
  if (names.includes(basename(incomplete))) await fileSystem.remove(incomplete);
  const file = await fileSystem.open(incomplete, "create");
  try {
    await file.write(Buffer.from(text, "utf8"), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await fileSystem.rename(incomplete, path);
  await fileSystem.syncDirectory(dirname(path));
}

/** Reads and decrypts a key file. Throws `KeystoreError`. */
export async function readKeyFile(path: string, password: Password): Promise<Uint8Array> {
  return decryptKey(await readKeyText(path), password, path);
}

/** Reads a key file without decrypting it. Throws `KeystoreError`. */
export function readKeyText(path: string): Promise<string> {
  return Promise.resolve().then(() => secretText(readBytes(path, KEYSTORE_BYTES_MAX, "key file")));
}

/** Reads the password of a validator's keys. Throws `KeystoreError`. */
export function readPasswordFile(path: string): Promise<PasswordFile> {
  return Promise.resolve().then(() => {
    const password = parsePassword(readBytes(path, PASSWORD_BYTES_MAX, "password file"));
    // The first release accepted a file with nothing but a byte order mark, and its keys must still open.
    if (password.text === "" && releasedReading(password.bytes) === "") throw emptyPassword(path);
    return password;
  });
}

/** Reads the password for a new key directory, and warns if it may be hard to type again. Throws `KeystoreError`. */
export async function readNewPassword(path: string): Promise<string> {
  const password = await readPasswordFile(path);
  if (password.text === "") throw emptyPassword(path);
  for (const doubt of doubtsAbout(password)) warnOfInput(`password file ${path}: ${doubt}`);
  return password.text;
}

function emptyPassword(path: string): KeystoreError {
  return new KeystoreError("malformed", path, "it is empty; expected a password", "password file");
}

function readBytes(path: string, bytesMax: number, kind: FileKind): Buffer {
  try {
    return readSecretBytes(path, { bytesMax });
  } catch (error) {
    throw error instanceof SecretFileError ? toKeystoreError(error, kind) : error;
  }
}

export function toKeystoreError({ fault, path, detail }: SecretFileError, kind: FileKind): KeystoreError {
  if (fault === "missing") return new KeystoreError("missing", path, "no such file", kind);
  return new KeystoreError(fault === "too-long" ? "malformed" : fault, path, `it ${detail}`, kind);
}
