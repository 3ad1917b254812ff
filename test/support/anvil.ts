import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";

import { JsonRpcProvider, Network, toQuantity } from "ethers";

import { anvilBinary } from "../../localnet/anvil.ts";

export const CHAIN_ID = 31_337;
/** anvil's first development account. */
export const FIRST_KEY = "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";

const FUNDS_WEI = 10n ** 20n;

export interface AnvilOptions {
  /** Mines a block per transaction, which is the default. Otherwise blocks come from `mine` or `blockTime`. */
  readonly automine?: boolean;
  /** Seconds. */
  readonly blockTime?: number;
  /** A block is safe after this many blocks, and finalized after twice as many. Defaults to 1. */
  readonly slotsInEpoch?: number;
  readonly chainId?: number;
}

type AnvilProcess = ChildProcessByStdio<null, Readable, null>;

/** A real L1 node in a process of its own. */
export class Anvil {
  readonly url: string;
  readonly provider: JsonRpcProvider;
  readonly #child: AnvilProcess;

  constructor(child: AnvilProcess, url: string, chainId: number) {
    this.#child = child;
    this.url = url;
    this.provider = new JsonRpcProvider(url, Network.from(chainId), {
      staticNetwork: true,
      pollingInterval: 50,
      cacheTimeout: -1,
      // Otherwise ethers holds each request back for 10 ms, in the hope of a batch.
      batchMaxCount: 1,
    });
  }

  rpc(method: string, params: readonly unknown[] = []): Promise<unknown> {
    return this.provider.send(method, [...params]);
  }

  async mine(blocks = 1): Promise<void> {
    for (let block = 0; block < blocks; block++) await this.rpc("evm_mine");
  }

  /** Gives an account 100 ether. */
  async fund(address: string): Promise<void> {
    await this.rpc("anvil_setBalance", [address, toQuantity(FUNDS_WEI)]);
  }

  /** Moves the clock forward, and mines a block that shows it. */
  async skip(seconds: number): Promise<void> {
    await this.rpc("evm_increaseTime", [seconds]);
    await this.mine();
  }

  async setMining({ automine = true, blockTime }: AnvilOptions): Promise<void> {
    await this.rpc("evm_setAutomine", [automine && blockTime === undefined]);
    if (blockTime !== undefined) await this.rpc("evm_setIntervalMining", [blockTime]);
  }

  /** Until `thaw`, the node accepts connections but never responds. */
  freeze(): void {
    this.#child.kill("SIGSTOP");
  }

  thaw(): void {
    this.#child.kill("SIGCONT");
  }

  /** Returns a function that takes the chain back to its present state, once, and empties the mempool. */
  async snapshot(): Promise<() => Promise<void>> {
    const id = await this.rpc("evm_snapshot");
    const baseFee = (await this.provider.getBlock("pending"))?.baseFeePerGas ?? 0n;
    return async () => {
      this.thaw();
      if ((await this.rpc("evm_revert", [id])) !== true) throw new Error("anvil has lost its snapshot");
      // A snapshot covers neither of these.
      await this.rpc("anvil_dropAllTransactions");
      await this.rpc("anvil_setNextBlockBaseFeePerGas", [toQuantity(baseFee)]);
    };
  }

  async stop(): Promise<void> {
    this.provider.destroy();
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}

/** Starts an empty chain with the two funded accounts of a local network. */
export async function startAnvil(options: AnvilOptions = {}): Promise<Anvil> {
  const { chainId = CHAIN_ID, slotsInEpoch = 1 } = options;
  // anvil chooses the port, so that parallel tests cannot race for one.
  const settings = { port: 0, accounts: 2, balance: 1_000_000, "chain-id": chainId, "slots-in-an-epoch": slotsInEpoch };
  const args = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
  const child = spawn(anvilBinary(), args, { stdio: ["ignore", "pipe", "ignore"] });
  const kill = (): void => void child.kill("SIGKILL");
  process.once("exit", kill);
  child.once("exit", () => process.off("exit", kill));
  const anvil = new Anvil(child, `http://${await listeningAddress(child)}`, chainId);
  await anvil.rpc("anvil_setLoggingEnabled", [false]);
  await anvil.setMining(options);
  return anvil;
}

function listeningAddress(child: AnvilProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let output = "";
    child.stdout.on("data", function read(chunk: Buffer) {
      output += chunk.toString();
      const address = /Listening on (\S+)\n/.exec(output)?.[1];
      if (address === undefined) return;
      child.stdout.off("data", read).resume();
      resolve(address);
    });
    child.once("error", reject);
    child.once("exit", (code) => reject(new Error(`anvil exited with ${String(code)}: ${output}`)));
  });
}
