import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { toHex } from "../../src/base/codec/hex.ts";
import { signEd25519 } from "../../src/base/crypto/ed25519.ts";
import { toHash, type Hash } from "../../src/base/crypto/hash.ts";
import { urlBelow } from "../../src/base/http/httpAddress.ts";
import { programFile } from "../../src/base/program/installation.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import * as Entry from "../../src/opstack/chain/entry.ts";
import * as Settings from "../../src/opstack/chain/settings.ts";
import { ENTRIES_2 } from "../../src/opstack/chain/switches.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import type { Client } from "../../src/sdk/client.ts";
import { submitterOf } from "../../src/sdk/transactions/lease.ts";
import { writeSecret, type Layout } from "../layout.ts";
import type { LocalLease } from "../leases.ts";
import type { Processes } from "../processes.ts";
import { respondsAt } from "../ready.ts";
import { createService, type Service } from "../service.ts";
import { ROOT } from "../tools.ts";
import type { ChainSpec } from "./genesis.ts";
import type { NodeSet } from "./nodeSet.ts";

/** The Crema network that confirms a chain's blocks. */
export interface CremaSide {
  readonly networkFile: string;
  readonly genesisHash: Hash;
  readonly client: Client;
  /** Bandwidth for the chain's namespace. */
  readonly lease: LocalLease | undefined;
}

/** The Ed25519 key of a chain owner or a checker. */
export interface Key {
  readonly seed: Uint8Array;
  readonly publicKey: Uint8Array;
}

const HOST = "127.0.0.1";
const SEED_BYTES = 32;
const SIGNATURES = 2;

export function createKey(): Key {
  const seed = systemRandom.bytes(SEED_BYTES);
  return { seed, publicKey: submitterOf(seed) };
}

export interface SidecarOptions {
  readonly processes: Processes;
  readonly layout: Pick<Layout, "dataDir" | "logs">;
  readonly crema: CremaSide;
  /** The L1 of the OP Stack chain. */
  readonly l1Url: string;
  /** How many blocks behind the L1 head the sequencers build. */
  readonly l1Depth: number;
  readonly owner: Key;
  readonly key: Key;
  /** All sets of the chain. */
  readonly sets: () => readonly NodeSet[];
}

/** Creates the service that runs `crema op-sidecar run` next to an op-node. */
export function createSidecar(set: NodeSet, options: SidecarOptions): Service {
  const { processes, layout, crema, l1Url, l1Depth, owner, key, sets } = options;
  const { name, ports, links } = set;
  const folder = join(layout.dataDir, name);
  const keyFile = join(folder, "checker.key");
  writeSecret(keyFile, toHex(key.seed));
  const [configFile, networkFile] = [join(folder, "sidecar.json"), join(folder, "network.json")];
  const leaseKeyFile = join(folder, "lease.key");
  if (crema.lease !== undefined) writeSecret(leaseKeyFile, toHex(crema.lease.seed));
  return createService(
    processes,
    `${name}.sidecar`,
    () => {
      const others = sets().filter((other) => other.name !== name);
      const network = readFileSync(crema.networkFile, "utf8").replaceAll(/http:[^"]+/g, links.through);
      writeFileSync(networkFile, network);
      const config = {
        network: networkFile,
        owner: toHex(owner.publicKey),
        opNodeUrl: set.nodeUrl,
        engineUrl: links.engine,
        engineJwtFile: set.jwtFile,
        l1Url: links.through(l1Url),
        l1Confirmations: l1Depth - 1,
        keyFile,
        sequencer: set.isSequencer,
        rpcPort: ports.sidecar,
        peerHost: HOST,
        peerPort: ports.peers,
        peers: others.map((other) => `${other.name}=${links.through(other.links.peers)}`),
        ...(crema.lease !== undefined && { leaseId: String(crema.lease.id), leaseKeyFile }),
        logLevel: "debug",
        ...links.sidecar,
      };
      writeFileSync(configFile, `${JSON.stringify(config, null, 2)}\n`);
      return {
        command: process.execPath,
        args: [programFile("src/cli/main"), "op-sidecar", "run", "--config", configFile],
        env: {},
        cwd: ROOT,
        logFile: join(layout.logs, `${name}.sidecar.log`),
      };
    },
    respondsAt(urlBelow(set.sidecarUrl, "/status")),
  );
}

/** The first settings of a chain: all sets check each other, and the chain begins at its genesis. */
export function firstSettings(
  spec: ChainSpec,
  genesisHash: string,
  /** The checkers' keys, by name. */
  checkers: ReadonlyMap<string, Key>,
  changes: Partial<Settings.Settings> = {},
): Settings.Settings {
  return Settings.parse({
    serial: 1,
    signatures: Math.min(SIGNATURES, checkers.size),
    checkers: [...checkers].map(([name, { publicKey }]) => ({ name, key: toHex(publicKey) })),
    forks: { ...spec.forks, [ENTRIES_2]: 0 },
    continueFrom: { number: 0, hash: toHash(genesisHash) },
    ...changes,
  });
}

/** Signs the settings as the chain's owner, submits them, and waits for confirmation. */
export async function publishSettings(
  { client, genesisHash }: Pick<CremaSide, "client" | "genesisHash">,
  chainId: number,
  owner: Key,
  settings: Settings.Settings,
): Promise<void> {
  const namespace = NamespaceId(BigInt(chainId));
  const bytes = Settings.encode(settings);
  const signature = signEd25519(owner.seed, Entry.settingsMessage({ genesis: genesisHash, namespace }, bytes));
  await client.submit(namespace, Entry.encode({ kind: "settings", signature, counter: 0, settings: bytes }));
}
