import { parseEther, type Wallet } from "ethers";

import { keccakHash, type Hash } from "../src/base/crypto/hash.ts";
import { sleep, systemClock } from "../src/base/runtime/clock.ts";
import { Height, type NamespaceId } from "../src/protocol/scalars.ts";
import type { Client } from "../src/sdk/client.ts";
import { signEthereum } from "../src/sdk/transactions/ethereum.ts";
import { despiteOutages } from "./retries.ts";
import { randomWallet } from "./stakers.ts";

/** Tracks a rollup user's transaction from signing to inclusion. */
export interface UserTransaction {
  /** Set once the transaction is in a block, because with a lease the hash depends on the lease signature. */
  hash: Hash | undefined;
  /** The heights of all blocks that contain the transaction. More than one would be a bug in Crema. */
  readonly heights: Height[];
}

/** A demo rollup that submits its users' transactions to its namespace and reads every block back. */
export interface Rollup {
  readonly name: string;
  readonly namespace: NamespaceId;
  /** Keyed by the hash of the submitted data. */
  readonly transactions: ReadonlyMap<Hash, UserTransaction>;
  /** The latest height that the rollup has read. */
  readonly height: () => Height;
  /** Submits until `stopTraffic` and follows the chain until `signal` aborts. Rejects on non-transient errors. */
  run(signal: AbortSignal): Promise<void>;
  stopTraffic(): void;
}

export interface RollupOptions {
  readonly name: string;
  readonly namespace: NamespaceId;
  readonly users: number;
  /** How long each user pauses between transactions. */
  readonly restMs: number;
  readonly client: Client;
  /** Blocks up to this height predate the rollup and are skipped. */
  readonly height?: Height;
  /** Called for each block that contains transactions for this rollup. */
  readonly onContent: (height: Height, count: number) => void;
}

/** The maximum number of transactions per run. All of them stay in memory until the network stops. */
export const TRANSACTIONS_MAX = 1_000_000;
const GAS_LIMIT = 21_000n;
const MAX_FEE = 2_000_000_000n;
const TIP = 1_000_000n;

export function createRollup(options: RollupOptions): Rollup {
  const state: State = { height: Height(0n), ...options, transactions: new Map(), hasTraffic: true };
  return {
    name: options.name,
    namespace: options.namespace,
    transactions: state.transactions,
    height: () => state.height,
    run: async (signal) => {
      const users: User[] = Array.from({ length: options.users }, () => ({ wallet: randomWallet(), nonce: 0 }));
      const spending = users.map((from, index) =>
        spend(state, from, users[(index + 1) % users.length] ?? from, signal),
      );
      await Promise.all([...spending, follow(state, signal)]);
    },
    stopTraffic: () => {
      state.hasTraffic = false;
    },
  };
}

interface State extends RollupOptions {
  readonly transactions: Map<Hash, UserTransaction>;
  height: Height;
  hasTraffic: boolean;
}

interface User {
  readonly wallet: Wallet;
  nonce: number;
}

/** Sends ordinary Ethereum transfers one at a time, waiting for each to become final. */
async function spend(state: State, from: User, to: User, signal: AbortSignal): Promise<void> {
  const { namespace, transactions } = state;
  while (state.hasTraffic && !signal.aborted && transactions.size < TRANSACTIONS_MAX) {
    const { data } = await signEthereum(from.wallet, {
      chainId: namespace,
      nonce: from.nonce++,
      to: to.wallet.address,
      value: parseEther("0.001"),
      gasLimit: GAS_LIMIT,
      maxFeePerGas: MAX_FEE,
      maxPriorityFeePerGas: TIP,
    });
    transactions.set(keccakHash(data), { hash: undefined, heights: [] });
    await submit(state, data, signal);
    await sleep(systemClock, state.restMs);
  }
}

/** Retries while the network is unavailable, because a lost transaction would leave a nonce gap. */
async function submit({ client, namespace }: State, data: Uint8Array, signal: AbortSignal): Promise<void> {
  await despiteOutages(signal, () => client.submit(namespace, data, { signal }));
}

async function follow(state: State, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await despiteOutages(signal, async () => {
      const from = Height(state.height + 1n);
      for await (const block of state.client.follow(state.namespace, { from, signal })) {
        const { height } = block.header;
        for (const { hash, data } of block.transactions) {
          const known = state.transactions.get(keccakHash(data));
          if (known === undefined) continue;
          known.hash = hash;
          known.heights.push(height);
        }
        state.height = height;
        if (block.transactions.length > 0) state.onContent(height, block.transactions.length);
      }
    });
  }
}
