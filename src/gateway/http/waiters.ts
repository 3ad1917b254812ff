import type { GatewayQueries } from "../../api/gatewayQueries.ts";
import type { TransactionPlace } from "../../api/submission.ts";
import type { Hash } from "../../crypto/hash.ts";
import { Quota } from "../../http/quota.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { IsPreferred } from "../../http/quota.ts";

/** How long a request waits for its transaction to become final. */
export const WAIT_MS = 5_000;
/** Memory limits for waiting requests, per address and in total. Each costs its transaction plus `WAITER_BYTES`. */
export const WAITING_BYTES_PER_ADDRESS_MAX = 16 * 1024 * 1024;
export const WAITING_BYTES_MAX = 32 * 1024 * 1024;
/** The approximate memory used by a connection and its request. */
export const WAITER_BYTES = 16 * 1024;

/** The client that sent a request. */
export interface Caller {
  /** The group of addresses that share the limits. */
  readonly address: string;
  /** Calls `listener` when the connection closes or the response has been sent. */
  onLeave(listener: () => void): void;
  /** API-16: called when the node has accepted a transaction that this lease's submitter signed. */
  usedLease(lease: bigint): void;
}

export type FinalPlace = Extract<TransactionPlace, { readonly kind: "finalized" }>;

export interface Awaited {
  readonly namespace: NamespaceId;
  readonly hash: Hash;
  /** The size of the transaction if the request carried it, since it stays in memory while the request waits. */
  readonly bytes: number;
}

/** Requests that wait until a transaction is final. */
export interface Waiters {
  /**
   * Resolves when the transaction is final. Resolves to undefined after `WAIT_MS`, when the client has disconnected, or earlier
   * if too many requests are waiting.
   */
  finality(transaction: Awaited, caller: Pick<Caller, "address" | "onLeave">): Promise<FinalPlace | undefined>;
  close(): void;
}

/** After every final block, each waiting request looks for its transaction again. */
export function createWaiters(
  queries: Pick<GatewayQueries, "transaction" | "subscribe">,
  clock: Clock,
  isPreferred: IsPreferred,
): Waiters {
  const quota = new Quota(WAITING_BYTES_MAX, WAITING_BYTES_PER_ADDRESS_MAX, isPreferred);
  const sleepers = new Set<() => void>();
  let blocks = 0;
  const unsubscribe = queries.subscribe(() => {
    blocks += 1;
    for (const wake of sleepers) wake();
  });

  return {
    finality: async ({ namespace, hash, bytes }, caller) => {
      let hasEnded = false;
      const isOver = (): boolean => hasEnded;
      let wake: () => void = () => undefined;
      const end = (): void => {
        hasEnded = true;
        wake();
      };
      const release = quota.take(caller.address, WAITER_BYTES + bytes, end);
      if (release === undefined) end();
      const cancel = clock.setTimer(WAIT_MS, end);
      caller.onLeave(end);
      try {
        for (;;) {
          const seen = blocks;
          const place = await queries.transaction(namespace, hash);
          if (place.kind === "finalized") return place;
          if (isOver()) return undefined;
          // Sleep only if no block arrived during the lookup, since a new block might contain the transaction.
          if (blocks === seen) {
            await new Promise<void>((resolve) => {
              wake = resolve;
              sleepers.add(resolve);
            });
            sleepers.delete(wake);
          }
        }
      } finally {
        cancel();
        release?.();
      }
    },
    close: unsubscribe,
  };
}
