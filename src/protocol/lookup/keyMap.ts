import type { Key } from "./key.ts";

interface Link<T> {
  readonly key: Key;
  value: T;
  /** Another key with the same first word. */
  next: Link<T> | undefined;
}

/** A map by the value of a `Key`. It cannot be iterated, because its order would depend on the secret. */
export class KeyMap<T> {
  readonly #links = new Map<number, Link<T>>();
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
    const next = this.#links.get(key.first);
    const known = seek(next, key);
    if (known !== undefined) known.value = value;
    else {
      this.#links.set(key.first, { key, value, next });
      this.#size += 1;
    }
  }

  delete(key: Key): void {
    const head = this.#links.get(key.first);
    const link = seek(head, key);
    if (link === undefined) return;
    this.#size -= 1;
    if (link !== head) {
      for (let before = head; before !== undefined; before = before.next) {
        if (before.next === link) before.next = link.next;
      }
    } else if (link.next === undefined) this.#links.delete(key.first);
    else this.#links.set(key.first, link.next);
  }

  #find(key: Key): Link<T> | undefined {
    return seek(this.#links.get(key.first), key);
  }
}

function seek<T>(head: Link<T> | undefined, { second, third }: Key): Link<T> | undefined {
  let link = head;
  while (link !== undefined && (link.key.second !== second || link.key.third !== third)) link = link.next;
  return link;
}
