import { setImmediate } from "node:timers/promises";

import { Wallet, type TypedDataField } from "ethers";

import type { RpcClient } from "../../src/base/http/rpcClient.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { openEscrowChain, type EscrowChain } from "../../src/marketMaker/escrowChain.ts";
import { MarketMaker, type MarketMakerPorts } from "../../src/marketMaker/marketMaker.ts";
import { SwapRecords } from "../../src/marketMaker/records.ts";
import { PUBLIC_LIMITS } from "../../src/opstack/proxy/server.ts";
import { Height } from "../../src/protocol/scalars.ts";
import { addressOf, type Swap } from "../../src/sdk/swaps/contract.ts";
import { quoteTypedData, type QuoteRequest, type SignedQuoteRequest } from "../../src/sdk/swaps/quote.ts";
import type { Status } from "../../src/sdk/transport/endpoints.ts";
import { manualClock } from "../support/manualClock.ts";
import { createMemoryStore } from "../support/memoryStore.ts";
import { seededRandom } from "../support/seededRandom.ts";
import { ESCROW, modelAccount, ModelChain, TOKEN } from "./modelChain.ts";
import { ModelCrema } from "./modelCrema.ts";

export const MAKER = addressOf(`0x${"aa".repeat(20)}`);
export const EPOCH_LENGTH = 40n;
export const WEALTH = 10n ** 24n;
export const AMOUNT = 10n ** 18n;
export const PAIR = {
  name: "pair",
  paysChain: "north",
  paysToken: TOKEN,
  getsChain: "south",
  getsToken: TOKEN,
  price: null,
  spreadBasisPoints: 10,
  amountMin: 999n,
  amountMax: WEALTH,
  lockedMax: WEALTH,
};
export const SETTINGS = {
  pairs: [PAIR],
  blocks: 30,
  quoteAgeMaxMs: 60_000,
  takers: [],
  openMax: 50,
  openPerStrangerMax: 50,
  abandonedPerHourMax: 1_000,
};
const TAKER = new Wallet(`0x${"1".repeat(64)}`);

interface TypedData {
  readonly domain: object;
  readonly types: Record<string, TypedDataField[]>;
  readonly message: Record<string, unknown>;
}

export async function signed(wallet: Wallet, request: QuoteRequest): Promise<SignedQuoteRequest> {
  const { domain, types, message } = JSON.parse(quoteTypedData(request)) as TypedData;
  // ethers adds the domain's type itself.
  delete types["EIP712Domain"];
  return { ...request, signature: await wallet.signTypedData(domain, types, message) };
}

/** A market maker between two model chains, driven block by block. Takers pay on `north` and are paid on `south`. */
export async function modelMarket(settings: Partial<typeof SETTINGS> = {}, lastHeight?: Height) {
  const [clock, random, logger] = [manualClock(), seededRandom(1n), silentLogger];
  const taker = addressOf(TAKER.address);
  const crema = new ModelCrema(EPOCH_LENGTH, clock.wallMs());
  const balances = new Map([MAKER, taker].map((account) => [account, WEALTH]));
  const [north, south] = [new ModelChain(1n, crema, MAKER, balances), new ModelChain(2n, crema, MAKER, balances)];
  const records = new SwapRecords(createMemoryStore());
  const client = clientOf(crema);
  const chains = new Map<string, EscrowChain>();

  async function start(): Promise<MarketMaker> {
    for (const [name, model] of Object.entries({ north, south })) {
      const ports = { name, clock, logger, escrow: ESCROW, maxFee: 10n ** 15n };
      const chain = await openEscrowChain({ ...ports, rpc: rpcOf(model), wallet: modelAccount(MAKER) });
      await chain.look([]);
      await chain.prepare(TOKEN, model === south);
      chains.set(name, chain);
    }
    const ignore = (): void => undefined;
    const observer = { offered: ignore, refused: ignore, ended: ignore, failed: ignore };
    const ports = { client, chains, records, clock, random, logger, observer, prices: { priceOf: () => AMOUNT } };
    const started = new MarketMaker(
      { ...ports, epochLength: EPOCH_LENGTH, account: MAKER, lastHeight: () => lastHeight },
      { ...SETTINGS, ...settings },
    );
    await started.start();
    return started;
  }

  /** Adds blocks to Crema and to both chains. */
  async function run(blocks: number, blockMs = 1_000): Promise<void> {
    for (let block = 0; block < blocks; block++) {
      clock.advance(blockMs);
      crema.grow(clock.wallMs(), () => true);
      for (const model of [north, south]) model.grow(() => false);
      await setImmediate();
      for (const chain of chains.values()) await maker.look(chain);
      await setImmediate();
    }
  }

  async function quote({ amount = AMOUNT, payee = taker } = {}): Promise<Swap> {
    clock.advance(1);
    const pays = { chainId: 1n, token: TOKEN, amount, account: taker };
    const gets = { chainId: 2n, token: TOKEN, amount: 1n, account: payee };
    const swap = await maker.offer(await signed(TAKER, { pays, gets, time: clock.wallMs() }));
    await setImmediate();
    return swap;
  }

  let maker = await start();
  await run(1);
  return {
    clock,
    crema,
    north,
    south,
    chains,
    client,
    records,
    run,
    quote,
    legs: (swap: Swap) => [north.legState(swap, 0), south.legState(swap, 1)],
    problems: () => maker.problems,
    restart: async (): Promise<void> => {
      maker.stop();
      maker = await start();
    },
  };
}

export function rpcOf(chain: ModelChain): RpcClient {
  const call: RpcClient["call"] = (method, params) => Promise.resolve().then(() => chain.answer(method, params, false));
  return {
    call,
    callAll: (method, params) =>
      params.length > PUBLIC_LIMITS.batchMax
        ? Promise.reject(new Error("batch too large"))
        : Promise.all(params.map((each) => call(method, each))),
    forward: () => Promise.reject(new Error("not implemented")),
  };
}

export function clientOf(crema: ModelCrema): MarketMakerPorts["client"] {
  return {
    status: () => Promise.resolve({ height: crema.height } as Status),
    follow: async function* (_namespace, { from = Height(1n), skipsEmpty = false } = {}) {
      const { resumes } = crema;
      for (let height = from; ; height = Height(height + 1n)) {
        while (crema.height < height) await crema.next();
        if (crema.resumes !== resumes) throw new Error("the block is not the child of the previous one");
        const block = crema.contentAt(height);
        if (!skipsEmpty || block.isNewest || block.transactions.length > 0) yield block;
      }
    },
    submit: async (namespace, secret) => {
      crema.submit(secret);
      await crema.next();
      const hash = crema.hashOf(secret);
      return { namespace, hash, confirmation: expectPresent(crema.confirmation(namespace, hash), "a confirmation") };
    },
    waitForFinality: (namespace, hash) =>
      Promise.resolve(expectPresent(crema.confirmation(namespace, hash), "a confirmation")),
    proveTransaction: () => Promise.reject(new Error("no checkpoint")),
  };
}
