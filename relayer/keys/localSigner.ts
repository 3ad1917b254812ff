import { Transaction, Wallet, type BaseWallet } from "ethers";

import { readSecretFile } from "../../src/program/secretFile.ts";
import { KeyError, type Signer, type UnsignedTransaction } from "../tx/signer.ts";

/** Signs with a key held in this process's memory. */
export function localSigner(wallet: BaseWallet): Signer {
  return {
    address: wallet.address,
    sign: (unsigned) => wallet.signTransaction(toTransaction(unsigned)),
  };
}

export function toTransaction(unsigned: UnsignedTransaction): Transaction {
  return Transaction.from({ ...unsigned, type: 2 });
}

/** A 0x private key as text, from a file or the environment. */
export function signerFromKey(text: string, origin: string): Signer {
  try {
    return localSigner(new Wallet(text.trim()));
  } catch {
    throw new KeyError(`${origin} does not contain a 0x-prefixed 32-byte private key`);
  }
}

/** An encrypted JSON keystore (Web3 Secret Storage), as geth and ethers write it. */
export async function signerFromKeystore(path: string, passwordFile: string): Promise<Signer> {
  const password = readSecretFile(passwordFile).trim();
  const json = readSecretFile(path).trim();
  try {
    return localSigner(await Wallet.fromEncryptedJson(json, password));
  } catch (error) {
    const reason = error instanceof Error && /password/i.test(error.message) ? "wrong password" : "not a keystore";
    throw new KeyError(`${path} cannot be opened: ${reason}`);
  }
}
