/**
 * Measures swaps between two chains. The validators, the relayer, the chains, their sequencers and the market maker are
 * separate processes, and all takers run in this one. `p50` and `p99` are the milliseconds from the taker's signature
 * until the taker has verified that the secret is final, which decides the swap. `paid` is the time until both payouts are
 * confirmed.
 */
import { parseEther, randomBytes } from "ethers";

import { percentile } from "../../localnet/chainWatch.ts";
import { openMarket, type Market } from "../../localnet/swaps/market.ts";
import { finish, quote, takerChain, type Taker, type TakerChain } from "../../localnet/swaps/trade.ts";
import { whole } from "../../src/base/program/options.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import { SdkError } from "../../src/sdk/errors.ts";
import { lockSwap } from "../../src/sdk/swaps/taker.ts";
import { commandLine } from "../support/commandLine.ts";
import { faultsOf, readGas, readSettledSwaps } from "../support/swapLedger.ts";
import { withProcesses } from "./onNetwork.ts";
import { yieldTo } from "./usage.ts";

/** The same as in deploy/cluster.yaml. */
const EPOCH_BLOCKS = 1_000;
const AMOUNT = parseEther("1");
/** The time budget on a slow machine. */
const SECONDS_PER_SWAP = 1;
const SETTLE_MS = 600_000;
const BLOCK_MS = 1_000;
/** Swaps that the taker never locks, to measure the gas of a refund. */
const ABANDONED = 1;
const PROGRESS_SWAPS = 50;
const VALIDATORS = 4;

interface Options {
  readonly swaps: number;
  readonly takers: number;
  readonly json?: boolean;
}

const { swaps, takers } = commandLine("bench swap", "measures how long swaps between two chains take")
  .option("--swaps <n>", "number of swaps", whole(1, 100_000), 1_000)
  .option("--takers <n>", "number of concurrent takers", whole(1, 200), 8)
  .parse()
  .opts<Options>();

/** Milliseconds since the taker's signature. */
interface Times {
  readonly decided: number[];
  readonly paid: number[];
}

/** A chain that records when the taker last signed a transaction on it. */
interface StampedChain extends TakerChain {
  signedMs: number;
}

function stamped(chain: TakerChain): StampedChain {
  const { provider } = chain;
  const result: StampedChain = {
    ...chain,
    signedMs: 0,
    provider: {
      request: (call) => {
        if (call.method === "eth_sendTransaction") result.signedMs = systemClock.monotonicMs();
        return provider.request(call);
      },
    },
  };
  return result;
}

async function trade({ network, chains, marketMaker, takers: accounts }: Market, signal: AbortSignal): Promise<Times> {
  const taker: Taker = {
    client: await network.client(0),
    epochLength: BigInt(network.cluster.epochLength),
    marketMaker: marketMaker.url,
    warn: (reason) => {
      console.error(reason);
    },
  };
  const times: Times = { decided: [], paid: [] };
  const payments: Promise<void>[] = [];

  async function swap(pays: StampedChain, gets: TakerChain, isAbandoned: boolean): Promise<void> {
    const terms = await quote(taker, [pays, gets], AMOUNT, signal);
    if (isAbandoned) return;
    // A quote arrives right after a block, whereas real takers sign at any point between two blocks.
    await sleep(systemClock, Math.random() * BLOCK_MS);
    const decided = new Promise<void>((resolve) => {
      let signedMs: number | undefined;
      const onDecided = (isPaid: boolean): void => {
        if (isPaid) {
          ({ signedMs } = pays);
          times.decided.push(systemClock.monotonicMs() - signedMs);
        }
        resolve();
      };
      const payment = finish(taker, [pays, gets], terms, onDecided, signal);
      payments.push(
        payment.then(() => {
          if (signedMs !== undefined) times.paid.push(systemClock.monotonicMs() - signedMs);
        }),
      );
    });
    await lockSwap(taker.client, [pays, gets], terms, { signal });
    await decided;
  }

  let begun = 0;
  await Promise.all(
    accounts.map(async (account, index) => {
      const [first, second] = [stamped(takerChain(chains[0], account)), stamped(takerChain(chains[1], account))];
      // Half of the takers start in each direction, and all of them alternate.
      for (let turn = index; begun < swaps + ABANDONED; turn++) {
        begun += 1;
        if (begun % PROGRESS_SWAPS === 0)
          console.error(
            `${begun} swaps started; recent p50 is ${Math.round(percentile(times.decided.slice(-PROGRESS_SWAPS), 0.5))} ms`,
          );
        const [pays, gets] = turn % 2 === 0 ? [first, second] : [second, first];
        try {
          await swap(pays, gets, begun <= ABANDONED);
        } catch (error) {
          if (!(error instanceof SdkError)) throw error;
          console.error(`a swap failed: ${error.message}`);
        }
      }
    }),
  );
  await Promise.all(payments);
  return times;
}

/** Keeps Crema busy, because the refund needs a handover and an idle network takes minutes to reach one. */
async function hurry({ network }: Market, signal: AbortSignal): Promise<void> {
  const client = await network.client(0);
  while (!signal.aborted) await client.submit(NamespaceId(1n), randomBytes(32), { signal });
}

await withProcesses(VALIDATORS, swaps * SECONDS_PER_SWAP + SETTLE_MS / 1_000, async (common, { signal }) => {
  const market = await openMarket({ ...common, epochLength: EPOCH_BLOCKS }, { takers, isDurable: false });
  // Real takers do not compete with validators for the CPU.
  yieldTo(market.network);
  const startedMs = systemClock.monotonicMs();
  const { decided, paid } = await trade(market, signal);
  const seconds = (systemClock.monotonicMs() - startedMs) / 1_000;
  hurry(market, signal).catch(() => undefined);
  const ledger = await readSettledSwaps(market.chains, SETTLE_MS);
  const { released, refunded, halfDone } = ledger;
  const at = (times: readonly number[], share: number): number => Math.round(percentile(times, share));
  const faults = faultsOf(ledger);
  if (released !== swaps) faults.push(`${released} of ${swaps} swaps were released`);
  if (faults.length > 0) process.exitCode = 1;
  return {
    p50: at(decided, 0.5),
    p99: at(decided, 0.99),
    paid: { p50: at(paid, 0.5), p99: at(paid, 0.99) },
    released,
    refunded,
    halfDone,
    gas: await readGas(market.chains),
    perSecond: Math.round((10 * decided.length) / seconds) / 10,
    faults,
  };
});
