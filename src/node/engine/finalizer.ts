import type { Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { Serial } from "../../base/runtime/serial.ts";
import type { Finalized } from "../../protocol/consensus/output.ts";
import * as Header from "../../protocol/Header.ts";
import type { Contents } from "../../protocol/Payload.ts";
import type { Signer } from "../signer/signer.ts";
import type { BlockWriter } from "../sync/blockWriter.ts";
import type { Builder } from "./building/builder.ts";
import type { Driver } from "./driver.ts";
import type { Included } from "./included.ts";
import type { Indexer } from "./indexer.ts";
import type { PayloadKeeper } from "./payloads.ts";
import type { Recorder } from "./recorder.ts";
import type { VoteLog } from "./voteLog.ts";

/** If the newest block is older than this, the node has probably not caught up yet. */
export const CURRENT_BLOCK_AGE_MS = 60_000;

export interface FinalizerPorts {
  readonly clock: Clock;
  readonly driver: Driver;
  readonly payloads: PayloadKeeper;
  readonly builder: Builder;
  readonly indexer: Indexer;
  readonly recorder: Recorder;
  readonly included: Included;
  readonly writer: BlockWriter;
  readonly voteLog: VoteLog;
  readonly signer: Signer;
  readonly voteWindow: number;
}

/** Removes the transactions of final blocks from the pool, and stores the blocks in order. */
export class Finalizer {
  readonly #ports: FinalizerPorts;
  readonly #signal: AbortSignal;
  readonly #writes = new Serial();
  /** How many final blocks have transactions that this node does not know yet. */
  #unknown = 0;

  constructor(ports: FinalizerPorts, signal: AbortSignal) {
    this.#ports = ports;
    this.#signal = signal;
  }

  /** Whether this node knows the transactions of all final blocks. */
  get knowsAllPayloads(): boolean {
    return this.#unknown === 0;
  }

  finalize(output: Finalized): void {
    const { driver, payloads, builder, indexer, included } = this.#ports;
    const unopened: Header.Header[] = [];
    const contents = new Map<Hash, Contents>();
    for (const header of output.headers) {
      const opened = payloads.opened(Header.hash(header));
      included.finalized(header, opened);
      if (opened === undefined) unopened.push(header);
      else contents.set(Header.hash(header), opened.namespaces);
    }
    this.#unknown += unopened.length;
    builder.finalized(output);
    this.#ports.recorder.finalized(output.headers);
    // This call may build a block immediately, so `#unknown` must already be up to date.
    indexer.finalized(output.headers);
    void this.#writes.run(() => this.#store(output, contents, unopened).catch((error: unknown) => driver.fail(error)));
    payloads.finalized(output.certificate.vote.view);
  }

  /** Resolves when the blocks so far are stored, or have been given up. */
  idle(): Promise<void> {
    return this.#writes.idle();
  }

  async #store(
    { headers, certificate }: Finalized,
    contents: ReadonlyMap<Hash, Contents>,
    unopened: readonly Header.Header[],
  ): Promise<void> {
    const { clock, builder, indexer, included, writer, voteLog, signer } = this.#ports;
    const newest = expectPresent(headers.at(-1), "a final block");
    if (!(await writer.store({ headers, certificate, contents }, newest.height, this.#signal))) return;
    indexer.read();
    if (unopened.length > 0) {
      await included.arrivedLate(unopened);
      this.#unknown -= unopened.length;
      builder.wake();
    }
    await voteLog.stored(certificate.vote.epoch, certificate.vote.view, this.#ports.voteWindow);
    // SIGN-6: only a recent block shows which epoch is the current one.
    if (clock.wallMs() - Number(newest.timestamp) <= CURRENT_BLOCK_AGE_MS) await signer.confirmEpoch(newest.epoch);
  }
}
