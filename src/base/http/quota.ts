/** Whether an address has earned a protected share. */
export type IsPreferred = (address: string) => boolean;

/** The part of the total that preferred addresses share equally, safe from eviction. */
const PROTECTED_SHARE = 1 / 2;

interface Holding {
  readonly evict: () => void;
}

interface Holder {
  amount: number;
  /** Oldest first. */
  readonly holdings: Set<Holding>;
}

/**
 * API-17: shares a resource among addresses, with a limit for each and one for all. When the resource runs out, the
 * address that holds the most gives way to a lighter or a preferred one, so a few addresses cannot lock everyone out.
 * The last amount taken may overshoot either limit.
 */
export class Quota {
  readonly #max: number;
  readonly #perAddressMax: number;
  readonly #isPreferred: IsPreferred;
  readonly #holders = new Map<string, Holder>();
  #taken = 0;

  constructor(max: number, perAddressMax: number, isPreferred: IsPreferred) {
    this.#max = max;
    this.#perAddressMax = perAddressMax;
    this.#isPreferred = isPreferred;
  }

  get isFull(): boolean {
    return this.#taken >= this.#max;
  }

  heldBy(address: string): number {
    return this.#holders.get(address)?.amount ?? 0;
  }

  /** Returns the limit that keeps this address from taking `amount`, if any. */
  exhausted(address: string, amount: number): number | undefined {
    if (this.heldBy(address) >= this.#perAddressMax) return this.#perAddressMax;
    return this.isFull && this.#victimFor(address, amount) === undefined ? this.#max : undefined;
  }

  /**
   * Reserves `amount` and returns a function that releases it, or returns undefined if there is no room. `evict` is called
   * if the amount is later given to another address, and must then free the resource. Releasing twice is harmless.
   */
  take(address: string, amount: number, evict: () => void): (() => void) | undefined {
    if (this.heldBy(address) >= this.#perAddressMax) return undefined;
    while (this.isFull) {
      const [oldest] = this.#victimFor(address, amount)?.holdings ?? [];
      if (oldest === undefined) return undefined;
      oldest.evict();
    }
    const holder = this.#holders.get(address) ?? { amount: 0, holdings: new Set() };
    const release = (): void => {
      if (!holder.holdings.delete(holding)) return;
      holder.amount -= amount;
      this.#taken -= amount;
      if (holder.holdings.size === 0) this.#holders.delete(address);
    };
    const holding = {
      evict: (): void => {
        release();
        evict();
      },
    };
    holder.holdings.add(holding);
    holder.amount += amount;
    this.#taken += amount;
    this.#holders.set(address, holder);
    return release;
  }

  #victimFor(address: string, amount: number): Holder | undefined {
    const wanted = this.heldBy(address) + amount;
    const isProtected = this.protection(address);
    // If addresses with equal shares evicted each other, no request would ever finish.
    let most = isProtected(address, wanted) ? 0 : wanted;
    let victim: Holder | undefined;
    for (const [other, holder] of this.#holders) {
      if (holder.amount <= most || isProtected(other, holder.amount)) continue;
      most = holder.amount;
      victim = holder;
    }
    return victim;
  }

  /** Returns a test for whether an address that holds this amount is safe from eviction, once `newcomer` has joined. */
  protection(newcomer: string): (address: string, amount: number) => boolean {
    let share: number | undefined;
    return (address, amount) => {
      if (!this.#isPreferred(address)) return false;
      share ??=
        (PROTECTED_SHARE * this.#max) / new Set([newcomer, ...this.#holders.keys()].filter(this.#isPreferred)).size;
      return amount <= share;
    };
  }
}
