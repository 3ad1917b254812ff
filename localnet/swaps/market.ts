import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { Wallet } from "ethers";

import { programFile } from "../../src/base/program/installation.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { remoteLightClientAt } from "../../src/l1/contracts.ts";
import { CLIENT_AGE_MAX } from "../../src/sdk/swaps/contract.ts";
import { openChain } from "../l1Node.ts";
import { writeSecret, type Layout } from "../layout.ts";
import { bringUp, type BringUp, type LocalNetwork } from "../network.ts";
import { StartError } from "../options.ts";
import { freePorts } from "../ports.ts";
import type { Processes } from "../processes.ts";
import { respondsAt } from "../ready.ts";
import { createService, type Service } from "../service.ts";
import { ROOT } from "../tools.ts";
import { createChain, type LocalChain } from "./chain.ts";

/** Two chains on a Crema network, and a market maker that swaps between them. */
export interface Market {
  readonly network: LocalNetwork;
  readonly chains: readonly [LocalChain, LocalChain];
  readonly marketMaker: MarketMaker;
  /** Accounts with tokens on both chains. */
  readonly takers: readonly Wallet[];
}

export interface MarketMaker {
  readonly service: Service;
  /** The URL at which takers request quotes. */
  readonly url: string;
  readonly address: string;
  readonly configFile: string;
}

const CHAINS = [
  { name: "chain-a", chainId: 901_001 },
  { name: "chain-b", chainId: 901_002 },
] as const;
const LIVE_TIMEOUT_MS = 180_000;
const POLL_MS = 250;
/** One account is for the demo's taker. The others let the user run a taker and a market maker. */
const DEMO = { takers: 3, isDurable: true };
const SPREAD_BASIS_POINTS = 10;
/** Long enough that few swaps wait for a handover, but short enough to show refunds, which require one. */
export const MARKET_EPOCH_BLOCKS = 300;

/**
 * Starts a network, two chains and a market maker, and waits until swaps are possible. `takers` is the number of funded
 * accounts.
 */
export async function openMarket(
  options: Omit<BringUp, "onPrepared" | "remoteClients">,
  { takers, isDurable }: { readonly takers: number; readonly isDurable: boolean } = DEMO,
): Promise<Market> {
  const { processes, progress, layout, signal } = options;
  const createKey = (): Wallet => new Wallet(Wallet.createRandom().privateKey);
  const [maker, accounts] = [createKey(), Array.from({ length: takers }, createKey)];
  const chains: LocalChain[] = [];
  const network = await bringUp({
    ...options,
    onPrepared: async ({ book: l1Book, relayer }) => {
      progress.step("starting two chains and deploying the contracts");
      const common = { processes, layout, l1Book, isDurable, relayer: relayer.address, traders: [maker, ...accounts] };
      chains.push(...(await Promise.all(CHAINS.map((chain) => createChain({ ...common, ...chain })))));
    },
    remoteClients: () =>
      chains.map(({ bookFile, rpcUrl }) => ({ addressBook: bookFile, urls: [rpcUrl], feeCeilingGwei: "100" })),
  });
  const [first, second] = chains;
  const pair = [expectPresent(first, "the first chain"), expectPresent(second, "the second chain")] as const;
  progress.step("waiting until Crema confirms the blocks of both chains");
  await Promise.all(pair.map(({ sequencer }) => sequencer.start()));
  progress.step("waiting until the relayer has proven L1's state to both chains");
  await Promise.all(pair.map((chain) => untilLive(chain, signal)));
  progress.step("starting the market maker");
  const marketMaker = await createMarketMaker(processes, layout, maker, pair);
  await marketMaker.service.start();
  progress.step();
  return { network, chains: pair, marketMaker, takers: accounts };
}

/** A remote light client is frozen until the relayer has proven L1's state to it. */
async function untilLive({ name, chainId, rpcUrl, book }: LocalChain, signal: AbortSignal): Promise<void> {
  const client = openChain(rpcUrl, chainId);
  const lightClient = remoteLightClientAt(book.lightClient, client.provider);
  const deadline = systemClock.monotonicMs() + LIVE_TIMEOUT_MS;
  while (!(await lightClient.isLive(CLIENT_AGE_MAX).catch(() => false))) {
    signal.throwIfAborted();
    if (systemClock.monotonicMs() > deadline) throw new StartError(`the light client on ${name} did not sync with L1`);
    await sleep(systemClock, POLL_MS);
  }
  client.close();
}

async function createMarketMaker(
  processes: Processes,
  { dataDir, networkFile, logs }: Layout,
  account: Wallet,
  chains: readonly [LocalChain, LocalChain],
): Promise<MarketMaker> {
  const name = "market-maker";
  const [httpPort = 0, statusPort = 0] = await freePorts(2);
  const [keyFile, configFile] = [join(dataDir, `${name}.key`), join(dataDir, `${name}.yaml`)];
  writeSecret(keyFile, account.privateKey);
  const [first, second] = chains;
  const pairOf = (pays: LocalChain, gets: LocalChain): object => ({
    name: `${pays.name} to ${gets.name}`,
    paysChain: pays.name,
    paysToken: pays.token,
    getsChain: gets.name,
    getsToken: gets.token,
    price: 1,
    spreadBasisPoints: SPREAD_BASIS_POINTS,
    amountMin: 0.1,
    amountMax: 1_000,
    lockedMax: 100_000,
  });
  const config = {
    network: networkFile,
    keyFile,
    dataDir: join(dataDir, name),
    httpPort,
    statusPort,
    chains: chains.map(({ name: chain, rpcUrl, book }) => ({ name: chain, rpcUrl, escrow: book.swaps })),
    pairs: [pairOf(first, second), pairOf(second, first)],
    // The limits are generous, because killed takers abandon many swaps.
    openMax: 1_000,
    openPerStrangerMax: 100,
    abandonedPerHourMax: 10_000,
  };
  // Every JSON document is a YAML document.
  writeFileSync(configFile, `${JSON.stringify(config, null, 2)}\n`);
  const service = createService(
    processes,
    name,
    () => ({
      command: process.execPath,
      args: [programFile("src/cli/main"), "market-maker", "run", "--config", configFile],
      env: {},
      cwd: ROOT,
      logFile: join(logs, `${name}.log`),
    }),
    respondsAt(`http://127.0.0.1:${statusPort}/readyz`),
  );
  return { service, url: `http://127.0.0.1:${String(httpPort)}`, address: account.address, configFile };
}
