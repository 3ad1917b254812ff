import type { Hash } from "../../base/crypto/hash.ts";
import { assert } from "../../base/runtime/assert.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import type { Certificate } from "../../protocol/Certificate.ts";
import * as Header from "../../protocol/Header.ts";
import * as History from "../../protocol/History.ts";
import type { Contents } from "../../protocol/Payload.ts";
import { Height } from "../../protocol/scalars.ts";
import { historyOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { FinalBlock } from "../chain/records.ts";
import type { Payloads } from "./payloads.ts";

/** Consecutive final blocks that have yet to be stored. */
export interface FinalHeaders {
  readonly headers: readonly Header.Header[];
  /** Finalizes the last block. Absent if a resume made the blocks final. */
  readonly certificate?: Certificate;
  /** By block hash, for the payloads that this node has hashed already. */
  readonly contents?: ReadonlyMap<Hash, Contents>;
}

/** Consecutive final blocks, with the finalizations among them. */
export interface FinalBlocks {
  readonly blocks: readonly FinalBlock[];
  readonly certificates: readonly Certificate[];
  readonly contents?: ReadonlyMap<Hash, Contents> | undefined;
}

export interface BlockWriterPorts {
  readonly chain: ChainStore;
  readonly payloads: Payloads;
  readonly supervisor: Supervisor;
  /** How many recent blocks keep their payloads. Undefined keeps all payloads. */
  readonly retentionHeights: bigint | undefined;
}

/** The only writer of final blocks, whether they come from consensus, from other nodes or from a resume. */
export class BlockWriter {
  readonly #ports: BlockWriterPorts;
  readonly #finalListeners = new Set<(final: FinalBlocks) => void>();
  readonly #storedListeners = new Set<(height: Height) => void>();
  readonly #grown = new Notifier();

  constructor(ports: BlockWriterPorts) {
    this.#ports = ports;
  }

  /**
   * STORE-1: stores blocks with their payloads. `newest` is the greatest known height. Returns false if `signal`
   * aborted it.
   */
  async store({ headers, certificate, contents }: FinalHeaders, newest: Height, signal: AbortSignal): Promise<boolean> {
    const { chain, payloads } = this.#ports;
    const fresh = headers.filter(({ height }) => height > chain.height);
    const blocks = await payloads.fetchMissing(fresh, newest, signal);
    if (blocks === undefined || signal.aborted) return false;
    if (blocks.length === 0) return true;
    let history = historyOf(chain);
    assert(history.size === fresh[0]?.height, "blocks must be stored in order");
    for (const header of fresh) history = History.append(history, Header.hash(header));
    this.#announce({ blocks, contents, certificates: certificate === undefined ? [] : [certificate] });
    await chain.append(blocks, certificate, history);
    this.#stored(chain.height);
    return true;
  }

  /** Tells the listeners that the blocks that they have heard of may be gone. */
  announceRollback(): void {
    this.#announce({ blocks: [], certificates: [] });
  }

  /** Calls `listener` with final blocks before they are stored. Returns a function that unsubscribes it. */
  onFinal(listener: (final: FinalBlocks) => void): () => void {
    this.#finalListeners.add(listener);
    return () => void this.#finalListeners.delete(listener);
  }

  /** Calls `listener` with the new height once blocks are stored. Returns a function that unsubscribes it. */
  onStored(listener: (height: Height) => void): () => void {
    this.#storedListeners.add(listener);
    return () => void this.#storedListeners.delete(listener);
  }

  /** Resolves when the block at `height` is stored, or when `signal` aborts. */
  async reached(height: Height, signal: AbortSignal): Promise<void> {
    while (this.#ports.chain.height < height && !signal.aborted) await this.#grown.wait({ signal });
  }

  #announce(final: FinalBlocks): void {
    for (const listener of [...this.#finalListeners]) listener(final);
  }

  #stored(height: Height): void {
    const { chain, supervisor, retentionHeights } = this.#ports;
    for (const listener of [...this.#storedListeners]) listener(height);
    this.#grown.notify();
    if (retentionHeights !== undefined && height > retentionHeights) {
      supervisor.guard(chain.prunePayloads(Height(height - retentionHeights)));
    }
  }
}
