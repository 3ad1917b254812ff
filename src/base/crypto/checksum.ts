import { getAddress } from "ethers/address";

/** `absent`: all letters have the same case, so a typo would go unnoticed. */
export type Checksum = "valid" | "absent" | "wrong" | "malformed";

/** Checks an address against its EIP-55 checksum, which is the case of its letters. */
export function checksumOf(text: string): Checksum {
  if (!/^0x[0-9a-fA-F]{40}$/.test(text)) return "malformed";
  if (getAddress(text.toLowerCase()) === text) return "valid";
  return /[a-f]/.test(text) && /[A-F]/.test(text) ? "wrong" : "absent";
}
