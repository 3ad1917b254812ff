import { hashFromBytes, ZERO_HASH, type Hash } from "../../base/crypto/hash.ts";
import * as Merkle from "../../base/crypto/merkle.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import * as HandoverIndex from "../HandoverIndex.ts";
import { GENESIS_HEIGHT, type Height } from "../scalars.ts";
import type { Transaction } from "../Transaction.ts";

const HASH_BYTES = 32;

/** The hashes of one level of the tree, in one buffer to save memory. */
class Level {
  #bytes: Uint8Array;
  #size: number;

  constructor(bytes = new Uint8Array(HASH_BYTES), size = 0) {
    this.#bytes = bytes;
    this.#size = size;
  }

  get size(): number {
    return this.#size;
  }

  at(place: number): Uint8Array {
    return this.#bytes.subarray(place * HASH_BYTES, (place + 1) * HASH_BYTES);
  }

  /** Replaces a hash, or adds the next one. */
  put(place: number, hash: Uint8Array): void {
    if (place * HASH_BYTES === this.#bytes.length) {
      const longer = new Uint8Array(2 * this.#bytes.length);
      longer.set(this.#bytes);
      this.#bytes = longer;
    }
    this.#bytes.set(hash, place * HASH_BYTES);
    this.#size = Math.max(this.#size, place + 1);
  }

  copy(): Level {
    return new Level(this.#bytes.slice(), this.#size);
  }
}

/** A leaf with its Merkle proof. */
export interface ProvenLeaf {
  readonly leaf: HandoverIndex.Leaf;
  readonly index: bigint;
  readonly size: bigint;
  /** From the leaf upwards. */
  readonly path: readonly Hash[];
}

/** INDEX-3: the growing tree of the next handover's index. A new leaf changes its own path and that of the next lower hash. */
export class IndexTree {
  /** In the order in which they were added. */
  #leaves: Omit<HandoverIndex.Leaf, "next">[];
  /** Leaf indexes, sorted by hash. */
  #order = Uint32Array.of(0);
  /** From the leaves upwards. */
  #levels = [new Level()];

  /** `above` is the height of the previous handover. */
  constructor(above: Height) {
    this.#leaves = [{ hash: ZERO_HASH, height: above }];
    this.#hash(new Set([0]));
  }

  copy(): IndexTree {
    const copy = new IndexTree(GENESIS_HEIGHT);
    copy.#leaves = this.#leaves.slice();
    copy.#order = this.#order.slice();
    copy.#levels = this.#levels.map((level) => level.copy());
    return copy;
  }

  get size(): number {
    return this.#leaves.length;
  }

  /** Adds a block's indexed hashes. A hash that an earlier block already added keeps its leaf. */
  add(height: Height, hashes: readonly Hash[]): void {
    const fresh = [...new Set(hashes)].filter((hash) => this.#leaves[this.#placeOf(hash)]?.hash !== hash);
    const places = new Map(fresh.map((hash, i) => [hash, this.size + i]));
    const changed = new Set(places.values());
    const order = new Uint32Array(this.size + fresh.length);
    let copied = 0;
    fresh.toSorted().forEach((hash, i) => {
      const rank = this.#rankAbove(hash);
      order.set(this.#order.subarray(copied, rank), copied + i);
      copied = rank;
      order[rank + i] = expectPresent(places.get(hash), "the index of a new leaf");
      changed.add(order[rank + i - 1] ?? 0);
    });
    order.set(this.#order.subarray(copied), copied + fresh.length);
    this.#order = order;
    for (const hash of fresh) this.#leaves.push({ hash, height });
    this.#hash(changed);
  }

  /** The transaction with which the handover block publishes the index. */
  get transaction(): Transaction {
    const top = expectPresent(this.#levels.at(-1), "a root");
    return HandoverIndex.transaction(this.size, top.at(0));
  }

  /** Proves when data with this hash was published, or that it was not. */
  prove(hash: Hash): ProvenLeaf {
    const place = this.#placeOf(hash);
    const path = this.#levels.flatMap((level, depth) => {
      const sibling = (place >> depth) ^ 1;
      return sibling < level.size ? [hashFromBytes(level.at(sibling))] : [];
    });
    return { leaf: this.#leafAt(place), index: BigInt(place), size: BigInt(this.size), path };
  }

  /** The index of the leaf with this hash, or with the next lower hash. */
  #placeOf(hash: Hash): number {
    return expectPresent(this.#order[this.#rankAbove(hash) - 1], "a leaf at or below the hash");
  }

  /** The number of leaves whose hash is less than or equal to this one. */
  #rankAbove(hash: Hash): number {
    let low = 0;
    let high = this.#order.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const place = expectPresent(this.#order[middle], "a leaf index");
      if (expectPresent(this.#leaves[place], "a leaf").hash <= hash) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #leafAt(place: number): HandoverIndex.Leaf {
    const leaf = expectPresent(this.#leaves[place], "a leaf");
    const higher = this.#order[this.#rankAbove(leaf.hash)];
    return { ...leaf, next: (higher === undefined ? undefined : this.#leaves[higher]?.hash) ?? HandoverIndex.LAST };
  }

  /** Updates the hashes of these leaves, and of everything above them. */
  #hash(changed: ReadonlySet<number>): void {
    for (const place of changed) {
      this.#levels[0]?.put(place, Merkle.leafHash(HandoverIndex.leaf(this.#leafAt(place))));
    }
    let places = changed;
    for (let depth = 0; ; depth++) {
      const below = expectPresent(this.#levels[depth], "a level");
      if (below.size === 1) return;
      const level = (this.#levels[depth + 1] ??= new Level());
      places = new Set([...places].map((place) => place >> 1));
      for (const place of places) {
        const [left, right] = [below.at(2 * place), 2 * place + 1];
        level.put(place, right < below.size ? Merkle.nodeHash(left, below.at(right)) : left);
      }
    }
  }
}
