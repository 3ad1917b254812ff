import { Transaction, type BaseWallet } from "ethers";

import { openAccount, parseAccountKey } from "../../src/base/program/accountKeystore.ts";
import type { Refusal } from "../../src/base/program/secrets.ts";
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

/** A private key in hexadecimal, from the environment. */
export function signerFromKey(text: string, origin: string): Signer {
  return signerOf(parseAccountKey(text, origin));
}

/** A file with a private key in hexadecimal, or with an encrypted keystore. */
export async function signerFromFile(keyFile: string, passwordFile?: string): Promise<Signer> {
  return signerOf(await openAccount({ keyFile, passwordFile, passwordSetting: "keystorePasswordFile" }));
}

function signerOf(opened: BaseWallet | Refusal): Signer {
  if ("reason" in opened) throw new KeyError(opened.reason);
  return localSigner(opened);
}
