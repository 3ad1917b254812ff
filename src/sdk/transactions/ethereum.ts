import { Transaction, type TransactionRequest } from "ethers";

import { bytes } from "../../base/codec/arguments.ts";
import { toHex } from "../../base/codec/hex.ts";
import { NamespaceId, U64_MAX } from "../../protocol/scalars.ts";
import { SubmissionError } from "../errors.ts";

/** A complete EIP-1559 transaction, with chain id, nonce, gas limit and fees. */
export type EthereumTransaction = TransactionRequest;

/** Any ethers signer satisfies this interface. */
export interface TransactionSigner {
  signTransaction(transaction: TransactionRequest): Promise<string>;
}

const EIP_1559 = 2;

export async function signEthereum(
  signer: TransactionSigner,
  transaction: EthereumTransaction,
): Promise<{ readonly namespace: NamespaceId; readonly data: Uint8Array }> {
  return readSigned(await signer.signTransaction({ ...transaction, type: EIP_1559 }), "the result of signTransaction");
}

/** Reads a signed transaction. Its namespace is the chain id. */
export function readSigned(raw: unknown, name: string): { readonly namespace: NamespaceId; readonly data: Uint8Array } {
  const data = bytes(raw, name);
  const signed = parse(data, name);
  if (signed.type !== EIP_1559)
    throw new SubmissionError(`expected an EIP-1559 transaction, got type ${String(signed.type)}`);
  if (!signed.isSigned()) throw new SubmissionError("the transaction is not signed");
  if (signed.chainId === 0n || signed.chainId > U64_MAX) {
    throw new SubmissionError(`chain id ${signed.chainId.toString()} is not a valid namespace`);
  }
  return { namespace: NamespaceId(signed.chainId), data };
}

function parse(data: Uint8Array, name: string): Transaction {
  try {
    return Transaction.from(toHex(data));
  } catch (cause) {
    throw new TypeError(`${name} must be a signed Ethereum transaction: to submit other bytes, use submit`, { cause });
  }
}
