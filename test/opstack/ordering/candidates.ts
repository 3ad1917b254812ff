import { Wallet, type TransactionRequest } from "ethers";

import { fromHex, type Hex } from "../../../src/base/codec/hex.ts";
import { keccakHash, toHash } from "../../../src/base/crypto/hash.ts";
import type { Candidate } from "../../../src/opstack/ordering/order.ts";
import type { Terms } from "../../../src/opstack/ordering/terms.ts";

export const CHAIN_ID = 901_001n;
export const GWEI = 1_000_000_000n;
/** Seconds. */
export const NOW = 1_800_000_000n;

/** The terms of a block without user transactions. */
export const terms: Terms = {
  timestamp: NOW,
  gasLimit: 30_000_000n,
  baseFee: GWEI,
  gasUsed: 50_000n,
  depositors: new Set(),
  l1: {
    origin: { number: 1n, hash: toHash(`0x${"11".repeat(32)}`) },
    sequenceNumber: 0n,
    timestamp: NOW - 20n,
    baseFee: 0n,
    blobBaseFee: 0n,
    config: {},
  },
};

let count = 0;

/** A transaction from a fake sender, treated as verified. `ageMs` is how long before the block it became final. */
export function candidate(
  sender: string,
  nonce: number,
  changes: Partial<Candidate> & { ageMs?: number } = {},
): Candidate {
  count += 1;
  const { ageMs = 2_000, ...rest } = changes;
  const bytes: Hex = `0x02${count.toString(16).padStart(220, "0")}`;
  return {
    sender,
    nonce: BigInt(nonce),
    bytes,
    hash: keccakHash(fromHex(bytes)),
    digest: keccakHash(fromHex(bytes)),
    gasLimit: 21_000n,
    floorGas: 21_000n,
    maxFee: 2n * GWEI,
    value: 0n,
    signature: { r: 1n, s: 1n, parity: 0n },
    timestampMs: terms.timestamp * 1_000n - BigInt(ageMs),
    height: 1_000_000n - BigInt(ageMs),
    ...rest,
  };
}

export const wallet = new Wallet(`0x${"42".repeat(32)}`);

export function signed(changes: TransactionRequest = {}, from = wallet): Promise<string> {
  return from.signTransaction({
    type: 2,
    chainId: CHAIN_ID,
    nonce: 0,
    gasLimit: 21_000n,
    to: wallet.address,
    value: 1n,
    ...(changes.type === 0 || changes.type === 1
      ? { gasPrice: 2n * GWEI }
      : { maxFeePerGas: 2n * GWEI, maxPriorityFeePerGas: 1n }),
    ...changes,
  });
}
