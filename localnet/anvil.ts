import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";

import { createRpc, type Rpc } from "../src/base/http/rpcClient.ts";
import { MissingPartError } from "../src/base/program/missingPart.ts";
import { expectPresent } from "../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../src/base/runtime/clock.ts";
import { writeFileDurably } from "../src/base/storage/durableFile.ts";
import { L1_BLOCK_SECONDS } from "./localCluster.ts";
import { type Managed, type Processes } from "./processes.ts";
import { untilReady } from "./ready.ts";

export interface AnvilOptions {
  readonly dataDir: string;
  readonly chainId: number;
  /** The block interval. If unset, anvil mines one block per transaction until `mineEvery` is called. */
  readonly blockTimeSeconds?: number;
  /** Whether an external sequencer triggers mining once setup is complete. */
  readonly isSequenced?: boolean;
  /** How far in the past the first block's timestamp is. */
  readonly behindSeconds?: number;
  /** Defaults to a free port. */
  readonly port?: number;
  /** The name of the process and its files. Defaults to `l1`. */
  readonly name?: string;
  /** Defaults to the latest hardfork. */
  readonly hardfork?: string;
  /** How many blocks the finalized block trails the head by. */
  readonly finalityBlocks?: number;
}

/** An L1 node on this machine. */
export interface LocalL1 {
  readonly process: Managed;
  readonly url: string;
}

/** The first account deploys and mints. The second is the web page's development wallet. */
const ACCOUNTS = 2;
/** Kept small so that the production finality rule works on a brand-new chain. */
const FINALITY_BLOCKS = 2;
/** The minimum interval between state saves. It is shorter than the time to finality. */
const SAVE_MS = 500;
/** The pause after a save, as a multiple of the time that the save took. */
const SAVE_PAUSE_FACTOR = 10;

/** Returns the path of the anvil binary that npm installed for this platform. */
export function anvilBinary(): string {
  const require = createRequire(import.meta.url);
  const arch = process.arch === "x64" ? "amd64" : process.arch;
  const name = `@foundry-rs/anvil-${process.platform}-${arch}`;
  const file = process.platform === "win32" ? "anvil.exe" : "anvil";
  try {
    // Resolve through the wrapper package, because npm may nest the platform packages under it.
    const wrapper = createRequire(require.resolve("@foundry-rs/anvil/package.json"));
    const binary = join(dirname(wrapper.resolve(`${name}/package.json`)), "bin", file);
    if (existsSync(binary)) return binary;
  } catch {
    // Fall through to the error below.
  }
  throw new MissingPartError(name);
}

/** Starts a development L1 in a separate process and waits until it is listening. */
export async function startAnvil(processes: Processes, options: AnvilOptions): Promise<LocalL1> {
  const { name = "l1" } = options;
  const logFile = join(options.dataDir, "logs", `${name}.log`);
  const before = existsSync(logFile) ? readFileSync(logFile, "utf8").length : 0;
  const managed = processes.start({
    name,
    command: anvilBinary(),
    get args() {
      return anvilArguments(options, stateFile(options.dataDir, name));
    },
    env: {},
    cwd: options.dataDir,
    logFile,
  });
  const loggedPort = (): string | undefined =>
    /Listening on \S+:(\d+)/.exec(readFileSync(logFile, "utf8").slice(before))?.[1];
  await untilReady(managed, () => Promise.resolve(loggedPort() !== undefined));
  return { process: managed, url: `http://127.0.0.1:${expectPresent(loggedPort(), "anvil's port")}` };
}

function anvilArguments(options: AnvilOptions, state: string): readonly string[] {
  const { finalityBlocks = FINALITY_BLOCKS, hardfork, behindSeconds = 0 } = options;
  // A restored chain is already set up, and takes its time from its latest block.
  const isRestored = existsSync(state);
  const isWaiting = isRestored && options.isSequenced === true;
  const blockTime = options.blockTimeSeconds ?? (isRestored && !isWaiting ? L1_BLOCK_SECONDS : undefined);
  const begin = Math.floor(systemClock.wallMs() / 1_000) - behindSeconds;
  return [
    ...["--port", String(options.port ?? 0), "--chain-id", String(options.chainId)],
    ...["--accounts", String(ACCOUNTS), "--balance", "1000000"],
    // `finalized` is two of these epochs below the newest block.
    ...["--slots-in-an-epoch", String(finalityBlocks / 2), "--state", state],
    ...(hardfork === undefined ? [] : ["--hardfork", hardfork]),
    ...(isRestored ? [] : ["--timestamp", String(begin)]),
    ...(blockTime === undefined ? [] : ["--block-time", String(blockTime)]),
    ...(isWaiting ? ["--no-mining"] : []),
  ];
}

/** Returns the file that anvil restores its state from after a restart. */
export function stateFile(dataDir: string, name: string): string {
  return join(dataDir, `${name}-state.json`);
}

/** Saves a chain's state atomically. anvil can save it too, but leaves a truncated file if killed mid-write. */
export async function saveState(rpc: Rpc, file: string, signal: AbortSignal): Promise<void> {
  const state = String(await rpc.call("anvil_dumpState", []));
  // On a graceful shutdown, anvil writes its final state itself.
  if (signal.aborted) return;
  writeFileDurably(file, gunzipSync(Buffer.from(state.slice(2), "hex")));
}

/** Saves a chain's state periodically so that a killed node can restart without losing finalized blocks. */
export async function keepState({ process, url }: LocalL1, dataDir: string, signal: AbortSignal): Promise<void> {
  const file = stateFile(dataDir, process.spec.name);
  const rpc = createRpc({ url });
  do {
    const startedMs = systemClock.monotonicMs();
    // Ignore failures, because a killed node is restarted shortly.
    await saveState(rpc, file, signal).catch(() => undefined);
    // Back off as the state grows, so that saving it does not hog the machine.
    await sleep(systemClock, Math.max(SAVE_MS, SAVE_PAUSE_FACTOR * (systemClock.monotonicMs() - startedMs)));
  } while (!signal.aborted);
}
