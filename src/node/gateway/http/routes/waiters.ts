import type { Hash } from "../../../../base/crypto/hash.ts";
import { Quota, type IsPreferred } from "../../../../base/http/quota.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import { Notifier } from "../../../../base/runtime/notifier.ts";
import { timeLimit } from "../../../../base/runtime/timeLimit.ts";
import type { GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import type { TransactionPlace } from "../../../../protocol/api/submission.ts";
import type { NamespaceId } from "../../../../protocol/scalars.ts";
import type { Caller } from "../limits/clientLimits.ts";

/** How long a request waits for its transaction to become final. */
export const WAIT_MS = 5_000;
/** Memory limits for waiting requests, per address and in total. Each costs its transaction plus `WAITER_BYTES`. */
export const WAITING_BYTES_PER_ADDRESS_MAX = 16 * 1024 * 1024;
export const WAITING_BYTES_MAX = 32 * 1024 * 1024;
/** The approximate memory used by a connection and its request. */
export const WAITER_BYTES = 16 * 1024;

export type FinalPlace = Extract<TransactionPlace, { readonly kind: "finalized" }>;

export interface Awaited {
  readonly namespace: NamespaceId;
  readonly hash: Hash;
  /** The size of the transaction if the request carried it, since it stays in memory while the request waits. */
  readonly bytes: number;
}

/** Requests that wait until a transaction is final. After every final block, each one looks for its transaction again. */
export class Waiters {
  readonly #queries: Pick<GatewayQueries, "transaction">;
  readonly #clock: Clock;
  readonly #memory: Quota;
  readonly #blocks = new Notifier();
  readonly #unsubscribe: () => void;

  constructor(queries: Pick<GatewayQueries, "transaction" | "subscribe">, clock: Clock, isPreferred: IsPreferred) {
    this.#queries = queries;
    this.#clock = clock;
    this.#memory = new Quota(WAITING_BYTES_MAX, WAITING_BYTES_PER_ADDRESS_MAX, isPreferred);
    this.#unsubscribe = queries.subscribe(() => this.#blocks.notify());
  }

  /**
   * Resolves when the transaction is final. Resolves to undefined after `WAIT_MS`, when the client has disconnected, or earlier
   * if too many requests are waiting.
   */
  async finality(
    { namespace, hash, bytes }: Awaited,
    caller: Pick<Caller, "address" | "onLeave">,
  ): Promise<FinalPlace | undefined> {
    const limit = timeLimit(this.#clock, WAIT_MS);
    const end = (): void => limit.end();
    const release = this.#memory.take(caller.address, WAITER_BYTES + bytes, end);
    if (release === undefined) end();
    caller.onLeave(end);
    try {
      for (;;) {
        // A block that arrives during the lookup may contain the transaction, so it must end the wait too.
        const since = this.#blocks.count;
        const place = await this.#queries.transaction(namespace, hash);
        if (place.kind === "finalized") return place;
        if (limit.signal.aborted) return undefined;
        await this.#blocks.wait({ signal: limit.signal, since });
      }
    } finally {
      end();
      release?.();
    }
  }

  close(): void {
    this.#unsubscribe();
  }
}
