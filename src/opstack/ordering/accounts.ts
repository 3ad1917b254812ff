import * as z from "zod";

import { quantity } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import type { RpcClient } from "../../base/http/rpcClient.ts";
import type { Accounts, Candidate } from "./order.ts";
import type { UserTransaction } from "./userTransaction.ts";

/** The precompiled contract that recovers a signer's address. */
const ECRECOVER = "0x0000000000000000000000000000000000000001";
const PARITY_OFFSET = 27n;
const WORD_DIGITS = 64;
const ADDRESS_DIGITS = 40;

const amounts = z.array(quantity);

/**
 * Recovers the signer of each transaction. Undefined if the signature is invalid. The execution client does this ten times
 * faster than JavaScript.
 */
export async function recoverSenders(
  rpc: RpcClient,
  transactions: readonly UserTransaction[],
  signal: AbortSignal,
): Promise<readonly (string | undefined)[]> {
  const calls = transactions.map(({ digest, signature: { r, s, parity } }) => {
    const words = [parity + PARITY_OFFSET, r, s].map((word) => word.toString(16).padStart(WORD_DIGITS, "0"));
    return [{ to: ECRECOVER, data: digest + words.join("") }, "latest"];
  });
  const results = await rpc.callAll("eth_call", calls, { signal });
  return results.map((result) =>
    typeof result === "string" && result.length > ADDRESS_DIGITS ? `0x${result.slice(-ADDRESS_DIGITS)}` : undefined,
  );
}

/** Reads the senders' accounts in the state after a block. */
export async function accountsAfter(
  rpc: RpcClient,
  blockHash: Hash,
  candidates: readonly Candidate[],
  signal: AbortSignal,
): Promise<Accounts> {
  const senders = [...new Set(candidates.map(({ sender }) => sender))];
  const params = senders.map((sender) => [sender, { blockHash }]);
  const [nonces, balances] = await Promise.all([
    rpc.callAll("eth_getTransactionCount", params, { signal }),
    rpc.callAll("eth_getBalance", params, { signal }),
  ]);
  const [nonceOf, balanceOf] = [amounts.parse(nonces), amounts.parse(balances)];
  return new Map(
    senders.map((sender, index) => [sender, { nonce: nonceOf[index] ?? 0n, balance: balanceOf[index] ?? 0n }]),
  );
}
