import type { HardhatEthers } from "@nomicfoundation/hardhat-ethers/types";
import { ContractFactory } from "ethers";

import code from "./released.json" with { type: "json" };

/** Which code a test deploys: this build's, or that of commit f0dc9973. */
export type Release = "current" | "released";

/** Deploys a contract, and returns its address. Today's ABIs include the released ones, so they fit both. */
export async function create(
  ethers: HardhatEthers,
  release: Release,
  name: keyof typeof code,
  args: readonly unknown[],
): Promise<string> {
  const { interface: abi, bytecode, runner } = await ethers.getContractFactory(name);
  const factory = new ContractFactory(abi, release === "released" ? code[name] : bytecode, runner);
  return (await factory.deploy(...args)).getAddress();
}
