import { execFile } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

import { SigningKey } from "ethers";

import { toHex } from "../../src/base/codec/hex.ts";
import { createRpc, type Rpc } from "../../src/base/http/rpcClient.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { writeSecret } from "../layout.ts";
import { StartError, type Binaries } from "../options.ts";
import type { Processes } from "../processes.ts";
import { createService, type Service } from "../service.ts";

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
  readonly services: { readonly geth: Service; readonly node: Service };
  readonly links: Links;
  /** Resets the execution client's database to genesis. The client must be stopped. */
  reset(): Promise<void>;
}

/** The URLs that a set's services use to reach each other and the outside. Changes apply when a service next starts. */
export interface Links {
  /** The execution client's authenticated port. */
  engine: string;
  /** Where the other checkers reach this one. */
  peers: string;
  /** Maps the URL of a remote service (L1, Crema or another checker), for example to route it through a proxy. */
  through: (url: string) => string;
  /** Additional sidecar settings. */
  sidecar: Readonly<Record<string, string>>;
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
const OUTPUT_BYTES_MAX = 1024 * 1024;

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
  };
  const rpc = createRpc({ url: url(ports.rpc) });
  const node = createRpc({ url: url(ports.node) });
  const files = { genesisFile: join(folder, "genesis.json"), rollupFile: join(folder, "rollup.json"), jwtFile };
  const start = { ...options, folder, files, p2pKey, links };
  const program = (part: "geth" | "node", args: () => readonly string[], isReady: () => Promise<boolean>): Service =>
    createService(
      processes,
      `${name}.${part}`,
      () => ({
        command: part === "geth" ? options.binaries.opGeth : options.binaries.opNode,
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
    reset: () => initialize(options.binaries.opGeth, join(folder, "geth"), files.genesisFile),
    services: {
      geth: program(
        "geth",
        () => gethArguments(start),
        async () => (await rpc.call("eth_chainId", [])) !== undefined,
      ),
      node: program(
        "node",
        () => nodeArguments(start),
        async () => (await node.call("optimism_syncStatus", [])) !== undefined,
      ),
    },
  };
}

interface Start extends SetOptions {
  readonly folder: string;
  readonly files: Pick<NodeSet, "jwtFile" | "rollupFile">;
  readonly p2pKey: string;
  readonly links: NodeSet["links"];
}

function gethArguments({ folder, files, ports, chainId, p2pKey, peers }: Start): readonly string[] {
  const config = join(folder, "geth.toml");
  // Peers gossip transactions, so any sequencer can include any of them.
  writeFileSync(config, `[Node.P2P]\nStaticNodes = ${JSON.stringify(peers())}\n`);
  return [
    ...["--config", config, "--datadir", join(folder, "geth"), "--networkid", String(chainId)],
    ...["--syncmode", "full", "--gcmode", "archive", "--state.scheme", "hash", "--ipcdisable"],
    ...["--nodiscover", "--nat", "none", "--port", String(ports.p2p), "--nodekeyhex", p2pKey.slice(2)],
    ...["--http", "--http.port", String(ports.rpc), "--http.api", "eth,net,web3,txpool,debug"],
    ...["--ws", "--ws.port", String(ports.rpc), "--ws.api", "eth", "--ws.origins", "*"],
    ...["--authrpc.port", String(ports.engine), "--authrpc.jwtsecret", files.jwtFile],
    // By default, a transaction that arrives after block building has started waits for the next block.
    ...["--miner.recommit", "100ms", "--rollup.disabletxpoolgossip=false"],
  ];
}

function nodeArguments({ files, ports, links, l1Url, isSequencer, hasSidecar, l1Depth }: Start): readonly string[] {
  const conductor = [
    ...["--conductor.enabled", "--conductor.rpc", `http://${HOST}:${ports.sidecar}`],
    ...["--conductor.rpc-timeout", CONDUCTOR_TIMEOUT],
  ];
  return [
    ...["--l1", links.through(l1Url), "--l1.trustrpc", "--l1.beacon.ignore"],
    ...["--l1.http-poll-interval", "500ms", "--l1.epoch-poll-interval", "2s"],
    ...["--l2", links.engine, "--l2.jwt-secret", files.jwtFile, "--rollup.config", files.rollupFile],
    ...["--rpc.addr", HOST, "--rpc.port", String(ports.node), "--rpc.enable-admin", "--p2p.disable"],
    ...(isSequencer ? ["--sequencer.enabled", "--sequencer.l1-confs", String(l1Depth)] : []),
    ...(isSequencer && hasSidecar ? conductor : []),
  ];
}

async function initialize(opGeth: string, folder: string, genesisFile: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  const args = ["init", "--datadir", folder, "--state.scheme", "hash", genesisFile];
  await promisify(execFile)(opGeth, args, { maxBuffer: OUTPUT_BYTES_MAX }).catch((error: unknown) => {
    throw new StartError(`op-geth rejected ${genesisFile}: ${messageOf(error)}`);
  });
}
