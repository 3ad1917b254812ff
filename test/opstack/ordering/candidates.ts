import { Wallet, type TransactionRequest } from "ethers";

import { fromHex, type Hex } from "../../../src/base/codec/hex.ts";
import { keccakHash, toHash } from "../../../src/base/crypto/hash.ts";
import type { Accounts, Candidate } from "../../../src/opstack/ordering/order.ts";
import type { Terms } from "../../../src/opstack/ordering/terms.ts";

export const CHAIN_ID = 901_001n;
export const GWEI = 1_000_000_000n;
export const ETHER = 10n ** 18n;
/** Seconds. */
export const NOW = 1_800_000_000n;
export const PARENT = toHash(`0x${"aa".repeat(32)}`);

export const terms: Terms = {
  parent: PARENT,
  timestamp: NOW,
  gasLimit: 40_000_000n,
  baseFee: GWEI,
  depositors: new Set(),
};

export const addressOf = (number: number): string => `0x${number.toString(16).padStart(40, "0")}`;

export function rich(...senders: readonly string[]): Accounts {
  return new Map(senders.map((sender) => [sender, { nonce: 0n, balance: ETHER, hasCode: false }]));
}

export interface Changes extends Partial<Candidate> {
  /** How long before the block it became final. */
  readonly ageMs?: number;
  readonly length?: number;
}

let count = 0;

/** A transfer from a fake sender, treated as verified. */
export function candidate(sender: string, nonce: number, changes: Changes = {}): Candidate {
  count += 1;
  const { ageMs = 2_000, length = 111, ...rest } = changes;
  const bytes: Hex = `0x02${count.toString(16).padStart(2 * length - 2, "0")}`;
  const hash = keccakHash(fromHex(`0x${count.toString(16).padStart(8, "0")}`));
  return {
    sender,
    nonce: BigInt(nonce),
    bytes,
    hash,
    digest: hash,
    gasLimit: 21_000n,
    maxFee: 2n * GWEI,
    value: 0n,
    callBytes: length - 111,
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
