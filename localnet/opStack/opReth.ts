import { execFile } from "node:child_process";
import { promisify } from "node:util";

import { messageOf } from "../../src/base/runtime/errors.ts";
import { StartError } from "../options.ts";
import type { ClientSetup, ExecutionClient } from "./executionClient.ts";

const OUTPUT_BYTES_MAX = 1024 * 1024;

export function opReth(command: string): ExecutionClient {
  return {
    name: "op-reth",
    command,
    engineKind: "reth",
    initialize: async (setup) => {
      const args = ["init", ...commonArguments(setup)];
      await promisify(execFile)(command, args, { maxBuffer: OUTPUT_BYTES_MAX }).catch((error: unknown) => {
        throw new StartError(`op-reth rejected ${setup.genesisFile}: ${messageOf(error)}`);
      });
    },
    argumentsFor,
  };
}

function commonArguments({ dataDir, genesisFile }: ClientSetup): readonly string[] {
  // By default, op-reth also logs to files in the user's home.
  return ["--chain", genesisFile, "--datadir", dataDir, "--log.file.max-files", "0", "--color", "never"];
}

function argumentsFor(setup: ClientSetup): readonly string[] {
  const { jwtFile, host, ports, p2pKey, peers } = setup;
  const enodes = peers();
  return [
    ...["node", ...commonArguments(setup), "--ipcdisable"],
    ...["--disable-discovery", "--nat", "none", "--no-persist-peers", "--netrestrict", `${host}/32`],
    ...["--addr", host, "--port", String(ports.p2p), "--p2p-secret-key-hex", p2pKey.slice(2)],
    ...(enodes.length === 0 ? [] : ["--trusted-peers", enodes.join(",")]),
    ...["--http", "--http.addr", host, "--http.port", String(ports.rpc)],
    ...["--http.api", "eth,net,web3,txpool,debug,miner"],
    // HTTP and WebSocket can share a port only if they serve the same APIs.
    ...["--ws", "--ws.addr", host, "--ws.port", String(ports.rpc), "--ws.api", "eth,net,web3,txpool,debug,miner"],
    ...["--authrpc.addr", host, "--authrpc.port", String(ports.engine), "--authrpc.jwtsecret", jwtFile],
    // By default, a transaction that arrives after block building has started waits for the next block.
    ...["--builder.interval", "200ms"],
    // The tests check the order of old blocks again, which needs their state.
    ...["--rpc.eth-proof-window", "1000"],
    // The default is 4 GB, and several clients share this machine.
    ...["--engine.cross-block-cache-size", "64"],
  ];
}
