import { concatBytes } from "../../src/base/codec/hex.ts";
import { keccakHash, ZERO_HASH, type Hash } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import * as HandoverIndex from "../../src/protocol/HandoverIndex.ts";
import type { Confirmation } from "../../src/protocol/lightclient/confirmation.ts";
import { IndexTree } from "../../src/protocol/lightclient/indexTree.ts";
import { CommitteeId, Epoch, Height, View, type NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import type { NamespaceContent, NamespaceTransaction } from "../../src/sdk/blocks/verifiedBlock.ts";
import { bls, genesis } from "../support/chain.ts";

const SIGNATURE = bls.sign(new Uint8Array(32).fill(7), new Uint8Array(32));

/** A model of Crema that contains only namespace 0 and finalizes blocks on demand. */
export class ModelCrema {
  readonly epochLength: bigint;
  resumes = 0;
  /** The handover at which committee 2 replaces committee 1. */
  changeAt: bigint | undefined;
  readonly #contents: (readonly NamespaceTransaction[])[] = [[]];
  readonly #places = new Map<Hash, Height>();
  readonly #times: number[] = [];
  readonly #handovers = new Map<Hash, Height>();
  readonly #published = new Map<Hash, Height>();
  #waiting: Uint8Array[] = [];
  #tree = new IndexTree(Height(0n));
  #listeners: (() => void)[] = [];

  constructor(epochLength: bigint, nowMs: number) {
    this.epochLength = epochLength;
    this.#times.push(nowMs);
  }

  get height(): Height {
    return Height(BigInt(this.#contents.length - 1));
  }

  publishedAt(key: Hash): Height | undefined {
    return this.#published.get(key);
  }

  /** Returns the hash of the transaction that publishes a secret. */
  hashOf(secret: Uint8Array): Hash {
    return Transaction.hash(Transaction.plain(HandoverIndex.LISTED, secret));
  }

  submit(secret: Uint8Array): void {
    this.#waiting.push(secret);
  }

  /** Finalizes a block. `includes` decides for each pending secret whether the leader includes it. */
  grow(nowMs: number, includes: () => boolean): void {
    const height = Height(this.height + 1n);
    const included = this.#waiting.filter((secret) => !this.#published.has(keccakHash(secret)) && includes());
    const fresh = [...new Map(included.map((secret) => [keccakHash(secret), secret])).entries()];
    this.#waiting = this.#waiting.filter((secret) => !included.includes(secret));
    for (const [key] of fresh) this.#published.set(key, height);
    const content = fresh.map(([, data], index) => {
      const { envelope } = Transaction.plain(HandoverIndex.LISTED, data);
      return { data, envelope, index, hash: Transaction.hash({ envelope }) };
    });
    this.#contents.push(content);
    for (const { hash } of content) this.#places.set(hash, height);
    this.#times.push(nowMs);
    this.#tree.add(
      height,
      fresh.map(([key]) => key),
    );
    if (height % this.epochLength === 0n) {
      this.#handovers.set(Transaction.hash(this.#tree.transaction), height);
      this.#tree = new IndexTree(height);
    }
    for (const listener of this.#listeners.splice(0)) listener();
  }

  /** Drops the blocks above `height`, as a resume can. The remaining blocks of that epoch must be empty. */
  rewind(height: bigint): void {
    this.#contents.length = this.#times.length = Number(height) + 1;
    for (const heights of [this.#places, this.#published, this.#handovers]) {
      for (const [hash, at] of heights) if (at > height) heights.delete(hash);
    }
    this.#tree = new IndexTree(Height(height - (height % this.epochLength)));
    this.resumes++;
  }

  /** Resolves with the next block. */
  next(): Promise<void> {
    return new Promise((resolve) => this.#listeners.push(resolve));
  }

  contentAt(height: Height): NamespaceContent {
    const transactions = this.#contents[Number(height)] ?? [];
    const { header, finalized } = this.#block(height);
    const proof = { kind: "absent" as const, size: 0n };
    const isNewest = height === this.height;
    return { hash: ZERO_HASH, header, finalized, namespace: HandoverIndex.LISTED, transactions, proof, isNewest };
  }

  /** Undefined while the transaction is not in a block. */
  confirmation(namespace: NamespaceId, hash: Hash): Confirmation | undefined {
    if (namespace === HandoverIndex.NAMESPACE) {
      const height = this.#handovers.get(hash);
      return height && this.#confirmation(height, new Uint8Array(1));
    }
    const height = this.#places.get(hash);
    const found = this.#contents[Number(height ?? 0n)]?.find((transaction) => transaction.hash === hash);
    return height && found && this.#confirmation(height, found.data);
  }

  #confirmation(height: Height, data: Uint8Array): Confirmation {
    const entry = { namespace: HandoverIndex.LISTED, txCount: 1n, txRoot: ZERO_HASH };
    return {
      ...this.#block(height),
      namespace: { kind: "present", entry, index: 0n, size: 1n, path: [] },
      transaction: { index: 0n, path: [] },
      envelope: concatBytes(new Uint8Array(1), data),
    };
  }

  #block(height: Height): Pick<Confirmation, "header" | "finalized"> {
    const timestamp = BigInt(expectPresent(this.#times[Number(height)], "a block"));
    const committee = CommitteeId(height > (this.changeAt ?? height) ? 2n : 1n);
    const nextCommittee = CommitteeId(height === this.changeAt ? 2n : 0n);
    const header = { ...genesis, height, timestamp, committee, nextCommittee };
    const vote = { kind: "finalize", epoch: Epoch(1n), view: View(1n), block: ZERO_HASH } as const;
    return { header, finalized: { header, certificate: { vote, absent: new Uint8Array(1), signature: SIGNATURE } } };
  }
}
