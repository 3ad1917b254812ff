import { secretText, tryDecoding } from "./secretFile.ts";

/**
 * Programs disagree about which bytes of a file are the password, and the first release of Crema took a byte order mark
 * for part of it. So a key is opened by trying the few readings that the program which encrypted it could have used.
 */

/** Each reading that is tried costs a key derivation. A wrong ASCII password in a clean file costs three. */
export const READINGS_MAX = 16;

const BOM = "\uFEFF";

export interface PasswordFile {
  /** The first line that is not blank, with its spaces. New keys are encrypted with it. */
  readonly text: string;
  readonly bytes: Buffer;
}

/** A string is taken exactly as it is. */
export type Password = string | PasswordFile;

export function parsePassword(bytes: Buffer): PasswordFile {
  const lines = secretText(bytes).split(/\r?\n/);
  return { text: lines.find((line) => line.trim() !== "") ?? lines.find((line) => line !== "") ?? "", bytes };
}

/** Describes what might surprise someone who chooses this password, and later types it again. */
export function doubtsAbout({ text, bytes }: PasswordFile): string[] {
  const lines = secretText(bytes).split("\n");
  return [
    ...(text === text.trim() ? [] : ["the password begins or ends with a space, which is part of it"]),
    ...(lines.filter((line) => line.trim() !== "").length > 1 ? ["only the first line is the password"] : []),
    ...(tryDecoding(bytes) === undefined ? ["it is neither UTF-8 nor UTF-16, so keep the file itself"] : []),
  ];
}

/** How the first release read a password: as UTF-8, whatever the encoding, and up to the first LF. */
export function releasedReading(bytes: Buffer): string {
  return firstLine(bytes.toString("utf8"));
}

/** The passwords that a validator's key may have been encrypted with, the likeliest first. */
export function validatorReadings(password: Password): Buffer[] {
  if (typeof password === "string") return [eip2335Bytes(password)];
  const { text, bytes } = password;
  const typed = [text, text.trimEnd(), text.trim()];
  // The key may have been made from a file in another encoding, which is gone.
  const misread = typed.flatMap(encodings).map(releasedReading);
  return distinct([text, releasedReading(bytes), ...typed, ...asLatin1(bytes), ...misread].map(eip2335Bytes));
}

/** EIP-2335 normalizes passwords to NFKD, and removes control characters. */
export function eip2335Bytes(password: string): Buffer {
  return utf8(password.normalize("NFKD").replaceAll(/\p{Cc}/gu, ""));
}

/** The passwords that an account's keystore may have been encrypted with, the likeliest first. */
export function accountReadings(password: Password): Buffer[] {
  if (typeof password === "string") return distinct(rawAndNormalized(password));
  const { text, bytes } = password;
  const whole = secretText(bytes);
  const undecoded = bytes.toString("utf8");
  // The first release of `crema` took the first line, and its relayer trimmed the whole file.
  const released = [releasedReading(bytes), undecoded.trim()];
  const likely = [text, ...released, text.trimEnd(), text.trim(), whole.trimEnd(), BOM + text, ...asLatin1(bytes)];
  return distinct([
    ...likely.flatMap(rawAndNormalized),
    ...[text.normalize("NFC"), text.normalize("NFD")].map(utf8),
    // geth does not decode the line, and a script may have passed the whole file to ethers.
    Buffer.from(firstLine(bytes.toString("latin1")), "latin1"),
    ...rawAndNormalized(undecoded),
  ]);
}

/** cast and geth take the bytes as they are, and ethers normalizes to NFKC. */
function rawAndNormalized(text: string): Buffer[] {
  return [utf8(text), utf8(text.normalize("NFKC"))];
}

/** The other ways in which editors and shells save a text. */
function encodings(text: string): Buffer[] {
  const wide = [BOM + text, text].map((each) => Buffer.from(each, "utf16le"));
  const latin1 = Buffer.from(text, "latin1");
  return [
    utf8(BOM + text),
    ...wide.flatMap((each) => [each, Buffer.from(each).swap16()]),
    ...(latin1.toString("latin1") === text ? [latin1] : []),
  ];
}

function asLatin1(bytes: Buffer): string[] {
  return tryDecoding(bytes) === undefined ? [firstLine(bytes.toString("latin1"))] : [];
}

function firstLine(text: string): string {
  return text.split(/\r?\n/, 1).join("");
}

function utf8(text: string): Buffer {
  return Buffer.from(text, "utf8");
}

function distinct(readings: readonly Buffer[]): Buffer[] {
  return readings.filter((each, at) => readings.findIndex((other) => other.equals(each)) === at).slice(0, READINGS_MAX);
}
