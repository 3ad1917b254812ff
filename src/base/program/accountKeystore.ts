import { isCrowdsaleJson, isError, Wallet, type BaseWallet } from "ethers";

import { toHex } from "../codec/hex.ts";
import { isJson } from "../codec/json.ts";
import { accountReadings, parsePassword, type Password } from "./password.ts";
import { readSecretBytes, readSecretFile } from "./secretFile.ts";
import { parseSecret, type Refusal } from "./secrets.ts";

/** Why a keystore stays closed. The error from ethers is not passed on, because it may quote its input. */
export interface KeystoreRefusal {
  readonly reason: "wrong password" | "not a keystore";
}

export interface AccountFiles {
  /** A private key in hexadecimal, or an encrypted keystore. */
  readonly keyFile: string;
  readonly passwordFile: string | undefined;
  /** The flag or setting for `passwordFile`, which the message names if it is missing. */
  readonly passwordSetting: string;
}

/** Opens the key of an Ethereum account, for every program. Throws `SecretFileError` if a file cannot be read. */
export async function openAccount(files: AccountFiles): Promise<BaseWallet | Refusal> {
  const { keyFile, passwordFile, passwordSetting } = files;
  const text = readSecretFile(keyFile).trim();
  if (!text.startsWith("{")) return parseAccountKey(text, keyFile);
  // The first release of `crema` ignored whatever followed a keystore's line.
  const json = [text, ...text.split("\n", 1)].find(isJson);
  if (json === undefined)
    return { reason: `${keyFile} cannot be opened: not a keystore, because it is not valid JSON` };
  if (/"version"\s*:\s*4\b/.test(json)) {
    return { reason: `${keyFile} is a validator's key (EIP-2335), not the key of an Ethereum account` };
  }
  if (passwordFile === undefined) {
    return { reason: `the encrypted keystore ${keyFile} needs a password file: set ${passwordSetting}` };
  }
  const opened = await decryptAccount(json, parsePassword(readSecretBytes(passwordFile)));
  if (!("reason" in opened)) return opened;
  const detail = opened.reason === "wrong password" ? `in ${passwordFile}, or the keystore is damaged` : "of version 3";
  return { reason: `${keyFile} cannot be opened: ${opened.reason} ${detail}` };
}

/** Parses a private key in hexadecimal. `origin` is the file or the setting that it came from. */
export function parseAccountKey(text: string, origin: string): BaseWallet | Refusal {
  const refuse = (why: string): Refusal => ({ reason: `${origin} does not contain a private key: ${why}` });
  const secret = parseSecret(text, origin);
  if ("reason" in secret) return refuse(secret.reason);
  try {
    return new Wallet(toHex(secret));
  } catch {
    return refuse("the number is zero or too large");
  }
}

/** Decrypts the key of an Ethereum account from a JSON keystore (Web3 Secret Storage), as cast, geth and ethers write it. */
export async function decryptAccount(json: string, password: Password): Promise<BaseWallet | KeystoreRefusal> {
  for (const reading of accountReadings(password)) {
    try {
      return await Wallet.fromEncryptedJson(json, reading);
    } catch (error) {
      // A presale wallet has no checksum, so a wrong password can cause any error.
      const isPassword = (isError(error, "INVALID_ARGUMENT") && error.argument === "password") || isCrowdsaleJson(json);
      if (!isPassword) return { reason: "not a keystore" };
    }
  }
  return { reason: "wrong password" };
}
