import { equalBytes } from "../../base/codec/hex.ts";
import { hashBytes, keccak256, keccakHash, type Hash } from "../../base/crypto/hash.ts";
import * as Transaction from "../Transaction.ts";
import { bodyOf, mayBeOpPart, opPartIn } from "./opBlock.ts";
import { mayBeTransaction, transactionsOf, type Inflate } from "./opBody.ts";
import { signedTransactionIn } from "./signedTransaction.ts";

/** An Ethereum transaction in a rollup's data. */
export interface EthereumMatch {
  /** The hash that wallets show. */
  readonly hash: Hash;
  /** The signed transaction, in the format of `eth_sendRawTransaction`. */
  readonly transaction: Uint8Array;
  /**
   * The OP Stack block that it was published in, and its position there. The number and the hash are the publisher's claim, and only
   * the chain's own rules say whether that block is confirmed.
   */
  readonly block?: { readonly number: bigint; readonly hash: Hash; readonly index: number };
}

/** The submitted bytes. Validators check that every envelope is well formed before they vote. */
export function dataOf(envelope: Uint8Array): Uint8Array {
  const opened = Transaction.open(envelope);
  return opened.ok ? opened.data : new Uint8Array(0);
}

/** FIND-4: whether a few bytes of a valid envelope show that it contains no Ethereum transaction. */
export function isOpaque(envelope: Uint8Array): boolean {
  const start = Transaction.dataOffset(envelope);
  return signedTransactionIn(envelope, start) === undefined && !mayBeOpPart(envelope, start);
}

/**
 * FIND-1: what a hash means in an envelope, and in the other parts of its block if it has any. Gateways and clients both use this.
 * Undefined if they do not contain the hash.
 */
export async function match(
  wanted: Hash,
  envelope: Uint8Array,
  parts: readonly Uint8Array[],
  inflate: Inflate,
): Promise<{ readonly ethereum?: EthereumMatch } | undefined> {
  const data = dataOf(envelope);
  const signed = signedTransactionIn(data);
  const ethereum = signed && { hash: keccakHash(signed), transaction: signed };
  if (ethereum?.hash === wanted || Transaction.hash({ envelope }) === wanted) {
    return parts.length > 0 ? undefined : { ...(ethereum && { ethereum }) };
  }
  const part = opPartIn(data);
  const others = parts.flatMap((other) => opPartIn(dataOf(other)) ?? []);
  const body = part && others.length === parts.length ? bodyOf(part, others) : undefined;
  if (part === undefined || body === undefined) return undefined;
  const bytes = hashBytes(wanted);
  let index = 0;
  for (const transaction of await transactionsOf(body, inflate)) {
    if (mayBeTransaction(transaction) && equalBytes(keccak256(transaction), bytes)) {
      const block = { number: part.number, hash: part.hash, index };
      return { ethereum: { hash: wanted, transaction: new Uint8Array(transaction), block } };
    }
    index += 1;
  }
  return undefined;
}
