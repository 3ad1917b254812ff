import { ExpectedError, SetupError } from "../../src/base/runtime/exitCode.ts";

/** An unsigned EIP-1559 transaction. */
export interface UnsignedTransaction {
  readonly chainId: bigint;
  readonly nonce: number;
  readonly to: string;
  readonly data: string;
  readonly value: bigint;
  readonly gasLimit: bigint;
  readonly maxFeePerGas: bigint;
  readonly maxPriorityFeePerGas: bigint;
}

/** The relayer's key, wherever it is kept. */
export interface Signer {
  /** Checksummed 0x address. */
  readonly address: string;
  /** Returns the signed transaction in hexadecimal. Rejects with `KeyError` or `SignerUnavailableError`. */
  sign(transaction: UnsignedTransaction): Promise<string>;
}

/** The key cannot be used, or a remote signer refused or returned something wrong. Never contains key material. */
export class KeyError extends SetupError {
  override readonly name = "KeyError";
}

/** A remote signer is unreachable or temporarily unable to sign. The same request may succeed later. */
export class SignerUnavailableError extends ExpectedError {
  override readonly name = "SignerUnavailableError";
}
