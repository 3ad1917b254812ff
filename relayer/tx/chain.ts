import type { Hash } from "../../src/base/crypto/hash.ts";
import type { BroadcastOutcome } from "./broadcastOutcome.ts";
import type { Market } from "./feePolicy.ts";
import type { ChainStatus, Receipts } from "./sendState.ts";

/**
 * The result of simulating a call at the newest block. `revertData` is the contract's error in hexadecimal, or 0x if
 * there is none.
 */
export type Simulation =
  | { readonly kind: "ok"; readonly gas: bigint }
  | { readonly kind: "revert"; readonly revertData: string; readonly message: string };

export interface Call {
  readonly from: string;
  readonly to: string;
  readonly data: string;
}

/**
 * The transaction manager's interface to L1. Methods reject if L1 cannot be reached, or if its endpoints do not agree.
 */
export interface Chain {
  readonly chainId: bigint;
  status(address: string): Promise<ChainStatus>;
  /** Receipts of transactions in blocks up to `head`. */
  receipts(hashes: readonly Hash[], head: number): Promise<Receipts>;
  /** The account's next nonce after all transactions that are mined or in a pool, as far as the endpoints agree. */
  pendingNonce(address: string): Promise<number>;
  market(): Promise<Market>;
  simulate(call: Call): Promise<Simulation>;
  /** Sends a signed transaction to every endpoint. Never rejects. */
  broadcast(raw: string): Promise<{ readonly outcome: BroadcastOutcome; readonly messages: readonly string[] }>;
  balance(address: string): Promise<bigint>;
}
