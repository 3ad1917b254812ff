import type { Provider } from "ethers";

import { percentile } from "../../localnet/chainWatch.ts";
import { openChain } from "../../localnet/l1Node.ts";
import type { LocalChain } from "../../localnet/swaps/chain.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { developmentTokenAt, swapsAt } from "../../src/l1/contracts.ts";

/** Counts of all swaps, taken from the chains and not from either party's records. */
export interface SwapLedger {
  /** Both legs were paid. */
  readonly released: number;
  /** Every locked leg was refunded. */
  readonly refunded: number;
  /** Only one leg was paid. */
  readonly halfDone: number;
  /** At least one leg is still locked. */
  readonly open: number;
  /** Both legs are still locked. */
  readonly bothLocked: number;
  /** Escrows that still hold tokens. This catches locked legs whose events are missing. */
  readonly fundedEscrows: number;
}

type Chains = readonly LocalChain[];
type Legs = readonly (State | undefined)[];
type State = "locked" | "released" | "refunded";
const EVENTS: Readonly<Record<string, State>> = {
  SwapLocked: "locked",
  SwapReleased: "released",
  SwapRefunded: "refunded",
};
/** Transactions sampled per chain and event. */
const GAS_SAMPLES = 20;
const POLL_MS = 3_000;

export function countSwaps(swaps: readonly Legs[]): Omit<SwapLedger, "fundedEscrows"> {
  const count = (holds: (legs: Legs) => boolean): number => swaps.filter(holds).length;
  return {
    released: count((legs) => legs.every((state) => state === "released")),
    refunded: count((legs) => legs.every((state) => state === "refunded" || state === undefined)),
    halfDone: count((legs) => legs.includes("released") && legs.some((state) => state !== "released")),
    open: count((legs) => legs.includes("locked")),
    bothLocked: count((legs) => legs.every((state) => state === "locked")),
  };
}

/** Returns what is wrong with the ledger at the end of a run. */
export function faultsOf({ released, refunded, halfDone, open, fundedEscrows }: SwapLedger): string[] {
  return [
    ...(halfDone > 0 ? [`${halfDone} swaps ended halfway`] : []),
    ...(open > 0 ? [`${open} swaps are stuck`] : []),
    ...(fundedEscrows > 0 ? [`${fundedEscrows} escrows still hold tokens`] : []),
    ...(released === 0 ? ["no swap was released"] : []),
    ...(refunded === 0 ? ["no swap was refunded"] : []),
  ];
}

export async function readSwaps(chains: Chains): Promise<SwapLedger> {
  const swaps = new Map<string, Legs>();
  let fundedEscrows = 0;
  for (const chain of chains) {
    await withProvider(chain, async (provider) => {
      for (const { id, leg, state } of await readEvents(chain, provider)) {
        swaps.set(id, (swaps.get(id) ?? [undefined, undefined]).with(leg, state));
      }
      if ((await developmentTokenAt(chain.token, provider).balanceOf(chain.book.swaps)) > 0n) fundedEscrows++;
    });
  }
  return { ...countSwaps([...swaps.values()]), fundedEscrows };
}

/** Returns the ledger as soon as nothing is locked, or after the timeout. */
export async function readSettledSwaps(chains: Chains, timeoutMs: number): Promise<SwapLedger> {
  const deadline = systemClock.monotonicMs() + timeoutMs;
  for (;;) {
    await sleep(systemClock, POLL_MS);
    const ledger = await readSwaps(chains);
    if (ledger.open + ledger.fundedEscrows === 0 || systemClock.monotonicMs() > deadline) return ledger;
    console.error(`${ledger.open} swaps are open`);
  }
}

/** Returns the median gas of each escrow function that was called. */
export async function readGas(chains: Chains): Promise<Record<string, number>> {
  const gas = new Map<string, number[]>();
  for (const chain of chains) {
    await withProvider(chain, async (provider) => {
      const { interface: abi } = swapsAt(chain.book.swaps, provider);
      const groups = Map.groupBy(await readEvents(chain, provider), ({ state }) => state);
      for (const { log } of [...groups.values()].flatMap((events) => events.slice(0, GAS_SAMPLES))) {
        const [transaction, receipt] = await Promise.all([log.getTransaction(), log.getTransactionReceipt()]);
        const { name } = abi.parseTransaction(transaction)!;
        gas.set(name, [...(gas.get(name) ?? []), Number(receipt.gasUsed)]);
      }
    });
  }
  return Object.fromEntries([...gas].map(([name, samples]) => [name, percentile(samples, 0.5)]));
}

async function readEvents({ book }: LocalChain, provider: Provider) {
  const { interface: abi } = swapsAt(book.swaps, provider);
  const states = new Map<string | undefined, State | undefined>();
  abi.forEachEvent(({ name, topicHash }) => states.set(topicHash, EVENTS[name]));
  const logs = await provider.getLogs({ address: book.swaps, fromBlock: book.deployedAtBlock, toBlock: "latest" });
  return logs.map((log) => {
    const [topic, id, leg] = log.topics;
    const state = states.get(topic);
    if (state === undefined || id === undefined) throw new Error(`unexpected escrow event: ${log.topics.join()}`);
    return { log, id, state, leg: Number(leg) };
  });
}

/** Connects to the endpoint that serves the chain's confirmed blocks. */
export async function withProvider<T>(
  { rpcUrl, chainId }: LocalChain,
  read: (provider: Provider) => Promise<T>,
): Promise<T> {
  const client = openChain(rpcUrl, chainId);
  try {
    return await read(client.provider);
  } finally {
    client.close();
  }
}
