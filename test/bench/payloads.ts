import { InvalidArgumentError } from "commander";

import { expectPresent } from "../../src/base/runtime/assert.ts";

const SIZES: ReadonlyMap<string, number> = new Map([
  ["0", 0],
  ["100k", 100_000],
  ["1m", 1_000_000],
  ["4m", 4_000_000],
]);
const TRANSACTION_BYTES = 100_000;

/** Parses `--payload`. */
export function payloadName(text: string): string {
  if (!SIZES.has(text)) throw new InvalidArgumentError(`expected one of ${[...SIZES.keys()].join(", ")}`);
  return text;
}

/** Converts a `--payload` value to bytes. */
export function payloadSize(name: string): number {
  return expectPresent(SIZES.get(name), "a payload with this name");
}

/** Bytes of one transaction: several fill a block. */
export function transactionBytes(payloadBytes: number): number {
  return Math.min(TRANSACTION_BYTES, Math.ceil(payloadBytes / 4));
}
