import { AssertionError } from "./assert.ts";

/** Bugs throw these types of errors. A failing disk, signer or service throws others. */
const BUGS = [AssertionError, RangeError, TypeError] as const;

export function isBug(error: unknown): error is Error {
  return BUGS.some((type) => error instanceof type);
}
