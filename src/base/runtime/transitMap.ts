/**
 * A map for values that pass through quickly, in the order of insertion.
 *
 * V8 replaces the table of a `Map` as entries come and go. Until the next full collection, each discarded table keeps its values
 * alive, which promotes them to the old generation. Here, the tables hold only positions in an array. That array keeps its peak length
 * until `clear`, so the owner must limit the number of entries.
 */
export class TransitMap<K extends number | string, V extends object> {
  readonly #positions = new Map<K, number>();
  readonly #values: (V | undefined)[] = [];
  readonly #free: number[] = [];

  get size(): number {
    return this.#positions.size;
  }

  has(key: K): boolean {
    return this.#positions.has(key);
  }

  get(key: K): V | undefined {
    const at = this.#positions.get(key);
    return at === undefined ? undefined : this.#values[at];
  }

  set(key: K, value: V): void {
    const at = this.#positions.get(key) ?? this.#free.pop() ?? this.#values.length;
    this.#positions.set(key, at);
    this.#values[at] = value;
  }

  delete(key: K): boolean {
    const at = this.#positions.get(key);
    if (at === undefined) return false;
    this.#values[at] = undefined;
    this.#free.push(at);
    return this.#positions.delete(key);
  }

  clear(): void {
    this.#positions.clear();
    this.#values.length = 0;
    this.#free.length = 0;
  }

  /** As with a `Map`, entries may be added and deleted during the iteration. */
  *values(): Generator<V, void, undefined> {
    for (const at of this.#positions.values()) {
      const value = this.#values[at];
      if (value !== undefined) yield value;
    }
  }
}
