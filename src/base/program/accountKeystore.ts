import { Wallet, type BaseWallet } from "ethers";

import { messageOf } from "../runtime/errors.ts";

/** Why a keystore stays closed. The error from ethers is not passed on, because it may quote its input. */
export interface KeystoreRefusal {
  readonly reason: "wrong password" | "not a keystore";
}

/** Decrypts the key of an Ethereum account from a JSON keystore (Web3 Secret Storage), as geth and ethers write it. */
export async function decryptAccount(json: string, password: string): Promise<BaseWallet | KeystoreRefusal> {
  try {
    return await Wallet.fromEncryptedJson(json, password);
  } catch (error) {
    return { reason: /password/i.test(messageOf(error)) ? "wrong password" : "not a keystore" };
  }
}
