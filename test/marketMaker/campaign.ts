import { Wallet } from "ethers";

import type { Hex } from "../../src/base/codec/hex.ts";
import type { Hash } from "../../src/base/crypto/hash.ts";
import { keccakHash } from "../../src/base/crypto/hash.ts";
import { RpcUnavailableError, type RpcClient } from "../../src/base/http/rpcClient.ts";
import { silentLogger, type Logger } from "../../src/base/runtime/logger.ts";
import type { Operation, Store } from "../../src/base/storage/store.ts";
import { openEscrowChain, type EscrowChain } from "../../src/marketMaker/escrowChain.ts";
import { MarketMaker, type MarketMakerPorts } from "../../src/marketMaker/marketMaker.ts";
import { SwapRecords } from "../../src/marketMaker/records.ts";
import { Height } from "../../src/protocol/scalars.ts";
import { EndpointsError, NotCheckpointedError } from "../../src/sdk/errors.ts";
import { addressOf, swapId, type Swap } from "../../src/sdk/swaps/contract.ts";
import type { QuoteRequest } from "../../src/sdk/swaps/quote.ts";
import { manualClock } from "../support/manualClock.ts";
import { createMemoryStore } from "../support/memoryStore.ts";
import { seededRandom } from "../support/seededRandom.ts";
import { AMOUNT, EPOCH_LENGTH, MAKER, SETTINGS, signed, WEALTH } from "./market.ts";
import { ESCROW, modelAccount, ModelChain, TOKEN } from "./modelChain.ts";
import { ModelCrema } from "./modelCrema.ts";

const TAKERS = Array.from({ length: 3 }, (_, i) => new Wallet(`0x${String(i + 1).repeat(64)}`));
const TICK_MS = 100;
/** The number of ticks with random failures. */
const TICKS = 250;
/** All swaps must be settled by this tick. */
const TICKS_MAX = 2_000;

export interface CampaignResult {
  readonly paid: number;
  readonly refunded: number;
  readonly crashes: number;
  readonly faults: readonly string[];
}

/** What a taker does once the market maker has locked. */
type Plan = "lock" | "leave" | "come late";

/** Runs a market maker through random crashes, with failing and lagging nodes and unreliable takers. */
export async function runCampaign(seed: bigint, logger: Logger = silentLogger): Promise<CampaignResult> {
  const random = seededRandom(seed);
  const clock = manualClock();
  const chance = (probability: number): boolean => random.fraction() < probability;
  const crema = new ModelCrema(EPOCH_LENGTH, clock.wallMs());
  const accounts = new Map<Hex, bigint>(
    [MAKER, ...TAKERS.map(({ address }) => addressOf(address))].map((each) => [each, WEALTH]),
  );
  const north = new ModelChain(1n, crema, MAKER, accounts);
  const south = new ModelChain(2n, crema, MAKER, accounts);
  const store = createMemoryStore();
  const swaps: { readonly swap: Swap; readonly plan: Plan; isDone: boolean }[] = [];
  const faults: string[] = [];
  const secrets = new Set<Hash>();
  let isCalm = false;
  let crashes = 0;
  let life = { isDead: true };
  let maker: MarketMaker | undefined;
  let chains: readonly EscrowChain[] = [];

  /** Wraps an I/O operation so that the process can crash just before or after it. */
  function stepOf(own: { isDead: boolean }) {
    const isDead = (): boolean => own.isDead;
    return async <T>(effect: () => T | Promise<T>): Promise<T> => {
      const never = new Promise<never>(() => undefined);
      if (isDead()) return never;
      if (!isCalm && chance(0.004)) {
        own.isDead = true;
        crashes++;
        if (chance(0.5)) await effect();
        return never;
      }
      const result = await effect();
      return isDead() ? never : result;
    };
  }

  function rpcOf(chain: ModelChain, step: ReturnType<typeof stepOf>): RpcClient {
    const call = (method: string, params: readonly unknown[]): Promise<unknown> =>
      step(() => {
        if (!isCalm && chance(0.02)) throw new RpcUnavailableError("http://chain", method, "down");
        const answer = chain.answer(method, params, !isCalm && chance(0.1));
        if (!isCalm && chance(0.02)) throw new RpcUnavailableError("http://chain", method, "the answer was lost");
        return answer;
      });
    return {
      call,
      callAll: (method, params) =>
        step(() => {
          const isBehind = !isCalm && chance(0.1);
          return params.map((each) => chain.answer(method, each, isBehind));
        }),
      forward: () => Promise.reject(new Error("not needed")),
    };
  }

  function clientOf(own: { isDead: boolean }, step: ReturnType<typeof stepOf>): MarketMakerPorts["client"] {
    return {
      status: () => step(() => ({ height: crema.height })) as ReturnType<MarketMakerPorts["client"]["status"]>,
      follow: async function* (_namespace, { from = Height(1n), signal } = {}) {
        for (let height = from; ; height = Height(height + 1n)) {
          while (crema.height < height) await crema.next();
          if (signal?.aborted === true) return;
          if (!isCalm && chance(0.01)) throw new EndpointsError([{ endpoint: "http://node", reason: "down" }]);
          yield await step(() => crema.contentAt(height));
        }
      },
      submit: async (namespace, secret) => {
        await step(() => {
          const key = keccakHash(secret);
          const found = swaps.find(({ swap }) => swap.key === key);
          if (found === undefined || north.legState(found.swap, 0) !== "locked") {
            const isReleased = found !== undefined && north.legState(found.swap, 0) === "released";
            if (!isReleased) faults.push("a secret was published while the taker had not locked");
          }
          if (!isCalm && chance(0.05)) throw new EndpointsError([{ endpoint: "http://node", reason: "down" }]);
          crema.submit(secret);
          if (!isCalm && chance(0.05)) throw new EndpointsError([{ endpoint: "http://node", reason: "answer lost" }]);
        });
        const hash = crema.hashOf(secret);
        for (;;) {
          const confirmation = crema.confirmation(namespace, hash);
          if (confirmation !== undefined) return step(() => ({ namespace, hash, confirmation }));
          await crema.next();
        }
      },
      waitForFinality: async (namespace, hash) => {
        for (;;) {
          const confirmation = crema.confirmation(namespace, hash);
          if (confirmation !== undefined) return step(() => confirmation);
          await crema.next();
        }
      },
      proveTransaction: ({ header }) => {
        if (own.isDead || chance(0.5)) return Promise.reject(new NotCheckpointedError(header.height, undefined));
        const checkpoint = { blockHash: header.parent, history: header.history, height: header.height };
        const block = { header, checkpoint, position: 64n, history: [] };
        return Promise.resolve({ block } as unknown as ReturnType<MarketMakerPorts["client"]["proveTransaction"]>);
      },
    };
  }

  async function begin(): Promise<void> {
    const own = { isDead: false };
    life = own;
    const step = stepOf(own);
    const disk: Store = {
      ...store,
      batch: (operations: readonly Operation[], options) => step(() => store.batch(operations, options)),
    };
    try {
      const opened = new Map<string, EscrowChain>();
      for (const [name, chain] of Object.entries({ north, south })) {
        const ports = {
          name,
          rpc: rpcOf(chain, step),
          wallet: modelAccount(MAKER),
          escrow: ESCROW,
          maxFee: 10n ** 15n,
        };
        const each = await openEscrowChain({ ...ports, clock, logger });
        await each.look([]);
        await each.prepare(TOKEN, name === "south");
        opened.set(name, each);
      }
      const made = new MarketMaker(
        {
          client: clientOf(own, step),
          epochLength: EPOCH_LENGTH,
          chains: opened,
          account: MAKER,
          random,
          clock,
          logger,
          records: new SwapRecords(disk),
          prices: { priceOf: () => 10n ** 18n },
          observer: {
            offered: () => undefined,
            refused: () => undefined,
            failed: () => undefined,
            ended: (result) => {
              if (result === "unequal") faults.push("the market maker saw only one leg paid");
            },
          },
        },
        SETTINGS,
      );
      await made.start();
      [maker, chains] = [made, [...opened.values()]];
    } catch {
      own.isDead = true;
    }
  }

  async function ask(): Promise<void> {
    const wallet = TAKERS[Math.floor(random.fraction() * TAKERS.length)] ?? TAKERS[0];
    if (wallet === undefined || maker === undefined) return;
    const side = { token: TOKEN, amount: AMOUNT, account: addressOf(wallet.address) };
    const request: QuoteRequest = {
      pays: { ...side, chainId: 1n },
      gets: { ...side, chainId: 2n, amount: 1n },
      time: clock.wallMs(),
    };
    const swap = await maker.offer(await signed(wallet, request));
    if (secrets.has(swap.key)) faults.push("a secret was reused");
    secrets.add(swap.key);
    const plan = chance(0.7) ? "lock" : chance(0.5) ? "leave" : "come late";
    swaps.push({ swap, plan, isDone: false });
  }

  function take(): void {
    for (const each of swaps) {
      const { swap, plan, isDone } = each;
      const isTime = plan === "lock" ? crema.height + 3n < swap.until : crema.height >= swap.until - 1n;
      if (isDone || plan === "leave" || !isTime || south.legState(swap, 1) !== "locked") continue;
      each.isDone = true;
      north.lockForTaker(swap);
    }
  }

  async function tick(number: number): Promise<void> {
    clock.advance(TICK_MS);
    const mayFail = (probability: number) => (): boolean => !isCalm && chance(probability);
    if (isCalm || chance(0.9)) crema.grow(clock.wallMs(), () => isCalm || chance(0.9));
    for (const [i, chain] of [north, south].entries()) {
      if (!isCalm && chance(0.02)) chain.hasCommittee = !chain.hasCommittee;
      if (isCalm) chain.hasCommittee = true;
      if ((number + 3 * i) % 7 === 0) chain.grow(mayFail(0.05));
    }
    if (life.isDead) void begin();
    else for (const chain of chains) void maker?.look(chain).catch(() => undefined);
    if (!isCalm && chance(0.06)) void ask().catch(() => undefined);
    take();
    for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
  }

  const isOver = ({ swap }: { readonly swap: Swap }): boolean =>
    north.legState(swap, 0) !== "locked" && south.legState(swap, 1) !== "locked";
  let number = 0;
  while (number < TICKS) await tick(number++);
  isCalm = true;
  const last = swaps.reduce((most, { swap }) => (swap.until > most ? swap.until : most), 0n) + EPOCH_LENGTH;
  while (number < TICKS_MAX && (crema.height < last || !swaps.every(isOver))) await tick(number++);

  for (const { swap } of swaps) {
    const [taker, own] = [north.legState(swap, 0), south.legState(swap, 1)];
    if (taker === "locked" || own === "locked") faults.push(`${swapId(swap)} is stuck: ${taker}, ${own}`);
    if ((taker === "released") !== (own === "released")) faults.push(`${swapId(swap)} ended halfway: ${taker}, ${own}`);
  }
  if (north.balanceOf(MAKER) + south.balanceOf(MAKER) < 2n * WEALTH) faults.push("the market maker lost money");
  maker?.stop();
  const paid = swaps.filter(({ swap }) => north.legState(swap, 0) === "released").length;
  return { paid, refunded: swaps.length - paid, crashes, faults };
}
