import { unpackHashes, type Hash } from "../../base/crypto/hash.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { LIMITS_MAX, type ClusterConfig } from "../../protocol/ClusterConfig.ts";
import { headerOf } from "../../protocol/consensus/state.ts";
import * as Epochs from "../../protocol/Epochs.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import * as Header from "../../protocol/Header.ts";
import { IndexTree } from "../../protocol/lightclient/indexTree.ts";
import { EMPTY_NAMESPACES } from "../../protocol/NamespaceTable.ts";
import * as Payload from "../../protocol/Payload.ts";
import { Height } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { OpenedPayload } from "../mempool/openPayload.ts";
import type { Driver } from "./driver.ts";
import type { Included } from "./included.ts";
import { BLOCKS_MAX, type PayloadKeeper } from "./payloads.ts";
import type { Recorder } from "./recorder.ts";

/** The retry delay for a missing payload. */
const RETRY_MS = 1_000;

export interface IndexerPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly chain: ChainStore;
  readonly config: ClusterConfig;
  readonly driver: Pick<Driver, "state" | "fail">;
  readonly payloads: Pick<PayloadKeeper, "opened">;
  readonly included: Pick<Included, "payloadOf">;
  readonly recorder: Pick<Recorder, "isMarked" | "allows" | "judge">;
  /** Called when a failed `indexOn` is worth retrying. */
  readonly changed: () => void;
}

interface PendingCheck {
  readonly header: Header.Header;
  readonly opened: OpenedPayload;
  readonly answer: (isRight: boolean) => void;
}

/**
 * INDEX-5: computes the index that the next handover must contain. Each block is added as soon as it is final, so the
 * handover takes no longer than other blocks. After a restart, the epoch's earlier blocks must be read first.
 */
export class Indexer {
  readonly #ports: IndexerPorts;
  readonly #signal: AbortSignal;
  readonly #tree: IndexTree;
  /** The height of the newest block in the tree. */
  #height: Height;
  #isReading = false;
  readonly #questions = new Set<PendingCheck>();
  /** The entries of blocks whose payloads are not in memory. Undefined while they are being read from the disk. */
  readonly #recalled = new Map<Hash, readonly Hash[] | undefined>();

  constructor(ports: IndexerPorts, signal: AbortSignal) {
    this.#ports = ports;
    this.#signal = signal;
    const { height } = ports.chain;
    this.#height = Height(height - (height % BigInt(ports.config.epochLength)));
    this.#tree = new IndexTree(this.#height);
  }

  get sizes(): Readonly<Record<string, number>> {
    return {
      indexedHashes: this.#tree.size,
      indexQuestions: this.#questions.size,
      recalledBlocks: this.#recalled.size,
    };
  }

  /** Adds final blocks whose payloads are in memory. The others are read from the store later. */
  finalized(headers: readonly Header.Header[]): void {
    for (const header of headers) {
      const listed = this.#inMemory(header);
      if (listed === undefined) break;
      this.#add(header.height, listed);
    }
    this.#recalled.clear();
    this.#advanced();
  }

  #add(height: Height, listed: readonly Hash[]): void {
    if (height !== this.#height + 1n) return;
    this.#tree.add(height, listed);
    this.#height = height;
  }

  /** Reads the stored blocks that are not in the tree yet. */
  read(): void {
    if (this.#isReading || this.#height >= this.#ports.chain.height) return;
    this.#isReading = true;
    this.#read().catch((error: unknown) => this.#ports.driver.fail(error));
  }

  async #read(): Promise<void> {
    const { chain, clock, logger, included } = this.#ports;
    while (this.#height < chain.height && !this.#signal.aborted) {
      const height = Height(this.#height + 1n);
      const block = await chain.blockAt(height);
      const listed = block && (await this.#listedIn(block.header, (hash) => included.payloadOf(hash)));
      if (listed !== undefined) this.#add(height, listed);
      else {
        logger.warn("this node cannot vote for the next handover, because a payload is missing", { height });
        await sleep(clock, RETRY_MS, this.#signal);
      }
    }
    this.#isReading = false;
    this.#advanced();
  }

  #advanced(): void {
    this.resolvePending();
    this.#ports.changed();
  }

  async #listedIn(
    header: Header.Header,
    payloadOf: (block: Hash) => Promise<Uint8Array | undefined>,
  ): Promise<readonly Hash[] | undefined> {
    if (header.namespaces === EMPTY_NAMESPACES) return [];
    const bytes = await payloadOf(Header.hash(header));
    const decoded = bytes && Payload.decode(bytes, LIMITS_MAX);
    return decoded?.ok === true ? HandoverIndex.listed(decoded.payload) : undefined;
  }

  /**
   * Returns the index for a handover that builds on `parent` and adds `listed`, or undefined while a payload is
   * missing.
   */
  indexOn(parent: Header.Header, listed: readonly Hash[]): Transaction.Transaction | undefined {
    const { state } = this.#ports.driver;
    const { header: anchor } = state.anchor;
    if (this.#height !== anchor.height) return undefined;
    const above: { readonly height: Height; readonly listed: readonly Hash[] }[] = [];
    for (let header = parent; Header.hash(header) !== Header.hash(anchor);) {
      const known = this.#inMemory(header) ?? this.#recall(header);
      const next = headerOf(state, header.parent);
      if (known === undefined || next === undefined) return undefined;
      above.unshift({ height: header.height, listed: known });
      header = next;
    }
    const tree = this.#tree.copy();
    for (const block of above) tree.add(block.height, block.listed);
    tree.add(Height(parent.height + 1n), listed);
    return tree.transaction;
  }

  #inMemory(header: Header.Header): readonly Hash[] | undefined {
    return header.namespaces === EMPTY_NAMESPACES ? [] : this.#ports.payloads.opened(Header.hash(header))?.listed;
  }

  /** Reads the entries of a block that was certified before a restart. */
  #recall(header: Header.Header): readonly Hash[] | undefined {
    const { chain, driver } = this.#ports;
    const block = Header.hash(header);
    if (this.#recalled.has(block)) return this.#recalled.get(block);
    this.#recalled.set(block, undefined);
    this.#listedIn(header, (hash) => chain.payload(hash)).then(
      (listed) => {
        if (listed === undefined) {
          // The block is not certified yet. Its payload will be in memory when it is.
          this.#recalled.delete(block);
          return;
        }
        this.#recalled.set(block, listed);
        this.#advanced();
      },
      (error: unknown) => driver.fail(error),
    );
    return undefined;
  }

  /**
   * INDEX-1: returns whether a handover contains the right index and record, or any other block contains neither. For a
   * handover, the result may have to wait for other payloads.
   */
  check(header: Header.Header, opened: OpenedPayload): boolean | Promise<boolean> {
    const { config, recorder } = this.#ports;
    if (!Epochs.isLast(header.height, BigInt(config.epochLength))) {
      const mark = recorder.isMarked(header.height) ? Transaction.hash(HandoverIndex.VERSION_MARK) : "";
      return indexesIn(opened).join() === mark && recorder.allows(opened);
    }
    return new Promise((answer) => {
      this.#questions.add({ header, opened, answer });
      keepNewest(this.#questions, BLOCKS_MAX);
      this.resolvePending();
    });
  }

  /** Resolves the pending checks whose payloads are now available. */
  resolvePending(): void {
    for (const question of this.#questions) {
      const { header, opened, answer } = question;
      const parent = headerOf(this.#ports.driver.state, header.parent);
      const index = parent && this.indexOn(parent, opened.listed);
      if (parent === undefined || index === undefined) continue;
      const isRecorded = this.#ports.recorder.judge(this.#ports.driver.state, header, parent, opened);
      if (isRecorded === undefined) continue;
      this.#questions.delete(question);
      const given = indexesIn(opened);
      answer(isRecorded && given.length === 1 && given[0] === Transaction.hash(index));
    }
  }
}

/** The transactions in the namespace that is reserved for the index of a handover. */
function indexesIn({ namespaces }: OpenedPayload): readonly Hash[] {
  const leaves = namespaces.find(({ namespace }) => namespace === HandoverIndex.NAMESPACE)?.leaves;
  return leaves === undefined ? [] : unpackHashes(leaves);
}
