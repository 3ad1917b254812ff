import { keccakHash } from "../../src/base/crypto/hash.ts";
import type { Store } from "../../src/base/storage/store.ts";
import { SwapRecords, type SwapRecord } from "../../src/marketMaker/records.ts";
import { Height } from "../../src/protocol/scalars.ts";
import { swapId, type Swap } from "../../src/sdk/swaps/contract.ts";
import { MAKER } from "./market.ts";
import { ESCROW, TOKEN } from "./modelChain.ts";

export function recordOf(nonce: number): SwapRecord {
  const secret = new Uint8Array(32).fill(nonce);
  const leg = { escrow: ESCROW, token: TOKEN, payer: MAKER, payee: MAKER, amount: 1n };
  const legs = [
    { ...leg, chainId: 1n },
    { ...leg, chainId: 2n },
  ] as const;
  const swap: Swap = { legs, key: keccakHash(secret), until: Height(100n) };
  return { id: swapId(swap), swap, secret, nonce, quotedAtMs: 1 };
}

/** Stores the swaps with these nonces, and closes the store. */
export async function storeSwaps(opening: Promise<Store>, nonces: readonly number[]): Promise<void> {
  const store = await opening;
  for (const nonce of nonces) await new SwapRecords(store).put(recordOf(nonce));
  await store.close();
}
