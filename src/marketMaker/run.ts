import { toHex, fromHex } from "../base/codec/hex.ts";
import { ConfigError } from "../base/config/configTable.ts";
import { createNativeBls } from "../base/crypto/blsNative.ts";
import { listen } from "../base/http/listen.ts";
import { createRpc } from "../base/http/rpcClient.ts";
import { Problems } from "../base/program/problems.ts";
import { onceSynced, untilAnswered, type StartupPorts } from "../base/program/startup.ts";
import { sleep, systemClock } from "../base/runtime/clock.ts";
import type { Logger } from "../base/runtime/logger.ts";
import { systemRandom } from "../base/runtime/random.ts";
import { aborted, isAborted } from "../base/runtime/timeLimit.ts";
import { withoutRepeats } from "../base/runtime/withoutRepeats.ts";
import type { Store } from "../base/storage/store.ts";
import { LastHeight } from "../l1/lightClient/lastHeight.ts";
import * as HandoverIndex from "../protocol/HandoverIndex.ts";
import { isTransient } from "../sdk/errors.ts";
import { l1Provider } from "../sdk/l1/l1Provider.ts";
import { clientFromNetworkFile, readNetworkFile } from "../sdk/networkFile.ts";
import { READING_CREMA } from "../sdk/service/cremaProblems.ts";
import { LeaseWatch } from "../sdk/service/leaseWatch.ts";
import type { ChainConfig, MarketMakerConfig } from "./config.ts";
import { openEscrowChain, type EscrowChain } from "./escrowChain.ts";
import { notReady } from "./limits.ts";
import { MarketMaker } from "./marketMaker.ts";
import { createMetrics, type Metrics } from "./metrics.ts";
import type { Observer } from "./observer.ts";
import { PriceFeed } from "./prices.ts";
import { SwapRecords } from "./records.ts";
import type { Account } from "./sender.ts";
import { createTakerServer } from "./server.ts";
import { createStatusServer } from "./status.ts";
import { openSwapStore, type SwapStore } from "./swapStore.ts";

/** How often each chain is polled for a new block. */
const POLL_MS = 100;
/** Operators schedule a retirement long before it happens. */
const END_POLL_MS = 15_000;
const STORE = "writing swap records (dataDir)";

/**
 * Runs a market maker until the signal aborts. Open swaps remain on disk. If records were lost, it offers nothing, settles the
 * swaps that it still knows, and then throws `ConfigError`.
 */
export async function runMarketMaker(
  config: MarketMakerConfig,
  wallet: Account,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const store = await openSwapStore(config.dataDir, logger);
  const ended = new AbortController();
  try {
    await serve(config, wallet, store, logger, AbortSignal.any([signal, ended.signal]));
  } finally {
    ended.abort();
    await store.close();
  }
  if (store.loss !== undefined && !signal.aborted) throw new ConfigError([`dataDir: ${store.loss}`]);
}

async function serve(
  config: MarketMakerConfig,
  wallet: Account,
  store: SwapStore,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const { pairs } = config;
  const { loss } = store;
  const clock = systemClock;
  const problems = new Problems(logger, clock);
  const startup = { problems, clock, signal };
  const batch: Store["batch"] = (operations, options) => problems.track(STORE, store.batch(operations, options));
  const records = new SwapRecords({ ...store, batch });
  const stored = (await records.all()).length;
  if (loss !== undefined) {
    if (stored === 0) return;
    logger.error("offering no swaps, and stopping once the remaining ones are settled", { reason: loss, stored });
  }
  const client = await clientFromNetworkFile(config.network, {
    bls: await createNativeBls(),
    ...new LeaseWatch(config, logger, clock).clientOptions(HandoverIndex.LISTED, signal),
    onPoll: (failure) => {
      problems.note(READING_CREMA, failure);
    },
  });
  const chains = new Map<string, EscrowChain>();
  const prices = new PriceFeed({ source: config.priceFeed, ageMaxMs: config.priceAgeMaxMs, clock, problems });
  const metrics = createMetrics();
  const network = readNetworkFile(config.network);
  const end = new LastHeight(
    l1Provider({ urls: [network.l1Url], chainId: BigInt(network.chainId) }),
    network.lightClient,
  );
  const maker = new MarketMaker(
    {
      client,
      chains,
      prices,
      clock,
      logger,
      records,
      random: systemRandom,
      epochLength: BigInt(network.epochLength),
      lastHeight: () => end.value,
      account: toHex(fromHex(wallet.address)),
      observer: observerOf(metrics),
    },
    config,
  );
  let hasStarted = false;
  const status = createStatusServer({
    chains,
    pairs,
    metrics,
    stored,
    maker: () => (hasStarted ? maker : undefined),
    problems: () => (loss === undefined ? problems.all : [loss, ...problems.all]),
    isHelpless: loss !== undefined,
  });
  const server = await createTakerServer({
    pairs,
    logger: withoutRepeats(logger, clock),
    priceOf: (pair) => prices.priceOf(pair),
    offer: (request) => {
      // Each failed attempt to store a swap would cost the gas of an empty transfer, which fills its nonce.
      if (loss === undefined && !problems.has(STORE)) return maker.offer(request);
      metrics.refused.inc({ reason: "not-ready" });
      return Promise.reject(notReady("the market maker cannot store swaps"));
    },
  });
  try {
    // The status is served first, so that it can name a node that is down at boot.
    await listen(status, {
      what: "the status server",
      host: "127.0.0.1",
      port: config.statusPort,
      settings: "statusPort",
    });
    for (const chain of config.chains) {
      const chainLogger = withoutRepeats(logger.child({ chain: chain.name }), clock);
      const opened = await untilAnswered(startup, endpointOf(chain), () =>
        openChain(chain, config, wallet, chainLogger, startup),
      );
      if (opened === undefined) return;
      chains.set(chain.name, opened);
    }
    await untilAnswered(startup, READING_CREMA, () => maker.start(), isTransient);
    if (isAborted(signal)) return;
    hasStarted = true;
    const { httpHost: host, httpPort: port } = config;
    const address = await listen(server, { what: "the API for takers", host, port, settings: "httpHost, httpPort" });
    logger.info("serving", { address, account: wallet.address });
    const work = [
      prices.run(pairs, signal),
      watchEnd(end, withoutRepeats(logger, clock), startup),
      problems.watch(STORE, () => records.probe(), signal),
      ...[...chains.values()].map((chain) => poll(maker, chain, startup)),
    ];
    await Promise.race([Promise.all(work), loss === undefined ? aborted(signal) : untilSettled(maker, startup)]);
  } finally {
    maker.stop();
    await Promise.all([server.close(), status.close()]);
  }
}

function endpointOf({ name }: { readonly name: string }): string {
  return `the endpoint of ${name} (rpcUrl)`;
}

async function untilSettled(maker: MarketMaker, { clock, signal }: StartupPorts): Promise<void> {
  while (maker.open.length > 0 && !isAborted(signal)) await sleep(clock, POLL_MS, signal);
}

async function openChain(
  { name, rpcUrl, escrow, maxFeeGwei }: ChainConfig,
  { pairs }: MarketMakerConfig,
  wallet: Account,
  logger: Logger,
  startup: StartupPorts,
): Promise<EscrowChain> {
  const maxFee = maxFeeGwei / 10n ** 9n;
  const rpc = createRpc({ url: rpcUrl });
  const chain = await onceSynced(rpc, startup, () =>
    openEscrowChain({ name, rpc, wallet, escrow, maxFee, clock: systemClock, logger }),
  );
  // The sender needs the account's nonce before it can send approvals.
  await chain.look([]);
  const tokens = pairs.flatMap((pair) => [
    ...(pair.paysChain === name ? [{ token: pair.paysToken, isPaid: false }] : []),
    ...(pair.getsChain === name ? [{ token: pair.getsToken, isPaid: true }] : []),
  ]);
  for (const { token, isPaid } of tokens) await chain.prepare(token, isPaid);
  return chain;
}

async function poll(maker: MarketMaker, chain: EscrowChain, { problems, clock, signal }: StartupPorts): Promise<void> {
  while (!isAborted(signal)) {
    await problems.track(endpointOf(chain), maker.look(chain)).catch(() => undefined);
    await sleep(clock, POLL_MS, signal);
  }
}

/** A failure does not stop the quotes. The nodes stop at the last block by themselves, and a later swap can be reclaimed. */
async function watchEnd(end: LastHeight, logger: Logger, { clock, signal }: StartupPorts): Promise<void> {
  while (!isAborted(signal)) {
    await end.refresh().catch((error: unknown) => {
      logger.warn("cannot read from L1 whether the deployment is ending", { error });
    });
    await sleep(clock, END_POLL_MS, signal);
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
