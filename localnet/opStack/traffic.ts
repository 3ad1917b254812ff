import { keccak256, type Wallet } from "ethers";

import { quantity } from "../../src/base/codec/schemas.ts";
import type { Rpc } from "../../src/base/http/rpcClient.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { keepNewest } from "../../src/base/runtime/keepNewest.ts";

/** A transfer that a user has signed and sent. */
export interface Transfer {
  readonly hash: string;
  readonly sentMs: number;
  /** The block in which a reader first saw the transfer. */
  block?: { readonly number: number; readonly seenMs: number };
}

/** Simulated users of an OP Stack chain who continuously send each other ether. */
export interface Traffic {
  readonly transfers: ReadonlyMap<string, Transfer>;
  /** Must be called with each new block. */
  take(block: { readonly number: number; readonly seenMs: number; readonly transactions: readonly string[] }): void;
  /** Stops the users after their current transfers, and resolves once they are done. */
  stop(): Promise<void>;
}

export interface TrafficOptions {
  readonly accounts: readonly Wallet[];
  readonly chainId: number;
  /** The execution clients to send transactions to. A user tries the next one after a timeout. */
  readonly targets: () => readonly Rpc[];
  readonly restMs: number;
}

/** The number of recent transfers to keep. */
const TRANSFERS_MAX = 100_000;
const MAX_FEE = 10_000_000_000;
const TIP = 1_000_000;
const POLL_MS = 100;
/** How long a user waits before resending a transfer. */
const PATIENCE_MS = 3_000;

export function startTraffic(options: TrafficOptions): Traffic {
  const transfers = new Map<string, Transfer>();
  let isRunning = true;

  /** Asks until a client answers, or the users are stopped. */
  async function estimate(from: Wallet, to: Wallet): Promise<bigint> {
    const transfer = { from: from.address, to: to.address, value: "0x1" };
    while (isRunning) {
      for (const rpc of options.targets()) {
        const { data } = quantity.safeParse(await rpc.call("eth_estimateGas", [transfer]).catch(() => undefined));
        if (data !== undefined) return data;
      }
      await sleep(systemClock, POLL_MS);
    }
    return 0n;
  }

  async function spend(from: Wallet, index: number): Promise<void> {
    const { accounts, chainId, targets, restMs } = options;
    const to = accounts[(index + 1) % accounts.length] ?? from;
    const gasLimit = await estimate(from, to);
    for (let nonce = 0; isRunning; nonce++) {
      const fees = { gasLimit, maxFeePerGas: MAX_FEE, maxPriorityFeePerGas: TIP };
      const bytes = await from.signTransaction({ type: 2, chainId, nonce, to: to.address, value: 1, ...fees });
      const transfer: Transfer = { hash: keccak256(bytes), sentMs: systemClock.monotonicMs() };
      transfers.set(transfer.hash, transfer);
      keepNewest(transfers, TRANSFERS_MAX);
      const isOpen = (): boolean => transfer.block === undefined && isRunning;
      // Keep retrying, because an abandoned transfer would leave a nonce gap.
      for (let attempt = 0; isOpen(); attempt++) {
        const all = targets();
        // The call fails if the client is down or already has the transaction.
        await all[(index + attempt) % all.length]?.call("eth_sendRawTransaction", [bytes]).catch(() => undefined);
        const deadline = systemClock.monotonicMs() + PATIENCE_MS;
        while (isOpen() && systemClock.monotonicMs() < deadline) await sleep(systemClock, POLL_MS);
      }
      await sleep(systemClock, restMs);
    }
  }

  const users = options.accounts.map(spend);
  return {
    transfers,
    take: ({ number, seenMs, transactions }) => {
      for (const hash of transactions) {
        const transfer = transfers.get(hash);
        if (transfer !== undefined) transfer.block ??= { number, seenMs };
      }
    },
    stop: async () => {
      isRunning = false;
      await Promise.all(users);
    },
  };
}
