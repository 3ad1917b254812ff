import type { IsPreferred } from "../../../../base/http/quota.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import { setNewest } from "../../../../base/runtime/keepNewest.ts";

/** An address is preferred for this long after it has used a lease. */
export const PREFERRED_MS = 30_000;
/** More than the leases of two days (LEASE-2). */
const LEASES_MAX = 2_048;

/** API-16: the addresses that the gateway prefers, because they have recently used a lease. */
export class Lessees {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #untilMs = new Map<string, number>();
  /** The address that each lease covers. */
  readonly #holders = new Map<bigint, { readonly address: string; readonly untilMs: number }>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /**
   * Called when the node has accepted a leased transaction from this address. A lease covers one address for as long as
   * that address goes on submitting, so nobody can displace it by replaying its transactions.
   */
  used(address: string, lease: bigint): void {
    const nowMs = this.#clock.monotonicMs();
    const holder = this.#holders.get(lease);
    if (holder !== undefined && holder.address !== address && holder.untilMs > nowMs) return;
    const untilMs = nowMs + PREFERRED_MS;
    setNewest(this.#holders, lease, { address, untilMs }, LEASES_MAX);
    setNewest(this.#untilMs, address, untilMs, LEASES_MAX);
  }

  readonly isPreferred: IsPreferred = (address) => {
    const untilMs = this.#untilMs.get(address);
    return untilMs !== undefined && this.#clock.monotonicMs() < untilMs;
  };
}
