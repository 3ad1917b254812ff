import { network } from "hardhat";
import type { NetworkConnection } from "hardhat/types/network";
import { z } from "zod";

import { L1_FORKS, type L1Fork } from "../../../localnet/options.ts";

/** The fork that the contract tests run under. */
const L1_FORK = z.enum(L1_FORKS).default("osaka").parse(process.env["CREMA_TEST_L1_FORK"]);

/** Picks the highest acceptable gas for the fork. */
export function gasBar(bars: Readonly<Record<L1Fork, bigint>>): bigint {
  return bars[L1_FORK];
}

/**
 * Hardhat's `amsterdam` prices new state as EIP-8037 does, but still counts it towards the cap on a transaction's gas. The
 * larger contracts cannot be created without lifting that cap.
 */
export function createChain(override: { readonly initialDate?: Date } = {}): Promise<NetworkConnection> {
  if (L1_FORK === "osaka") return network.create({ override });
  return network.create({ override: { ...override, hardfork: L1_FORK, transactionGasCap: false } });
}
