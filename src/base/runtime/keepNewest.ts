interface Entries<K> {
  readonly size: number;
  keys(): Iterable<K>;
  delete(key: K): boolean;
}

/** Deletes the oldest entries of a map or set until at most `sizeMax` are left. */
export function keepNewest<K>(entries: Entries<K>, sizeMax: number): void {
  for (const oldest of entries.keys()) {
    if (entries.size <= sizeMax) return;
    entries.delete(oldest);
  }
}

/** Sets an entry as the map's newest, and then keeps at most `sizeMax`. */
export function setNewest<K, V>(entries: Map<K, V>, key: K, value: V, sizeMax: number): void {
  entries.delete(key);
  entries.set(key, value);
  keepNewest(entries, sizeMax);
}
