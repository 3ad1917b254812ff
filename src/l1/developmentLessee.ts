import { id, Wallet } from "ethers";

/** The account that pays for leases on a local network, if the user names none. Its key is public. */
export function developmentLessee(): Wallet {
  return new Wallet(id("Crema development lessee"));
}
