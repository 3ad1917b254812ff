import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";

import { SigningKey } from "ethers";

import { toHex } from "../../src/base/codec/hex.ts";
import { createRpc, type Rpc } from "../../src/base/http/rpcClient.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { writeSecret } from "../layout.ts";
import type { Binaries } from "../options.ts";
import type { Processes } from "../processes.ts";
import { createService, type Service } from "../service.ts";
import { executionClientOf } from "./binaries.ts";
import type { ClientSetup, ExecutionClient } from "./executionClient.ts";

/** The ports that a set's services listen on. */
export interface SetPorts {
  readonly rpc: number;
  readonly engine: number;
  readonly p2p: number;
  readonly node: number;
  readonly sidecar: number;
  /** The sidecar's port for other checkers. */
  readonly peers: number;
}

export const PORTS_PER_SET = 6;

/** An execution client with its op-node. */
export interface NodeSet {
  readonly name: string;
  readonly isSequencer: boolean;
  readonly ports: SetPorts;
  /** The public RPC endpoint, which also accepts WebSocket connections. */
  readonly rpcUrl: string;
  /** The execution client's authenticated port. */
  readonly engineUrl: string;
  readonly jwtFile: string;
  readonly nodeUrl: string;
  /** The URL at which op-node calls its sidecar. */
  readonly sidecarUrl: string;
  readonly genesisFile: string;
  readonly rollupFile: string;
  /** The execution client's peer-to-peer identity and address. */
  readonly enode: string;
  readonly rpc: Rpc;
  readonly node: Rpc;
  /** `geth` is the execution client, whichever program that is. */
  readonly services: { readonly geth: Service; readonly node: Service };
  readonly links: Links;
  /** Resets the execution client's database to genesis. The client must be stopped. */
  reset(): Promise<void>;
}

/** How a set's services are set up, and how they reach each other. Changes apply when a service next starts. */
export interface Links {
  /** The execution client's authenticated port. */
  engine: string;
  /** Where the other checkers reach this one. */
  peers: string;
  /** Maps the URL of a remote service (L1, Crema or another checker), for example to route it through a proxy. */
  through: (url: string) => string;
  /** Additional sidecar settings. */
  sidecar: Readonly<Record<string, string>>;
  /** Whether a sequencer's op-node asks its sidecar about each block. */
  hasConductor: boolean;
  /** op-node's p2p flags. Without any, p2p is disabled. */
  p2pFlags: readonly string[];
  /** Additional flags for op-node. */
  nodeFlags: readonly string[];
  /** Additional flags for the execution client. */
  clientFlags: readonly string[];
}

export interface SetOptions {
  readonly name: string;
  readonly isSequencer: boolean;
  readonly ports: SetPorts;
  readonly binaries: Binaries;
  readonly processes: Processes;
  /** The chain's data directory. */
  readonly dataDir: string;
  readonly logs: string;
  readonly chainId: number;
  readonly l1Url: string;
  /** The forks of L1, for an op-node that needs them. */
  readonly l1ConfigFile?: string;
  /** How many blocks behind the L1 head a sequencer builds. */
  readonly l1Depth: number;
  /** Whether a sequencer's op-node asks a sidecar about each block. */
  readonly hasSidecar: boolean;
  /** Returns the other sets' enodes. Called when the execution client starts. */
  readonly peers: () => readonly string[];
}

const HOST = "127.0.0.1";
const SECRET_BYTES = 32;
/** Longer than both a standby's delay and Crema's worst-case latency. */
const CONDUCTOR_TIMEOUT = "25s";

/** Creates a set and its secrets. The caller must write the genesis and rollup files before starting it. */
export function createNodeSet(options: SetOptions): NodeSet {
  const { name, ports, dataDir, processes, isSequencer } = options;
  const folder = join(dataDir, name);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const jwtFile = join(folder, "jwt.hex");
  writeSecret(jwtFile, toHex(systemRandom.bytes(SECRET_BYTES)));
  const p2pKey = toHex(systemRandom.bytes(SECRET_BYTES));
  const url = (port: number): string => `http://${HOST}:${port}`;
  const links: Links = {
    engine: url(ports.engine),
    peers: url(ports.peers),
    through: (address) => address,
    sidecar: {},
    hasConductor: options.hasSidecar,
    p2pFlags: [],
    nodeFlags: [],
    clientFlags: [],
  };
  const rpc = createRpc({ url: url(ports.rpc) });
  const node = createRpc({ url: url(ports.node) });
  const files = { genesisFile: join(folder, "genesis.json"), rollupFile: join(folder, "rollup.json"), jwtFile };
  const client = executionClientOf(options.binaries);
  const setup: ClientSetup = {
    ...options,
    ...files,
    folder,
    dataDir: join(folder, client.engineKind),
    host: HOST,
    p2pKey,
  };
  const program = (part: "geth" | "node", args: () => readonly string[], isReady: () => Promise<boolean>): Service =>
    createService(
      processes,
      `${name}.${part}`,
      () => ({
        command: part === "geth" ? client.command : options.binaries.opNode,
        args: args(),
        env: {},
        cwd: folder,
        logFile: join(options.logs, `${name}.${part}.log`),
      }),
      isReady,
    );
  return {
    name,
    isSequencer,
    ports,
    rpc,
    node,
    links,
    ...files,
    rpcUrl: url(ports.rpc),
    engineUrl: url(ports.engine),
    nodeUrl: url(ports.node),
    sidecarUrl: url(ports.sidecar),
    // An enode uses the public key without its format prefix byte.
    enode: `enode://${SigningKey.computePublicKey(p2pKey).slice(4)}@${HOST}:${ports.p2p}`,
    reset: () => {
      rmSync(setup.dataDir, { recursive: true, force: true });
      return client.initialize(setup);
    },
    services: {
      geth: program(
        "geth",
        () => [...client.argumentsFor(setup), ...links.clientFlags],
        async () => (await rpc.call("eth_chainId", [])) !== undefined,
      ),
      node: program(
        "node",
        () => nodeArguments({ ...options, files, links, client }),
        async () => (await node.call("optimism_syncStatus", [])) !== undefined,
      ),
    },
  };
}

interface Start extends SetOptions {
  readonly files: Pick<NodeSet, "jwtFile" | "rollupFile">;
  readonly links: Links;
  readonly client: ExecutionClient;
}

function nodeArguments(start: Start): readonly string[] {
  const { files, ports, links, client, l1Url, l1ConfigFile, isSequencer, l1Depth } = start;
  const conductor = [
    ...["--conductor.enabled", "--conductor.rpc", `http://${HOST}:${ports.sidecar}`],
    ...["--conductor.rpc-timeout", CONDUCTOR_TIMEOUT],
  ];
  return [
    ...["--l1", links.through(l1Url), "--l1.trustrpc", "--l1.beacon.ignore"],
    ...["--l1.http-poll-interval", "500ms", "--l1.epoch-poll-interval", "2s"],
    ...(l1ConfigFile === undefined ? [] : ["--rollup.l1-chain-config", l1ConfigFile]),
    ...["--l2", links.engine, "--l2.jwt-secret", files.jwtFile, "--l2.enginekind", client.engineKind],
    ...["--rollup.config", files.rollupFile],
    ...["--rpc.addr", HOST, "--rpc.port", String(ports.node), "--rpc.enable-admin"],
    ...(links.p2pFlags.length === 0 ? ["--p2p.disable"] : links.p2pFlags),
    ...(isSequencer ? ["--sequencer.enabled", "--sequencer.l1-confs", String(l1Depth)] : []),
    ...(isSequencer && links.hasConductor ? conductor : []),
    ...links.nodeFlags,
  ];
}
