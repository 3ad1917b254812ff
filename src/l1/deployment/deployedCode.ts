import { getBytes, keccak256, toBigInt } from "ethers";

/** Identifies a contract's deployed code, excluding the values of immutables and the metadata hash. */
export interface DeployedCode {
  readonly length: number;
  /** The places of each immutable, by its name. */
  readonly immutables: Readonly<Record<string, readonly { readonly start: number; readonly length: number }[]>>;
  /** The hash covers this many bytes. */
  readonly bytes: number;
  readonly hash: string;
}

/** The values of a contract's immutables, by name. */
export type Immutables = ReadonlyMap<string, bigint>;

/**
 * Undefined unless this is the expected code. An immutable is copied to every place that uses it, and all copies must agree.
 * Otherwise a getter could name one slasher while the contract obeys another.
 */
export function immutablesOf(code: string, { length, immutables, bytes, hash }: DeployedCode): Immutables | undefined {
  const found = getBytes(code);
  if (found.length !== length) return undefined;
  const values = new Map<string, bigint>();
  for (const [name, places] of Object.entries(immutables)) {
    for (const { start, length: size } of places) {
      const value = toBigInt(found.subarray(start, start + size));
      if ((values.get(name) ?? value) !== value) return undefined;
      values.set(name, value);
      found.fill(0, start, start + size);
    }
  }
  return keccak256(found.subarray(0, bytes)) === hash ? values : undefined;
}
