import { Transaction, Wallet, type BaseWallet } from "ethers";

import { decryptAccount } from "../../src/base/program/accountKeystore.ts";
import { readSecretFile } from "../../src/base/program/secretFile.ts";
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
  const opened = await decryptAccount(readSecretFile(path).trim(), password);
  if ("reason" in opened) throw new KeyError(`${path} cannot be opened: ${opened.reason}`);
  return localSigner(opened);
}
