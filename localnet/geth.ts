import { execFile } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

import { encryptKeystoreJson, parseEther, toQuantity, Wallet } from "ethers";
import * as z from "zod";

import { sleep, systemClock } from "../src/base/runtime/clock.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import type { L1Client } from "../src/l1/rpc/l1Client.ts";
import type { LocalL1 } from "./anvil.ts";
import type { DevChain } from "./devChain.ts";
import { gethConfigAt } from "./l1Fork.ts";
import type { L1Fork } from "./options.ts";
import { ProcessError, type Processes } from "./processes.ts";
import { get, untilReady } from "./ready.ts";

export interface GethOptions {
  readonly binary: string;
  readonly dataDir: string;
  readonly chainId: number;
  readonly blockSeconds: number;
  readonly port: number;
  /** Applies to a new chain. Defaults to the forks of geth's developer mode. */
  readonly fork?: L1Fork | undefined;
}

const POLL_MS = 250;
const GENESIS_FILE = "genesis.json";
/** The local chain's block gas limit matches Ethereum's, which has room for the largest contract under either fork. */
const BLOCK_GAS = 60_000_000;
const OUTPUT_BYTES_MAX = 1024 * 1024;

const genesisSchema = z.looseObject({ config: z.looseObject({}), alloc: z.record(z.string(), z.unknown()) });

/**
 * Starts geth in developer mode, in which a single node produces blocks but otherwise behaves as in production. The
 * finalized block is the latest one whose number is a multiple of 32.
 */
export async function startGeth(processes: Processes, options: GethOptions): Promise<LocalL1> {
  const { binary, chainId, port } = options;
  const folder = join(options.dataDir, "geth");
  const run = (...args: string[]): Promise<{ stdout: string }> =>
    promisify(execFile)(binary, args, { maxBuffer: OUTPUT_BYTES_MAX }).catch((error: unknown) => {
      throw new ProcessError(`could not run ${binary} as geth: ${messageOf(error)}`);
    });
  // Reuse the chain from an earlier run, if there is one.
  if (!existsSync(join(folder, GENESIS_FILE))) await createChain(folder, options, run);
  const managed = processes.start({
    name: "l1",
    command: binary,
    args: [
      ...["--dev", "--dev.period", String(options.blockSeconds), "--datadir", folder],
      // These flags make geth write all state to disk, so killing it loses nothing.
      ...["--gcmode", "archive", "--state.scheme", "hash"],
      ...["--networkid", String(chainId), "--miner.gaslimit", String(BLOCK_GAS), "--ipcdisable"],
      ...["--http", "--http.port", String(port), "--http.api", "eth,net,web3,txpool"],
      // The page reads L1 from the browser. Only local pages may, because the development account is unlocked.
      ...["--http.corsdomain", "http://127.0.0.1:*,http://localhost:*"],
    ],
    env: {},
    cwd: options.dataDir,
    logFile: join(options.dataDir, "logs", "l1.log"),
  });
  const url = `http://127.0.0.1:${String(port)}`;
  // Any response will do.
  await untilReady(managed, () => get(url).then(() => true));
  return { process: managed, url };
}

async function createChain(
  folder: string,
  { chainId, fork }: GethOptions,
  run: (...args: string[]) => Promise<{ stdout: string }>,
): Promise<void> {
  // geth uses the first account in its keystore as the developer account, and signs for it.
  const { address, privateKey } = Wallet.createRandom();
  mkdirSync(join(folder, "keystore"), { recursive: true });
  writeFileSync(
    join(folder, "keystore", "bank.json"),
    await encryptKeystoreJson({ address, privateKey }, "", { scrypt: { N: 2 } }),
  );
  const genesis = genesisSchema.parse(JSON.parse((await run("--dev", "dumpgenesis")).stdout));
  const alloc = { ...genesis.alloc, [address]: { balance: toQuantity(parseEther("1000000")) } };
  const file = join(folder, GENESIS_FILE);
  const config = fork === undefined ? genesis.config : gethConfigAt(fork, genesis.config);
  const own = { ...genesis, config: { ...config, chainId }, alloc, gasLimit: toQuantity(BLOCK_GAS) };
  writeFileSync(file, JSON.stringify(own));
  await run("init", "--datadir", folder, "--state.scheme", "hash", file);
}

/** geth mines at its own pace, so `mine` only waits for the current head to be finalized. */
export function gethChain(l1: L1Client): DevChain {
  const now = (): Promise<void> => Promise.resolve();
  return {
    mineEvery: now,
    skip: now,
    mine: async () => {
      const { number } = await l1.latestBlock();
      while (((await l1.finalizedBlock())?.number ?? 0n) < number) await sleep(systemClock, POLL_MS);
    },
    clientVersion: async () => String(await l1.provider.send("web3_clientVersion", [])),
  };
}
