import { formatEther, formatUnits, type BaseWallet } from "ethers";
import fastify, { type FastifyInstance } from "fastify";

import { toHex, fromHex } from "../codec/hex.ts";
import { ConfigError } from "../config/configTable.ts";
import { createNativeBls } from "../crypto/blsNative.ts";
import { createRpc, untilAnswered } from "../opstack/rpc.ts";
import { leasesOf } from "../opstack/secrets.ts";
import { addStatusRoutes } from "../opstack/statusRoutes.ts";
import * as HandoverIndex from "../protocol/HandoverIndex.ts";
import { sleep, systemClock } from "../runtime/clock.ts";
import type { Logger } from "../runtime/logger.ts";
import { systemRandom } from "../runtime/random.ts";
import { aborted, isAborted } from "../runtime/timeLimit.ts";
import { clientFromNetworkFile, readNetworkFile } from "../sdk/networkFile.ts";
import { openDiskStore } from "../storage/diskStore.ts";
import { StoreLockedError } from "../storage/store.ts";
import type { ChainConfig, MarketMakerConfig } from "./config.ts";
import { openEscrowChain, type EscrowChain } from "./escrowChain.ts";
import { MarketMaker, type Observer } from "./marketMaker.ts";
import { createMetrics, type Metrics } from "./metrics.ts";
import { PriceFeed } from "./prices.ts";
import { SwapRecords } from "./records.ts";
import { createServer } from "./server.ts";

/** How often each chain is polled for a new block. */
const POLL_MS = 100;

/** Runs a market maker until the signal aborts. Open swaps remain on disk. */
export async function runMarketMaker(
  config: MarketMakerConfig,
  wallet: BaseWallet,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const clock = systemClock;
  const client = await clientFromNetworkFile(config.network, {
    bls: await createNativeBls(),
    leases: leasesOf(config, HandoverIndex.LISTED),
  });
  const store = await openDiskStore(config.dataDir).catch((error: unknown) => {
    throw error instanceof StoreLockedError ? new ConfigError([`dataDir: ${error.message}`]) : error;
  });
  const chains = new Map<string, EscrowChain>();
  for (const chain of config.chains) {
    const opened = await untilAnswered(logger, signal, () => openChain(chain, config, wallet, logger));
    if (opened === undefined) return;
    chains.set(chain.name, opened);
  }
  const prices = new PriceFeed({ source: config.priceFeed, ageMaxMs: config.priceAgeMaxMs, clock, logger });
  const metrics = createMetrics();
  const maker = new MarketMaker(
    {
      ...{ client, chains, prices, clock, logger, random: systemRandom, records: new SwapRecords(store) },
      epochLength: BigInt(readNetworkFile(config.network).epochLength),
      account: toHex(fromHex(wallet.address)),
      observer: observerOf(metrics),
    },
    config,
  );
  await untilAnswered(logger, signal, () => maker.start());
  const status = statusServer(maker, chains, config, metrics);
  const server = await createServer({
    ...{ pairs: config.pairs, logger, offer: (request) => maker.offer(request) },
    priceOf: (pair) => prices.priceOf(pair),
  });
  try {
    const polling = [...chains.values()].map((chain) =>
      poll(maker, chain, logger.child({ chain: chain.name }), signal),
    );
    await status.listen({ host: "127.0.0.1", port: config.statusPort });
    const address = await server.listen({ host: config.httpHost, port: config.httpPort });
    logger.info("serving", { address, account: wallet.address });
    await Promise.all([aborted(signal), prices.run(signal), ...polling]);
  } finally {
    maker.stop();
    await Promise.all([server.close(), status.close()]);
    await store.close();
  }
}

async function openChain(
  { name, rpcUrl, escrow, maxFeeGwei }: ChainConfig,
  { pairs }: MarketMakerConfig,
  wallet: BaseWallet,
  logger: Logger,
): Promise<EscrowChain> {
  const maxFee = maxFeeGwei / 10n ** 9n;
  const rpc = createRpc({ url: rpcUrl });
  const chain = await openEscrowChain({ name, rpc, wallet, escrow, maxFee, clock: systemClock, logger });
  // The sender needs the account's nonce before it can send approvals.
  await chain.look([]);
  const tokens = pairs.flatMap((pair) => [
    ...(pair.paysChain === name ? [{ token: pair.paysToken, isPaid: false }] : []),
    ...(pair.getsChain === name ? [{ token: pair.getsToken, isPaid: true }] : []),
  ]);
  for (const { token, isPaid } of tokens) await chain.prepare(token, isPaid);
  return chain;
}

async function poll(maker: MarketMaker, chain: EscrowChain, logger: Logger, signal: AbortSignal): Promise<void> {
  let isFailing = false;
  while (!isAborted(signal)) {
    try {
      await maker.look(chain);
      if (isFailing) logger.info("the chain is reachable again");
      isFailing = false;
    } catch (error) {
      if (!isFailing) logger.warn("failed to read the chain; retrying", { error });
      isFailing = true;
    }
    await sleep(systemClock, POLL_MS, signal);
  }
}

function observerOf({ offered, refused, ended, failures }: Metrics): Observer {
  return {
    offered: () => {
      offered.inc();
    },
    refused: (reason) => {
      refused.inc({ reason });
    },
    ended: (result) => {
      ended.inc({ result });
    },
    failed: (step) => {
      failures.inc({ step });
    },
  };
}

/** Creates the operator's private server for status and metrics. */
function statusServer(
  maker: MarketMaker,
  chains: ReadonlyMap<string, EscrowChain>,
  { pairs }: MarketMakerConfig,
  metrics: Metrics,
): FastifyInstance {
  const app = fastify({ forceCloseConnections: true });
  const isReady = (): boolean =>
    maker.isCurrent &&
    [...chains.values()].every((chain) => chain.isAlive && chain.hasGas && maker.isClientReady(chain));
  addStatusRoutes(app, {
    registry: metrics.registry,
    isReady,
    isHelpless: () => false,
    status: () => {
      const { open, height } = maker;
      metrics.open.set(open.length);
      const accounts = [...chains.values()].map((chain) => {
        const { name, blockNumber, ether, sender } = chain;
        metrics.blockNumber.set({ chain: name }, blockNumber);
        metrics.ether.set({ chain: name }, Number(formatEther(ether)));
        metrics.pending.set({ chain: name }, sender.pending);
        const tokens = new Set(pairs.filter(({ getsChain }) => getsChain === name).map(({ getsToken }) => getsToken));
        const balances = [...tokens].map((token) => {
          const balance = formatUnits(chain.balanceOf(token), chain.decimalsOf(token));
          metrics.balance.set({ chain: name, token }, Number(balance));
          return [token, balance] as const;
        });
        const owned: Readonly<Record<string, string>> = Object.fromEntries(balances);
        return {
          chain: name,
          blockNumber,
          isAlive: chain.isAlive,
          isClientReady: maker.isClientReady(chain),
          ether: formatEther(ether),
          tokens: owned,
        };
      });
      const status = isReady()
        ? `serving; ${String(open.length)} swaps are open`
        : "not ready: check isCurrent, and each chain's isAlive, isClientReady and ether";
      return { status, open: open.length, height: String(height), isCurrent: maker.isCurrent, chains: accounts };
    },
  });
  return app;
}
