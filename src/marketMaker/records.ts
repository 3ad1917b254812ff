import * as z from "zod";

import { equalBytes, fromHex, isHex, toHex } from "../base/codec/hex.ts";
import { hashBytes, keccakHash, type Hash } from "../base/crypto/hash.ts";
import { put, type Range, type Store } from "../base/storage/store.ts";
import { swapId, type Swap } from "../sdk/swaps/contract.ts";
import { parseSwap, swapToJson } from "../sdk/swaps/quote.ts";

/** The part of a swap's state that cannot be recovered from the chains. */
export interface SwapRecord {
  readonly id: Hash;
  readonly swap: Swap;
  readonly secret: Uint8Array;
  /** The nonce of the market maker's lock, which can be mined as long as this nonce is unused. */
  readonly nonce: number;
  /** Unix time of the quote. */
  readonly quotedAtMs: number;
}

export const ALL_RECORDS: Range = { start: new Uint8Array(0), end: new Uint8Array(33).fill(0xff) };
/** About the size of a record. */
const PROBE_BYTES = 1_024;

const schema = z.object({
  swap: z.unknown().transform(parseSwap),
  secret: z.string().refine(isHex).transform(fromHex),
  nonce: z.int().nonnegative(),
  quotedAtMs: z.number(),
});

/** SWAP-4: stores each swap on disk from before its lock is sent until after it is settled. */
export class SwapRecords {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Resolves once the record would survive a power failure. */
  async put({ id, swap, secret, nonce, quotedAtMs }: SwapRecord): Promise<void> {
    const text = JSON.stringify({ swap: swapToJson(swap), secret: toHex(secret), nonce, quotedAtMs });
    const value = new TextEncoder().encode(text);
    await this.#store.batch([{ kind: "put", key: hashBytes(id), value }], { sync: true });
  }

  /** Does not sync, because a record that reappears after a power failure is harmless. */
  async delete(id: Hash): Promise<void> {
    await this.#store.batch([{ kind: "delete", key: hashBytes(id) }], { sync: false });
  }

  async all(): Promise<readonly SwapRecord[]> {
    const records: SwapRecord[] = [];
    for await (const { key, value } of this.#store.range(ALL_RECORDS)) {
      const record = decodeRecord(key, value);
      if (record === undefined) throw new Error(`the record of swap ${toHex(key)} is corrupt`);
      records.push(record);
    }
    return records;
  }

  /** Rejects if a record could not be stored now. It leaves nothing behind. */
  async probe(): Promise<void> {
    const key = new Uint8Array(1);
    await this.#store.batch([put(key, new Uint8Array(PROBE_BYTES)), { kind: "delete", key }], { sync: true });
  }
}

/** Undefined if the value is not the record of the swap that `key` names. */
export function decodeRecord(key: Uint8Array, value: Uint8Array): SwapRecord | undefined {
  try {
    const { swap, secret, nonce, quotedAtMs } = schema.parse(JSON.parse(new TextDecoder().decode(value)));
    if (swap === undefined || keccakHash(secret) !== swap.key) return undefined;
    const id = swapId(swap);
    return equalBytes(hashBytes(id), key) ? { id, swap, secret, nonce, quotedAtMs } : undefined;
  } catch {
    return undefined;
  }
}
