import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import type * as Sdk from "crema";
import type * as Contracts from "crema/contracts";
import type * as NodeSdk from "crema/node";
import { parseEther, toQuantity, Wallet } from "ethers";

import { callRpc } from "../http.ts";
import type { Installation, Versions } from "../installation.ts";

/** The package's three entry points. Today's types describe the release too, as far as the promise is kept. */
export type Package = typeof Sdk & typeof NodeSdk & typeof Contracts;

/** The current version's network, running on the release's data. The other programs are tested against it. */
export interface Stage extends Versions {
  /** The released SDK. */
  readonly sdk: Package;
  /** The file as the release wrote it, so that a network that silently starts afresh cannot pass. */
  readonly networkFile: string;
  readonly network: NodeSdk.NetworkFile;
  /** The network's data directory. */
  readonly dataDir: string;
  /** Where the checks keep their own files. */
  readonly folder: string;
}

export async function importPackage({ root, manifest }: Installation): Promise<Package> {
  const urls = [".", "./node", "./contracts"].map((entry) => pathToFileURL(join(root, manifest.exports[entry]!)).href);
  return Object.assign({}, ...(await Promise.all<object>(urls.map((url) => import(url))))) as Package;
}

export function subfolder({ folder }: Pick<Stage, "folder">, name: string): string {
  mkdirSync(join(folder, name), { mode: 0o700 });
  return join(folder, name);
}

export function writeSecret(path: string, text: string): string {
  writeFileSync(path, `${text}\n`, { mode: 0o600 });
  return path;
}

/** A new account with ether on L1. */
export async function fundedWallet({ network }: Stage): Promise<Wallet> {
  const wallet = new Wallet(Wallet.createRandom().privateKey);
  await callRpc(network.l1Url, "anvil_setBalance", [wallet.address, toQuantity(parseEther("100"))]);
  return wallet;
}
