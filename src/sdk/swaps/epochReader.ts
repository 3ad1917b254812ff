import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import { IndexTree } from "../../protocol/lightclient/indexTree.ts";
import { Height, NO_COMMITTEE, type CommitteeId } from "../../protocol/scalars.ts";
import type { Client } from "../client.ts";
import { committeeAfter } from "./contract.ts";

/** A secret that was published. */
export interface Published {
  readonly height: Height;
  /** Hash of the transaction that published the secret. */
  readonly hash: Hash;
}

/** The committee that signs the next block. */
export interface Signer {
  readonly committee: CommitteeId;
  /** When it took over, in milliseconds since 1970, or 0 if that handover was not read. */
  readonly sinceMs: number;
}

export const NO_SIGNER: Signer = { committee: NO_COMMITTEE, sinceMs: 0 };

/** Reads and verifies namespace 0 between two handovers. Its contents decide every swap that ends at the second one. */
export class EpochReader {
  /** Height of the previous handover. */
  readonly above: Height;
  readonly handover: Height;
  readonly #client: Pick<Client, "follow">;
  readonly #listeners = new Set<() => void>();
  #tree: IndexTree;
  #published = new Map<Hash, Published>();
  #height: Height;
  #timestamp = 0;
  #signer = NO_SIGNER;

  constructor(client: Pick<Client, "follow">, above: Height, epochLength: bigint) {
    this.above = above;
    this.handover = Height(above + epochLength);
    this.#client = client;
    this.#tree = new IndexTree(above);
    this.#height = this.#start;
  }

  /** The last height that has been read. A value below `above` means that the epoch has not started. */
  get height(): Height {
    return this.#height;
  }

  /** Timestamp of the last block read, in milliseconds since 1970. */
  get timestamp(): number {
    return this.#timestamp;
  }

  /** The committee after the last block read. */
  get signer(): Signer {
    return this.#signer;
  }

  get isWhole(): boolean {
    return this.#height >= this.handover;
  }

  /** The tree that the handover commits to. It is complete once the whole epoch has been read. */
  get tree(): IndexTree {
    return this.#tree;
  }

  /** Looks up the first publication of a secret by the secret's hash. */
  published(key: Hash): Published | undefined {
    return this.#published.get(key);
  }

  /** Calls the listener after each block that is read. Returns a function that unsubscribes it. */
  onProgress(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Reads up to the handover, or until the signal aborts. Throws the same errors as `Client.follow`. Calling it again after an
   * error starts over, because a resume may have abandoned blocks.
   */
  async read(signal: AbortSignal): Promise<void> {
    this.#tree = new IndexTree(this.above);
    this.#published = new Map();
    this.#height = this.#start;
    const from = Height(this.#start + 1n);
    for await (const block of this.#client.follow(HandoverIndex.LISTED, { from, signal })) {
      const { height, timestamp } = block.header;
      if (height > this.above && block.transactions.length > 0) {
        const listed = block.transactions.map(({ data, hash }) => ({ key: keccakHash(data), hash }));
        this.#tree.add(
          height,
          listed.map(({ key }) => key),
        );
        for (const { key, hash } of listed) if (!this.#published.has(key)) this.#published.set(key, { height, hash });
      }
      this.#height = height;
      this.#timestamp = Number(timestamp);
      const committee = committeeAfter(block.header);
      if (committee !== this.#signer.committee) {
        this.#signer = { committee, sinceMs: committee === block.header.committee ? 0 : this.#timestamp };
      }
      if (block.isNewest || block.transactions.length > 0 || this.isWhole) {
        for (const listener of this.#listeners) listener();
      }
      if (this.isWhole) return;
    }
  }

  get #start(): Height {
    return this.above > 0n ? Height(this.above - 1n) : this.above;
  }
}
