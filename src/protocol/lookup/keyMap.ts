import type { Key } from "./key.ts";

interface Link<T> {
  readonly key: Key;
  value: T;
  /** Another key in the same bucket. */
  next: Link<T> | undefined;
}

const FIRST_BUCKETS = 16;

/**
 * A map by the value of a `Key`. It cannot be iterated, because its order would depend on the secret. A key is a hash already, so it
 * picks its bucket directly. The buckets never shrink, and take at most 16 bytes per entry at the map's peak size.
 */
export class KeyMap<T> {
  #buckets = emptyBuckets<T>(FIRST_BUCKETS);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: Key): T | undefined {
    return this.#find(key)?.value;
  }

  has(key: Key): boolean {
    return this.#find(key) !== undefined;
  }

  set(key: Key, value: T): void {
    const known = this.#find(key);
    if (known !== undefined) known.value = value;
    else {
      if (++this.#size > this.#buckets.length) this.#grow();
      this.#insert({ key, value, next: undefined });
    }
  }

  delete(key: Key): void {
    const at = this.#bucketOf(key);
    let before: Link<T> | undefined;
    for (let link = this.#buckets[at]; link !== undefined; before = link, link = link.next) {
      if (!isSame(link.key, key)) continue;
      if (before === undefined) this.#buckets[at] = link.next;
      else before.next = link.next;
      this.#size -= 1;
      return;
    }
  }

  #bucketOf({ first }: Key): number {
    return first & (this.#buckets.length - 1);
  }

  #find(key: Key): Link<T> | undefined {
    let link = this.#buckets[this.#bucketOf(key)];
    while (link !== undefined && !isSame(link.key, key)) link = link.next;
    return link;
  }

  #insert(link: Link<T>): void {
    const at = this.#bucketOf(link.key);
    link.next = this.#buckets[at];
    this.#buckets[at] = link;
  }

  #grow(): void {
    const before = this.#buckets;
    this.#buckets = emptyBuckets(2 * before.length);
    for (let link of before) {
      while (link !== undefined) {
        const { next } = link;
        this.#insert(link);
        link = next;
      }
    }
  }
}

function emptyBuckets<T>(count: number): (Link<T> | undefined)[] {
  return new Array<Link<T> | undefined>(count).fill(undefined);
}

function isSame(one: Key, other: Key): boolean {
  return one.first === other.first && one.second === other.second && one.third === other.third;
}
