import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

import { readSecretFile } from "../src/base/program/secretFile.ts";
import { writeFileDurably } from "../src/base/storage/durableFile.ts";
import { checkFolderFormat } from "../src/base/storage/format.ts";
import { readClusterFile } from "../src/l1/deployment/clusterFile.ts";
import type * as ClusterConfig from "../src/protocol/ClusterConfig.ts";
import { CLUSTER_NAME } from "./localCluster.ts";
import { StartError } from "./options.ts";

/** The paths of a local network's files. */
export interface Layout {
  readonly dataDir: string;
  readonly clusterFile: string;
  readonly addressBook: string;
  /** The URLs of L1, the nodes and the relayer, plus the address book: everything that a client needs. */
  readonly networkFile: string;
  readonly logs: string;
  readonly relayerDir: string;
  readonly relayerKeyFile: string;
  nodeDir(name: string): string;
}

export function createLayout(dataDir: string | undefined): Layout {
  const root = dataDir === undefined ? mkdtempSync(join(tmpdir(), "crema-")) : resolve(dataDir);
  checkFolderFormat({ name: "the local network", version: 1 }, root);
  mkdirSync(join(root, "logs"), { recursive: true });
  chmodSync(root, 0o700);
  return {
    dataDir: root,
    clusterFile: join(root, "cluster.json"),
    addressBook: join(root, "addresses.json"),
    networkFile: join(root, "network.json"),
    logs: join(root, "logs"),
    relayerDir: join(root, "relayer"),
    relayerKeyFile: join(root, "relayer.key"),
    nodeDir: (name) => join(root, name),
  };
}

/** The files that startup creates, except for the logs and the network file, which is written last. */
const PARTS = /^(validator-\d+|relayer|relayer\.key|geth|l1-state\.json|cluster\.json|addresses\.json(\.plan)?)$/;

/**
 * Removes the files of an interrupted startup. Throws if they are not from a local network, since they may contain
 * keys.
 */
export function clearUnfinished({ dataDir, clusterFile }: Layout): void {
  const left = readdirSync(dataDir).filter((name) => PARTS.test(name));
  if (left.length === 0) return;
  if (!existsSync(clusterFile) || readClusterFile(clusterFile).name !== CLUSTER_NAME) {
    throw new StartError(
      `${dataDir} contains ${left.join(", ")}, which did not come from a local network: choose another directory`,
    );
  }
  for (const name of left) rmSync(join(dataDir, name), { recursive: true });
}

export function writeCluster(layout: Layout, cluster: ClusterConfig.ClusterConfig): void {
  writeFileDurably(layout.clusterFile, `${JSON.stringify(cluster, null, 2)}\n`);
}

export function writeSecret(path: string, text: string): void {
  writeFileDurably(path, `${text}\n`, { mode: 0o600 });
}

/** These keys are worthless, so a copy of the directory works even if it has lost its permissions. */
export function readSecret(path: string): string {
  return readSecretFile(path, { ifExposed: "accept" }).trim();
}
