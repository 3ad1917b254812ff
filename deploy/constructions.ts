import { getCreateAddress } from "ethers";

import { fromHex, toHex, type Hex } from "../src/base/codec/hex.ts";
import type { ContractName } from "../src/l1/contracts.ts";
import type { AddressBook, RemoteBook } from "../src/l1/deployment/addressBook.ts";
import type * as ClusterConfig from "../src/protocol/ClusterConfig.ts";
import * as Genesis from "../src/protocol/Genesis.ts";
import type { Parameters } from "./parameters.ts";

/** The settings of a network's deployment. */
export interface Settings {
  readonly parameters: Parameters;
  readonly cluster: ClusterConfig.ClusterConfig;
}

/** The account and starting point of a deployment, which determine all contract addresses. */
export interface Origin {
  readonly deployer: string;
  /** The first contract's nonce; the others follow without a gap. */
  readonly firstNonce: number;
  readonly deployedAtBlock: number;
}

/** A contract, its address and its constructor arguments. */
export interface Construction {
  readonly name: ContractName;
  readonly address: Hex;
  readonly args: readonly unknown[];
}

/** How far a header may be ahead of L1's clock, in addition to the drift that validators tolerate among themselves. */
const L1_DRIFT_SECONDS = 120;

/** The address of the contract that an account creates with this nonce. */
export function createdBy(from: string, nonce: number): Hex {
  return toHex(fromHex(getCreateAddress({ from, nonce })));
}

/** The address of the `Attendance` that a contract's constructor creates. A contract's nonces start at 1. */
export function attendanceOf(creator: Hex): Hex {
  return createdBy(creator, 1);
}

/** Computes all addresses in advance, because `StakeTable` and `Slasher` each need the other's address. */
export function plannedBook({ deployer, firstNonce, deployedAtBlock }: Origin, settings: Settings): AddressBook {
  const { parameters, cluster } = settings;
  let nonce = firstNonce;
  const next = (): Hex => createdBy(deployer, nonce++);
  return {
    chainId: cluster.l1ChainId,
    genesisHash: Genesis.hash(cluster),
    deployedAtBlock,
    // The order below must match `constructions`.
    token: parameters.token === "development" ? next() : toHex(fromHex(parameters.token)),
    stakeTable: next(),
    lightClient: next(),
    slasher: next(),
    confirmationVerifier: next(),
    outages: next(),
    leases: next(),
    swaps: next(),
  };
}

/** All contracts of a network, in the order of their creation. */
export function constructions(book: AddressBook, settings: Settings): readonly Construction[] {
  const { token, stakeTable, lightClient, slasher } = book;
  const { parameters } = settings;
  const { capacity, pricePerGigabyte } = parameters.leases;
  const ownToken: Construction = { name: "DevelopmentToken", address: token, args: [] };
  return [
    ...(parameters.token === "development" ? [ownToken] : []),
    { name: "StakeTable", address: stakeTable, args: [{ token, slasher, ...parameters.stakeTable }] },
    { name: "L1LightClient", address: lightClient, args: [stakeTable, lightClientConfig(settings)] },
    { name: "Slasher", address: slasher, args: [stakeTable, lightClient] },
    { name: "ConfirmationVerifier", address: book.confirmationVerifier, args: [lightClient] },
    { name: "Outages", address: book.outages, args: [lightClient] },
    { name: "Leases", address: book.leases, args: [stakeTable, lightClient, capacity, pricePerByte(pricePerGigabyte)] },
    { name: "Swaps", address: book.swaps, args: [lightClient] },
  ];
}

function lightClientConfig({ parameters, cluster }: Settings): object {
  return {
    genesisHash: Genesis.hash(cluster),
    epochLength: cluster.epochLength,
    maxDrift: maxDriftSeconds(cluster),
    ringInterval: parameters.lightClient.ringInterval,
  };
}

/** Another chain, and its contract that provides L1 block hashes. */
export type OtherChain = Pick<RemoteBook, "chainId" | "l1Block">;

export function plannedRemoteBook({ deployer, firstNonce, deployedAtBlock }: Origin, chain: OtherChain): RemoteBook {
  const at = (index: number): Hex => createdBy(deployer, firstNonce + index);
  return { ...chain, deployedAtBlock, lightClient: at(0), confirmationVerifier: at(1), swaps: at(2) };
}

/** A network's contracts on another chain, in creation order. `book` is the L1 address book. */
export function remoteConstructions(
  { l1Block, lightClient, confirmationVerifier, swaps }: RemoteBook,
  book: AddressBook,
  settings: Settings,
): readonly Construction[] {
  const { stakeTable, chainId } = book;
  const { unbonding } = settings.parameters.stakeTable;
  const l1 = { l1Block, chainId, stakeTable, lightClient: book.lightClient, unbonding };
  return [
    { name: "RemoteLightClient", address: lightClient, args: [l1, lightClientConfig(settings)] },
    { name: "ConfirmationVerifier", address: confirmationVerifier, args: [lightClient] },
    { name: "Swaps", address: swaps, args: [lightClient] },
  ];
}

export function maxDriftSeconds({ maxClockDriftMs }: ClusterConfig.ClusterConfig): number {
  return L1_DRIFT_SECONDS + Math.ceil(maxClockDriftMs / 1000);
}

/** Converts to the unit of `Leases.PRICE`: 1e-18 of the token's smallest unit. */
export function pricePerByte(pricePerGigabyte: bigint): bigint {
  return (pricePerGigabyte * 10n ** 18n) / 10n ** 9n;
}
