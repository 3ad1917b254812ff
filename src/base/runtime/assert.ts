/** A bug in our own code. Input from peers and users never causes one. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Bugs throw these types of errors. A failing disk, signer or service throws others. */
const BUGS = [AssertionError, RangeError, TypeError] as const;

export function isBug(error: unknown): error is Error {
  return BUGS.some((type) => error instanceof type);
}

/** Throws if `condition` does not hold. Assertions stay enabled in production. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** Returns `value`, after asserting that it is neither null nor undefined. */
export function expectPresent<T>(value: T | null | undefined, what: string): T {
  assert(value !== null && value !== undefined, `${what} must be present`);
  return value;
}

/** The default branch of an exhaustive switch. */
export function unreachable(value: never, what: string): never {
  throw new AssertionError(`unhandled ${what}: ${JSON.stringify(value)}`);
}
