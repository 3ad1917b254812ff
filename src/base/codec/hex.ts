import { bytesToHex } from "@noble/hashes/utils.js";

/** Lower-case hexadecimal with 0x. */
export type Hex = `0x${string}`;

const HEX = /^0x(?:[0-9a-fA-F]{2})*$/;
const NO_DIGIT = 16;
/** The value of each ASCII character as a digit. */
const DIGITS = Uint8Array.from({ length: 128 }, (_, code) => {
  const value = Number.parseInt(String.fromCharCode(code), 16);
  return Number.isNaN(value) ? NO_DIGIT : value;
});

/** Text that is not 0x followed by an even number of hexadecimal digits. */
export class HexError extends Error {
  override readonly name = "HexError";
}

export function toHex(bytes: Uint8Array): Hex {
  return `0x${bytesToHex(bytes)}`;
}

export function isHex(text: string): text is Hex {
  return HEX.test(text);
}

/** The bytes of a 0x string. Throws `HexError` on anything else. For a hash, this is faster than `Uint8Array.fromHex`. */
export function fromHex(text: string): Uint8Array {
  const out = new Uint8Array(Math.max(0, (text.length - 2) >> 1));
  let seen = text.startsWith("0x") && text.length % 2 === 0 ? 0 : NO_DIGIT;
  for (let i = 0; i < out.length; i++) {
    const high = DIGITS[text.charCodeAt(2 + 2 * i)] ?? NO_DIGIT;
    const low = DIGITS[text.charCodeAt(3 + 2 * i)] ?? NO_DIGIT;
    seen |= high | low;
    out[i] = (high << 4) | low;
  }
  if (seen >= NO_DIGIT) throw new HexError(`not hexadecimal bytes: ${text.slice(0, 80)}`);
  return out;
}

export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  const out = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    out.set(part, at);
    at += part.length;
  }
  return out;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
