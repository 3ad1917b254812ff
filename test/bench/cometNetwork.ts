/** Four CometBFT validators on loopback, tuned for speed, and a client that does as little as it can. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

import { WebSocket, type RawData } from "ws";
import * as z from "zod";

import type { BringUp } from "../../localnet/network.ts";
import { freePorts } from "../../localnet/ports.ts";
import { get, untilReady } from "../../localnet/ready.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { every } from "../../src/base/runtime/every.ts";
import { LOST_MS, NUMBER_BYTES, type Outcome, type Subject } from "./load.ts";

export const VALIDATORS = 4;
const HOST = "127.0.0.1";
const UNLIMITED_RATE = 2_000_000_000;
/** Base64 has four characters for three bytes. */
const NUMBER_CHARACTERS = (NUMBER_BYTES / 3) * 4;

/** By section and name in `config.toml`. The application does nothing, nothing is indexed, and nobody waits. */
const TUNING = {
  ".proxy_app": "noop",
  ".log_level": "error",
  "rpc.pprof_laddr": "",
  "rpc.experimental_subscription_buffer_size": 10_000,
  "rpc.experimental_websocket_write_buffer_size": 100_000,
  "p2p.addr_book_strict": false,
  "p2p.allow_duplicate_ip": true,
  "p2p.pex": false,
  "p2p.flush_throttle_timeout": "1ms",
  "p2p.max_packet_msg_payload_size": 65_536,
  "p2p.send_rate": UNLIMITED_RATE,
  "p2p.recv_rate": UNLIMITED_RATE,
  "mempool.recheck": false,
  "mempool.size": 20_000,
  "mempool.max_txs_bytes": 32_000_000,
  "mempool.cache_size": 200_000,
  "consensus.timeout_commit": "0s",
  "consensus.peer_gossip_sleep_duration": "5ms",
  "consensus.create_empty_blocks": false,
  "storage.discard_abci_responses": true,
  "tx_index.indexer": "null",
};

export type Settings = Readonly<Record<string, string | number | boolean>>;

export interface CometNetwork extends Subject {
  readonly version: string;
}

export async function startComet(
  binary: string,
  changes: Settings,
  { layout, processes }: Pick<BringUp, "layout" | "processes">,
): Promise<CometNetwork> {
  const run = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(binary, args, { env: { ...process.env, CMTHOME: layout.dataDir } })).stdout.trim();
  const version = await run("version");
  await run("testnet", "--v", String(VALIDATORS), "--o", layout.dataDir, "--populate-persistent-peers=false");
  const ports = await freePorts(2 * VALIDATORS);
  const addressOf = (index: number): string => `${HOST}:${String(ports[index])}`;
  const nodes = await Promise.all(
    Array.from({ length: VALIDATORS }, async (_, index) => {
      const name = `node${String(index)}`;
      const home = join(layout.dataDir, name);
      const env = { ...process.env, CMTHOME: home };
      const id = (await promisify(execFile)(binary, ["show-node-id"], { env })).stdout.trim();
      return { name, home, id, p2p: addressOf(2 * index), rpc: addressOf(2 * index + 1) };
    }),
  );
  const started = nodes.map(({ name, home, p2p, rpc }, index) => {
    const file = join(home, "config", "config.toml");
    // Only one side dials, because two nodes that dial each other at once drop both connections for seconds.
    const peers = nodes.slice(0, index).map((peer) => `${peer.id}@${peer.p2p}`);
    const own = { "p2p.laddr": `tcp://${p2p}`, "rpc.laddr": `tcp://${rpc}`, "p2p.persistent_peers": peers.join(",") };
    writeFileSync(file, configured(readFileSync(file, "utf8"), { ...TUNING, ...changes, ...own }));
    const logFile = join(layout.logs, `${name}.log`);
    return { rpc, spec: { name, command: binary, args: ["start", "--home", home], env: {}, cwd: home, logFile } };
  });
  const running = [];
  for (const { rpc, spec } of started) {
    const managed = processes.start(spec);
    await untilReady(managed, async () => (await get(`http://${rpc}/health`)).isOk);
    running.push({ rpc, managed });
  }
  for (const { rpc, managed } of running) await untilReady(managed, () => hasBlock(rpc));
  const submit = await openClient(nodes.map(({ rpc }) => rpc));
  return { version, groups: running.map(({ managed }) => managed.pid), submit };
}

/** Throws if a setting does not exist, because a comparison with an untuned network would be unfair. */
export function configured(toml: string, settings: Settings): string {
  const left = new Map(Object.entries(settings));
  let section = "";
  const lines = toml.split("\n").map((line) => {
    section = /^\[(.+)\]$/.exec(line)?.[1] ?? section;
    const name = /^([\w-]+) =/.exec(line)?.[1] ?? "";
    const value = left.get(`${section}.${name}`);
    left.delete(`${section}.${name}`);
    return value === undefined ? line : `${name} = ${JSON.stringify(value)}`;
  });
  if (left.size > 0) throw new Error(`this version of CometBFT has no setting ${[...left.keys()].join(", ")}`);
  return lines.join("\n");
}

const status = z.object({
  result: z.object({ sync_info: z.object({ latest_block_height: z.string(), catching_up: z.boolean() }) }),
});

async function hasBlock(rpc: string): Promise<boolean> {
  const { sync_info: info } = status.parse(await (await fetch(`http://${rpc}/status`)).json()).result;
  return !info.catching_up && info.latest_block_height !== "0";
}

const block = z.object({ block: z.object({ data: z.object({ txs: z.array(z.string()).nullable() }) }) });
/** A validator that is stopping sends an error instead. */
const event = z.object({ result: z.object({ data: z.object({ value: block }).optional() }).optional() });
const failure = z.object({ id: z.number(), error: z.unknown() });

const textOf = (data: RawData): string => (Buffer.isBuffer(data) ? data.toString() : "");

/** Submits over one WebSocket for each validator. It watches the blocks of only one, and verifies nothing. */
async function openClient(addresses: readonly string[]): Promise<Subject["submit"]> {
  const pending = new Map<number, { readonly atMs: number; readonly settle: (outcome: Outcome) => void }>();
  const finish = (number: number, outcome: Outcome): void => {
    pending.get(number)?.settle(outcome);
    pending.delete(number);
  };
  const sockets = await Promise.all(addresses.map(connect));
  for (const socket of sockets) {
    socket.on("message", (data) => {
      const text = textOf(data);
      if (text.includes('"error"')) finish(failure.parse(JSON.parse(text)).id, "refused");
    });
  }
  const watcher = await connect(expectPresent(addresses[0], "a validator"));
  watcher.send(JSON.stringify({ jsonrpc: "2.0", id: 0, method: "subscribe", params: ["tm.event='NewBlock'"] }));
  await once(watcher, "message");
  watcher.on("message", (data) => {
    for (const text of event.parse(JSON.parse(textOf(data))).result?.data?.value.block.data.txs ?? []) {
      finish(Buffer.from(text.slice(0, NUMBER_CHARACTERS), "base64").readUIntBE(0, NUMBER_BYTES), "final");
    }
  });
  every(systemClock, 1_000, () => {
    for (const [number, { atMs }] of pending) {
      if (systemClock.monotonicMs() - atMs < LOST_MS) return;
      finish(number, "lost");
    }
  });
  return (number, data, settle) => {
    pending.set(number, { atMs: systemClock.monotonicMs(), settle });
    const call = `"method":"broadcast_tx_async","params":["${data.toString("base64")}"]`;
    sockets[number % sockets.length]?.send(`{"jsonrpc":"2.0","id":${String(number)},${call}}`);
  };
}

async function connect(address: string): Promise<WebSocket> {
  // A mask of zeros spares both sides a pass over the data.
  const options = { perMessageDeflate: false, skipUTF8Validation: true, generateMask: (mask: Buffer) => mask.fill(0) };
  const socket = new WebSocket(`ws://${address}/websocket`, options);
  await once(socket, "open");
  socket.on("error", (error) => {
    console.error(`${address}: ${error.message}`);
  });
  return socket;
}
