import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { BaseContract, Interface, type ContractRunner, type InterfaceAbi } from "ethers";

import type { Attendance as AttendanceBinding } from "../../types/ethers-contracts/Attendance.ts";
import type { ConfirmationVerifier as ConfirmationVerifierBinding } from "../../types/ethers-contracts/ConfirmationVerifier.ts";
import type { DevelopmentToken as DevelopmentTokenBinding } from "../../types/ethers-contracts/examples/DevelopmentToken.ts";
import type { L1LightClient as L1LightClientBinding } from "../../types/ethers-contracts/L1LightClient.ts";
import type { Leases as LeasesBinding } from "../../types/ethers-contracts/Leases.ts";
import type { Outages as OutagesBinding } from "../../types/ethers-contracts/Outages.ts";
import type { RemoteLightClient as RemoteLightClientBinding } from "../../types/ethers-contracts/RemoteLightClient.ts";
import type { Slasher as SlasherBinding } from "../../types/ethers-contracts/Slasher.ts";
import type { StakeTable as StakeTableBinding } from "../../types/ethers-contracts/StakeTable.ts";
import type { Swaps as SwapsBinding } from "../../types/ethers-contracts/Swaps.ts";
import { L1ContractError } from "./rpc/l1Errors.ts";

type Bound<T> = BaseContract & Omit<T, keyof BaseContract>;
export type Attendance = Bound<AttendanceBinding>;
export type ConfirmationVerifier = Bound<ConfirmationVerifierBinding>;
export type DevelopmentToken = Bound<DevelopmentTokenBinding>;
export type L1LightClient = Bound<L1LightClientBinding>;
export type Leases = Bound<LeasesBinding>;
export type Outages = Bound<OutagesBinding>;
export type RemoteLightClient = Bound<RemoteLightClientBinding>;
export type Slasher = Bound<SlasherBinding>;
export type StakeTable = Bound<StakeTableBinding>;
export type Swaps = Bound<SwapsBinding>;

/** The contracts of a network. Their compiled output is committed, so starting a network needs no compiler. */
export const CONTRACTS = [
  "StakeTable",
  "Slasher",
  "L1LightClient",
  "RemoteLightClient",
  "ConfirmationVerifier",
  "Outages",
  "Leases",
  "Swaps",
  "DevelopmentToken",
  "Attendance",
  "FurtherLeases",
] as const;

export type ContractName = (typeof CONTRACTS)[number];

const interfaces = new Map<ContractName, Interface>();

/** The file with a contract's ABI and code. `npm run build` writes it. */
export function compiledPath(name: ContractName): string {
  return fileURLToPath(new URL(`../../contracts/compiled/${name}.json`, import.meta.url));
}

function isAbi(value: unknown): value is InterfaceAbi {
  return Array.isArray(value);
}

/** ABIs are loaded lazily, because most programs use only one or two contracts. */
function readAbi(name: ContractName): InterfaceAbi {
  const path = compiledPath(name);
  const parsed: unknown = JSON.parse(readFileSync(path, "utf8"));
  if (typeof parsed !== "object" || parsed === null || !("abi" in parsed) || !isAbi(parsed.abi)) {
    throw new L1ContractError(`${path} has no ABI: run \`npm run build\``);
  }
  return parsed.abi;
}

/** Returns a contract's ABI, for decoding its events and errors. */
export function contractInterface(name: ContractName): Interface {
  const known = interfaces.get(name);
  if (known !== undefined) return known;
  const made = new Interface(readAbi(name));
  interfaces.set(name, made);
  return made;
}

export function stakeTableAt(address: string, runner: ContractRunner): StakeTable {
  return BaseContract.from<StakeTableBinding>(address, contractInterface("StakeTable"), runner);
}

export function lightClientAt(address: string, runner: ContractRunner): L1LightClient {
  return BaseContract.from<L1LightClientBinding>(address, contractInterface("L1LightClient"), runner);
}

/** Binds a light client on another chain. `lightClientAt` also works for the functions that it shares with L1's. */
export function remoteLightClientAt(address: string, runner: ContractRunner): RemoteLightClient {
  return BaseContract.from<RemoteLightClientBinding>(address, contractInterface("RemoteLightClient"), runner);
}

export function slasherAt(address: string, runner: ContractRunner): Slasher {
  return BaseContract.from<SlasherBinding>(address, contractInterface("Slasher"), runner);
}

export function confirmationVerifierAt(address: string, runner: ContractRunner): ConfirmationVerifier {
  return BaseContract.from<ConfirmationVerifierBinding>(address, contractInterface("ConfirmationVerifier"), runner);
}

export function outagesAt(address: string, runner: ContractRunner): Outages {
  return BaseContract.from<OutagesBinding>(address, contractInterface("Outages"), runner);
}

/** Binds the contract that `Slasher.ATTENDANCE` or `Leases.ATTENDANCE` names. Release 0.1.0 has neither getter. */
export function attendanceAt(address: string, runner: ContractRunner): Attendance {
  return BaseContract.from<AttendanceBinding>(address, contractInterface("Attendance"), runner);
}

/** Binds a network's first `Leases` contract, or a further one. */
export function leasesAt(address: string, runner: ContractRunner): Leases {
  return BaseContract.from<LeasesBinding>(address, contractInterface("Leases"), runner);
}

/** Binds the escrow on L1 or on another chain. */
export function swapsAt(address: string, runner: ContractRunner): Swaps {
  return BaseContract.from<SwapsBinding>(address, contractInterface("Swaps"), runner);
}

/** The stake token of development networks; anyone may mint it. */
export function developmentTokenAt(address: string, runner: ContractRunner): DevelopmentToken {
  return BaseContract.from<DevelopmentTokenBinding>(address, contractInterface("DevelopmentToken"), runner);
}
