/** Bytes are not text in an encoding that we read. The message continues a sentence that starts with the file's name. */
export class TextEncodingError extends Error {
  override readonly name = "TextEncodingError";
}

type Encoding = "utf-8" | "utf-16le" | "utf-16be";

const ADVICE = "save it as UTF-8";

/**
 * Decodes a text file as editors and shells save it: UTF-8, or UTF-16 in either byte order, with or without a byte
 * order mark. Every line of the result ends in LF. Throws `TextEncodingError`, which never quotes the text.
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  const text = tidyText(decode(bytes, encoding));
  const zero = text.indexOf("\0");
  if (zero === -1) return text;
  const line = String(lineAt(text, zero));
  throw new TextEncodingError(`has a zero byte in line ${line}, so it is not text or it mixes encodings; ${ADVICE}`);
}

/** Removes byte order marks from the start, and turns CRLF and a lone CR into LF. */
export function tidyText(text: string): string {
  return text.replace(/^\uFEFF+/, "").replaceAll(/\r\n?/g, "\n");
}

/** The number of the line, from 1, that contains the character at `offset`. */
export function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}

function encodingOf(bytes: Uint8Array): Encoding {
  const startsWith = (...mark: number[]): boolean => mark.every((byte, index) => bytes[index] === byte);
  if (startsWith(0xff, 0xfe, 0, 0) || startsWith(0, 0, 0xfe, 0xff)) throw new TextEncodingError(`is UTF-32; ${ADVICE}`);
  if (startsWith(0xff, 0xfe)) return "utf-16le";
  if (startsWith(0xfe, 0xff)) return "utf-16be";
  if (startsWith(0xef, 0xbb, 0xbf)) return "utf-8";
  // UTF-8 text has no zero bytes. In UTF-16, every ASCII character has one, and always on the same side.
  if (!bytes.includes(0)) return "utf-8";
  const zerosAt = (side: number): number => bytes.filter((byte, index) => byte === 0 && index % 2 === side).length;
  const [even, odd] = [zerosAt(0), zerosAt(1)];
  const hasFewZeros = Math.max(even, odd) * 4 < bytes.length && !hasWideLineEnd(bytes);
  // PowerShell's `>>` appends UTF-16 to a file that starts as ASCII.
  const startsAsAscii = bytes.subarray(0, 8).every((byte) => byte >= 0x0a && byte < 0x80);
  if (even === odd || hasFewZeros || startsAsAscii) return "utf-8";
  return odd > even ? "utf-16le" : "utf-16be";
}

/** Recognizes UTF-16 that is mostly not ASCII: each of its line feeds has a zero byte beside it. */
function hasWideLineEnd(bytes: Uint8Array): boolean {
  const end = bytes.indexOf(0x0a);
  return end !== -1 && (bytes[end - 1] === 0 || bytes[end + 1] === 0);
}

function decode(bytes: Uint8Array, encoding: Encoding): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const lossy = tidyText(new TextDecoder(encoding).decode(bytes));
    const line = String(lineAt(lossy, lossy.indexOf("\uFFFD")));
    const cause = encoding === "utf-8" ? "is neither UTF-8 nor UTF-16" : "starts as UTF-16, but is damaged";
    throw new TextEncodingError(`${cause}: line ${line} has an invalid byte; ${ADVICE}`);
  }
}
