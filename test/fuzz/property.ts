import fc from "fast-check";

import { equalBytes, toHex } from "../../src/base/codec/hex.ts";
import type { Decoder } from "./decoders.ts";
import { mutations } from "./mutations.ts";

/** The maximum length of a random input. */
const RANDOM_BYTES_MAX = 600;

/**
 * WIRE-3: any input is either rejected in the documented way, or is the canonical encoding of its value. A value's size
 * is therefore bounded by the bytes received, not by the lengths that they announce.
 */
export function checkDecoder(decoder: Decoder, runs: number, seed?: number): void {
  const mutated = fc
    .tuple(fc.constantFrom(...decoder.samples), mutations)
    .map(([sample, changes]) => changes.reduce((bytes, change) => change(bytes), sample));
  const input = fc.oneof({ weight: 4, arbitrary: mutated }, fc.uint8Array({ maxLength: RANDOM_BYTES_MAX }));
  fc.assert(
    fc.property(input, (bytes) => {
      const again = decoder.reencode(bytes);
      if (again !== undefined && !equalBytes(again, bytes)) {
        throw new Error(`${decoder.name} accepts two encodings: ${toHex(bytes)} and ${toHex(again)}`);
      }
    }),
    { numRuns: runs, ...(seed === undefined ? {} : { seed }) },
  );
}
