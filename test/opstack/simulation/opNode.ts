import { toHex, type Hex } from "../../../src/base/codec/hex.ts";
import { keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { sleep, type Clock } from "../../../src/base/runtime/clock.ts";
import { hashOf } from "../../../src/opstack/blockHash.ts";
import { parsePayload, type Payload } from "../../../src/opstack/payload.ts";
import { fitsOpNode } from "../../../src/opstack/sidecar/delivery.ts";
import type { OpNode, SyncStatus } from "../../../src/opstack/sidecar/opNode.ts";

/** A block's contents, apart from its position in the chain. */
export interface Contents {
  readonly transactions: readonly Hex[];
  /** Seconds. */
  readonly timestamp: bigint;
}

const ZERO = `0x${"00".repeat(32)}`;
const hexOf = (value: bigint): Hex => `0x${value.toString(16)}`;

/** A block as op-node would offer it. Its hash covers everything that is in it. */
export function payloadOf(number: bigint, parent: Hash, { transactions, timestamp }: Contents): Payload {
  const payload = {
    parentHash: parent,
    feeRecipient: "0x4200000000000000000000000000000000000011",
    prevRandao: ZERO,
    blockNumber: hexOf(number),
    timestamp: hexOf(timestamp),
    gasLimit: "0x1c9c380",
    extraData: "0x",
    stateRoot: ZERO,
    receiptsRoot: ZERO,
    logsBloom: "0x",
    gasUsed: "0x0",
    baseFeePerGas: "0x1",
    blobGasUsed: "0x0",
    excessBlobGas: "0x0",
    transactions: ["0x7e", ...transactions],
  };
  const named = (blockHash: string | undefined): Payload =>
    expectPresent(
      parsePayload({ parentBeaconBlockRoot: ZERO, executionPayload: { ...payload, blockHash } }),
      "a payload",
    );
  return named(hashOf(named(ZERO)));
}

/** The chain's genesis time, in seconds. */
export function genesisOf(timestamp: bigint): Payload {
  return payloadOf(0n, keccakHash(new Uint8Array(0)), { transactions: [], timestamp });
}

export interface OpNodeOptions {
  readonly clock: Clock;
  readonly genesis: Payload;
  readonly blockTimeMs: number;
  /** `--conductor.rpc-timeout`. */
  readonly conductorTimeoutMs: number;
  /** Transactions for the next block. */
  readonly pool: (number: bigint) => readonly Hex[];
  /** Commits a block to the conductor. Rejects unless the block is confirmed. */
  readonly commit: (payload: Payload) => Promise<void>;
  readonly mayStart: () => boolean;
  /** Changes a block before it is offered, as a faulty or dishonest sequencer does. */
  readonly spoil?: (payload: Payload) => Payload;
}

const SEALING_MS = 50;
const SECOND_ATTEMPT_MS = 50;
const BACK_OFF_MS = 1_000;
/** Maximum number of payloads that `admin_postUnsafePayload` queues while an earlier block is missing. */
const QUEUE_MAX = 1_000;

/**
 * A model of op-node and its execution client, based on measurements of the real programs. It covers late and failed conductor
 * responses, which posted blocks are ignored, and how the sequencer starts, stops and hangs.
 */
export class OpNodeDouble implements OpNode {
  readonly #options: OpNodeOptions;
  readonly #blocks = new Map<bigint, Payload>();
  readonly #queue = new Map<bigint, Payload>();
  #head: Payload;
  #safe: Payload;
  #isActive = false;
  #isRunning = true;
  /** The last block that this sequencer sealed and had confirmed. */
  #sealed: Hash | undefined;
  /** Makes the sequencer stall without reporting an error. */
  isSilent = false;
  /** False while op-node runs without the `--conductor` flags. */
  hasConductor = true;
  /** The execution client's chain after its head was set from outside, oldest first. op-node notices it at a reset. */
  engineChain: readonly Payload[] = [];
  /** Builds a new block after a failed commit, instead of offering the same one again. */
  rebuildsAfterFailure = false;

  constructor(options: OpNodeOptions) {
    this.#options = options;
    this.#head = options.genesis;
    this.#safe = options.genesis;
    this.#blocks.set(0n, options.genesis);
  }

  get head(): Payload {
    return this.#head;
  }

  blockWith(hash: Hash): Payload | undefined {
    return [...this.#blocks.values()].findLast((block) => block.hash === hash);
  }

  blockAt(number: bigint): Payload | undefined {
    return this.#blocks.get(number);
  }

  /** Advances derivation from L1 to this block. */
  setSafe(number: bigint): void {
    this.#safe = this.#blocks.get(number) ?? this.#safe;
  }

  /** Derives this block from L1. op-node may already have a block with the same number. */
  derive(payload: Payload): void {
    for (const above of this.#blocks.keys()) if (above >= payload.number) this.#blocks.delete(above);
    this.#adopt(payload);
    this.#safe = payload;
  }

  status(): Promise<SyncStatus> {
    if (!this.#isRunning) return Promise.reject(new Error("no answer"));
    return Promise.resolve({ unsafe: this.#head, safe: this.#safe });
  }

  post(payload: Payload): Promise<void> {
    if (!this.#isRunning) return Promise.reject(new Error("no answer"));
    if (!fitsOpNode(payload)) return Promise.reject(new Error("content length too large"));
    const { number } = payload;
    if (number > this.#head.number && this.#queue.size < QUEUE_MAX) this.#queue.set(number, payload);
    for (;;) {
      const next = this.#queue.get(this.#head.number + 1n);
      if (next?.parent !== this.#head.hash) return Promise.resolve();
      this.#adopt(next);
    }
  }

  #adopt(payload: Payload): void {
    this.#head = payload;
    this.#blocks.set(payload.number, payload);
    for (const number of this.#queue.keys()) if (number <= payload.number) this.#queue.delete(number);
  }

  reset(): Promise<void> {
    for (const payload of this.engineChain) this.#adopt(payload);
    this.engineChain = [];
    return Promise.resolve();
  }

  isSequencing(): Promise<boolean> {
    if (!this.#isRunning) return Promise.reject(new Error("no answer"));
    return Promise.resolve(this.#isActive);
  }

  startSequencer(head: Hash): Promise<void> {
    if (!this.#options.mayStart()) return Promise.reject(new Error("sequencer is not the leader, aborting"));
    if (this.#isActive) return Promise.reject(new Error("sequencer already running"));
    if (head !== this.#head.hash) return Promise.reject(new Error("block hash does not match"));
    this.#isActive = true;
    this.isSilent = false;
    return Promise.resolve();
  }

  stopSequencer(): Promise<void> {
    if (!this.#isActive) return Promise.reject(new Error("sequencer not running"));
    // The real one waits here until its own last block is the head, unless it is told that it is not the leader.
    const isWaiting = this.#options.mayStart() && this.#sealed !== undefined && this.#sealed !== this.#head.hash;
    if (isWaiting) return Promise.reject(new Error("no answer"));
    this.#isActive = false;
    return Promise.resolve();
  }

  /** Simulates a dead process that responds to nothing. */
  stop(): void {
    this.#isActive = false;
    this.#isRunning = false;
    this.#queue.clear();
  }

  /** `debug_setHead` and a restart. */
  rewind(number: bigint): void {
    this.#head = this.#blocks.get(number) ?? this.#head;
    for (const above of this.#blocks.keys()) if (above > number) this.#blocks.delete(above);
    this.#isActive = false;
    this.#sealed = undefined;
  }

  restart(): void {
    this.#isRunning = true;
    this.#sealed = undefined;
  }

  /** Builds and offers blocks for as long as the clock runs. */
  async run(): Promise<void> {
    const { clock, blockTimeMs, pool, spoil = (payload: Payload) => payload } = this.#options;
    for (;;) {
      const parent = this.#head;
      const timestamp = parent.timestamp + BigInt(blockTimeMs / 1_000);
      await sleep(clock, Math.max(10, Number(timestamp) * 1_000 - SEALING_MS - clock.wallMs()));
      if (!this.#isActive || this.isSilent || this.#head !== parent) continue;
      const payload = spoil(
        payloadOf(parent.number + 1n, parent.hash, { transactions: pool(parent.number + 1n), timestamp }),
      );
      const isWanted = (): boolean => this.#isActive && this.#head.number < payload.number;
      while (isWanted()) {
        if (await this.#commit(payload)) {
          this.#sealed = payload.hash;
          if (this.#head.hash === payload.parent) this.#adopt(payload);
          break;
        }
        await sleep(clock, BACK_OFF_MS);
        if (this.rebuildsAfterFailure) break;
      }
    }
  }

  /** Two attempts within one time limit. */
  async #commit(payload: Payload): Promise<boolean> {
    const { clock, conductorTimeoutMs, commit } = this.#options;
    if (!this.hasConductor) return true;
    const attempts = async (): Promise<boolean> => {
      for (let left = 2; left > 0; left--) {
        const isConfirmed = await commit(payload).then(
          () => true,
          () => false,
        );
        if (isConfirmed) return true;
        await sleep(clock, SECOND_ATTEMPT_MS);
      }
      return false;
    };
    return Promise.race([attempts(), sleep(clock, conductorTimeoutMs).then(() => false)]);
  }
}

/** A transaction that users send, as bytes. */
export function transfer(number: number): Hex {
  return toHex(new TextEncoder().encode(`transfer ${String(number)}`));
}
