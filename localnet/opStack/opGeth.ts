import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

import { messageOf } from "../../src/base/runtime/errors.ts";
import { StartError } from "../options.ts";
import type { ClientSetup, ExecutionClient } from "./executionClient.ts";

const OUTPUT_BYTES_MAX = 1024 * 1024;

export function opGeth(command: string): ExecutionClient {
  return {
    name: "op-geth",
    command,
    engineKind: "geth",
    initialize: async ({ dataDir, genesisFile }) => {
      const args = ["init", "--datadir", dataDir, "--state.scheme", "hash", genesisFile];
      await promisify(execFile)(command, args, { maxBuffer: OUTPUT_BYTES_MAX }).catch((error: unknown) => {
        throw new StartError(`op-geth rejected ${genesisFile}: ${messageOf(error)}`);
      });
    },
    argumentsFor,
  };
}

function argumentsFor(setup: ClientSetup): readonly string[] {
  const { folder, dataDir, chainId, jwtFile, host, ports, p2pKey, peers } = setup;
  const config = join(folder, "geth.toml");
  // The flag `--port` would listen on all interfaces.
  const p2p = [`ListenAddr = "${host}:${ports.p2p}"`, `StaticNodes = ${JSON.stringify(peers())}`];
  writeFileSync(config, ["[Node.P2P]", ...p2p, ""].join("\n"));
  return [
    ...["--config", config, "--datadir", dataDir, "--networkid", String(chainId)],
    ...["--syncmode", "full", "--gcmode", "archive", "--state.scheme", "hash", "--ipcdisable"],
    // The database reserves disk space in proportion to this, and more than 1 GB by default.
    ...["--cache", "128"],
    ...["--nodiscover", "--bootnodes", "", "--nat", "none", "--nodekeyhex", p2pKey.slice(2)],
    ...["--http", "--http.addr", host, "--http.port", String(ports.rpc)],
    ...["--http.api", "eth,net,web3,txpool,debug,miner"],
    ...["--ws", "--ws.addr", host, "--ws.port", String(ports.rpc), "--ws.api", "eth", "--ws.origins", "*"],
    ...["--authrpc.addr", host, "--authrpc.port", String(ports.engine), "--authrpc.jwtsecret", jwtFile],
    // By default, a transaction that arrives after block building has started waits for the next block.
    ...["--miner.recommit", "100ms"],
    // Peers gossip transactions, so any sequencer can include any of them.
    "--rollup.disabletxpoolgossip=false",
  ];
}
