import { assert } from "../runtime/assert.ts";
import type { Hex } from "./hex.ts";

/** Encodes values in Solidity's ABI, for programs that do not load ethers. */

/** An encoded value. */
export interface Value {
  /** Hexadecimal digits without 0x. */
  readonly digits: string;
  /** Whether its length can vary, in which case its parent refers to it by an offset. */
  readonly isDynamic: boolean;
}

const WORD_DIGITS = 64;

export function uint(value: bigint | number): Value {
  assert(value >= 0, "an unsigned integer is not negative");
  return { digits: value.toString(16).padStart(WORD_DIGITS, "0"), isDynamic: false };
}

export function bytes32(value: string): Value {
  assert(value.length === 2 + WORD_DIGITS, "a word has 32 bytes");
  return { digits: value.slice(2), isDynamic: false };
}

export function bytes(value: Hex): Value {
  const digits = value.slice(2);
  const padded = digits.padEnd(Math.ceil(digits.length / WORD_DIGITS) * WORD_DIGITS, "0");
  return { digits: uint(digits.length / 2).digits + padded, isDynamic: true };
}

/** A struct, an array of fixed length, or a function's arguments. */
export function tuple(...members: readonly Value[]): Value {
  const headDigits = members.reduce((sum, each) => sum + (each.isDynamic ? WORD_DIGITS : each.digits.length), 0);
  let [head, tail] = ["", ""];
  for (const { digits, isDynamic } of members) {
    head += isDynamic ? uint((headDigits + tail.length) / 2).digits : digits;
    if (isDynamic) tail += digits;
  }
  return { digits: head + tail, isDynamic: members.some(({ isDynamic }) => isDynamic) };
}

export function array(items: readonly Value[]): Value {
  return { digits: uint(items.length).digits + tuple(...items).digits, isDynamic: true };
}
