import { getBytes, hexlify, keccak256, toUtf8Bytes } from "ethers";

import { readVectors } from "./published.ts";

type Change = readonly [key: string, value: string | null];
type TrieFile = Readonly<
  Record<string, { readonly in: readonly Change[] | Record<string, string>; readonly root: string }>
>;

export interface TrieVector {
  readonly name: string;
  /** The final contents. In a secure trie, the keys are already hashed. */
  readonly entries: readonly (readonly [key: Uint8Array, value: Uint8Array])[];
  /** The keys as the vector gives them, in the order of `entries`. */
  readonly plainKeys: readonly string[];
  readonly root: string;
}

/** Reads one of Ethereum's trie tests. Each lists changes, in which null deletes a key, and the root that results. */
export function trieVectors(file: string): readonly TrieVector[] {
  const isSecure = /secure/i.test(file);
  const bytesOf = (text: string): Uint8Array => (text.startsWith("0x") ? getBytes(text) : toUtf8Bytes(text));
  return Object.entries(readVectors(`ethereum-tests/${file}`) as TrieFile).map(([name, { in: given, root }]) => {
    const changes = Array.isArray(given)
      ? (given as readonly Change[])
      : Object.entries(given as Record<string, string>);
    const contents = new Map<string, Uint8Array>();
    for (const [key, value] of changes) {
      if (value === null) contents.delete(hexlify(bytesOf(key)));
      else contents.set(hexlify(bytesOf(key)), bytesOf(value));
    }
    const entries = [...contents].map(([key, value]) => [getBytes(isSecure ? keccak256(key) : key), value] as const);
    return { name, entries, plainKeys: [...contents.keys()], root };
  });
}
