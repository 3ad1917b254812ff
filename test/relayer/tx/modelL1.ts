import { Transaction } from "ethers";

import { bestOutcome, type BroadcastOutcome } from "../../../relayer/tx/broadcastOutcome.ts";
import type { Simulation } from "../../../relayer/tx/chain.ts";
import type { Market } from "../../../relayer/tx/feePolicy.ts";
import type { Mined } from "../../../relayer/tx/records.ts";
import type { ChainStatus } from "../../../relayer/tx/sendState.ts";
import { keccakHash, toHash, type Hash } from "../../../src/base/crypto/hash.ts";
import type { Random } from "../../../src/base/runtime/random.ts";

const GWEI = 1_000_000_000n;
export const ETHER = 10n ** 18n;

/** A transaction as pools and blocks see it. */
interface ModelTx {
  readonly hash: Hash;
  readonly nonce: number;
  readonly fee: bigint;
  readonly tip: bigint;
  readonly gasLimit: bigint;
  readonly data: string;
}

interface ModelBlock {
  readonly hash: Hash;
  readonly transactions: readonly ModelTx[];
}

/** The conditions under which L1 rejects transactions. */
export interface Conditions {
  readonly baseFee: bigint;
  /** The mempools' configured minimum tip. */
  readonly minTip: bigint;
  /** The minimum tip needed to enter a full mempool. */
  readonly roomTip: bigint;
  /** The maximum cost of one transaction. */
  readonly costCap: bigint;
  readonly balance: bigint;
}

export const CALM: Conditions = { baseFee: 5n * GWEI, minTip: 0n, roomTip: 0n, costCap: ETHER, balance: 100n * ETHER };

/** How the contracts respond to a call; `until` and `from` are block numbers. */
export type Fate =
  | { readonly kind: "works" }
  /** Reverts without a reason until L1 reaches a given block. */
  | { readonly kind: "early"; readonly until: number }
  /** Refused with an error that says "not yet". */
  | { readonly kind: "waits"; readonly until: number }
  /** Another sender does the same work at some block. */
  | { readonly kind: "done"; readonly from: number }
  | { readonly kind: "hopeless" }
  /** Passes every simulation and reverts on chain. */
  | { readonly kind: "trap" }
  /** Every node rejects its transactions. */
  | { readonly kind: "invalid" };

/** Revert data of the model's contracts. */
export const ERRORS = { waits: "0xaaaaaaaa", done: "0xbbbbbbbb", hopeless: "0xcccccccc" } as const;

/** Models one account on an L1 with two nodes, each with its own mempool. Time is measured in blocks. */
export class ModelL1 {
  conditions = CALM;
  readonly #random: Random;
  readonly #fates: ReadonlyMap<string, Fate>;
  readonly #pools: readonly Map<number, ModelTx>[] = [new Map(), new Map()];
  readonly #blocks: ModelBlock[] = [{ hash: nameHash("genesis"), transactions: [] }];
  #branches = 0;

  constructor(random: Random, fates: ReadonlyMap<string, Fate>) {
    this.#random = random;
    this.#fates = fates;
  }

  get head(): number {
    return this.#blocks.length - 1;
  }

  nonceAt(head = this.head): number {
    return this.#blocks.slice(0, head + 1).reduce((sum, { transactions }) => sum + transactions.length, 0);
  }

  /** How often a call succeeded. */
  successes(data: string): number {
    const receipts = this.#blocks.flatMap((block, number) => block.transactions.map((tx) => this.#receipt(tx, number)));
    return receipts.filter(({ tx, mined }) => tx.data === data && mined.succeeded).length;
  }

  /** Mines a block from one of the mempools. */
  mine(): void {
    const transactions: ModelTx[] = [];
    const pool = this.#pools[Math.floor(this.#random.fraction() * this.#pools.length)];
    for (let nonce = this.nonceAt(); ; nonce++) {
      const tx = pool?.get(nonce);
      if (tx === undefined || tx.fee < this.conditions.baseFee) break;
      transactions.push(tx);
    }
    this.#append(transactions);
    for (const each of this.#pools) for (const nonce of each.keys()) if (nonce < this.nonceAt()) each.delete(nonce);
  }

  /** Reverts blocks. Their transactions either return to the mempools or are dropped. */
  reorg(depth: number, isForgotten: boolean): void {
    const undone = this.#blocks.splice(Math.max(1, this.#blocks.length - depth));
    this.#branches += 1;
    undone.forEach(() => this.#append([]));
    if (isForgotten) return;
    for (const tx of undone.flatMap(({ transactions }) => transactions)) {
      for (const pool of this.#pools) if (!pool.has(tx.nonce)) pool.set(tx.nonce, tx);
    }
  }

  /** Empties the mempools. */
  forget(): void {
    for (const pool of this.#pools) pool.clear();
  }

  /** Sends a transaction to both nodes. `arrived` selects whose responses are received. */
  broadcast(raw: string, arrived: readonly boolean[]): BroadcastOutcome {
    const tx = decode(raw);
    const said = this.#pools.map((pool) => this.#offer(pool, tx));
    return bestOutcome(said.filter((_outcome, index) => arrived[index] ?? true));
  }

  receipts(hashes: readonly Hash[], head: number): ReadonlyMap<Hash, Mined> {
    const receipts = new Map<Hash, Mined>();
    for (const [number, { transactions }] of this.#blocks.entries()) {
      if (number > head) break;
      for (const tx of transactions) {
        if (hashes.includes(tx.hash)) receipts.set(tx.hash, this.#receipt(tx, number).mined);
      }
    }
    return receipts;
  }

  status(head: number): ChainStatus {
    const headHash = this.#blocks[head]?.hash ?? nameHash("none");
    const finality = { safeNumber: head - 3, finalizedNumber: head - 6 };
    return { latestNonce: this.nonceAt(head), headNumber: head, headHash, ...finality };
  }

  market(): Market {
    return { baseFeePerGas: this.conditions.baseFee, tipPerGas: GWEI / 100n };
  }

  simulate(data: string): Simulation {
    const fate = this.#fates.get(data) ?? { kind: "works" };
    if (fate.kind === "trap" || !this.#reverts(data, this.head)) {
      // Every fourth call costs as much gas as writing a large batch of keys.
      return { kind: "ok", gas: data.endsWith("0") ? 4_900_000n : 400_000n };
    }
    const revertData = fate.kind in ERRORS ? ERRORS[fate.kind as keyof typeof ERRORS] : "0x";
    return { kind: "revert", revertData, message: "execution reverted" };
  }

  #offer(pool: Map<number, ModelTx>, tx: ModelTx): BroadcastOutcome {
    const { baseFee, minTip, roomTip, costCap, balance } = this.conditions;
    const cost = tx.gasLimit * tx.fee;
    if (this.#fates.get(tx.data)?.kind === "invalid") return "invalid";
    if (cost > costCap) return "fee-too-high";
    if (tx.nonce < this.nonceAt()) return "nonce-used";
    const held = pool.get(tx.nonce);
    if (held?.hash === tx.hash) return "known";
    if (cost > balance) return "unfunded";
    if (tx.tip < minTip || tx.fee < baseFee / 2n) return "fee-too-low";
    if (held !== undefined && (tx.fee * 10n < held.fee * 11n || tx.tip * 10n < held.tip * 11n)) return "fee-too-low";
    if (held === undefined && tx.tip < roomTip) return "pool-full";
    pool.set(tx.nonce, tx);
    return "accepted";
  }

  #append(transactions: readonly ModelTx[]): void {
    const hash = nameHash(`${String(this.#branches)} ${String(this.#blocks.length)}`);
    this.#blocks.push({ hash, transactions });
  }

  #reverts(data: string, block: number): boolean {
    const fate = this.#fates.get(data);
    if (fate === undefined || fate.kind === "works" || fate.kind === "invalid") return false;
    if (fate.kind === "early" || fate.kind === "waits") return block < fate.until;
    return fate.kind === "done" ? block >= fate.from : true;
  }

  #receipt(tx: ModelTx, number: number): { readonly tx: ModelTx; readonly mined: Mined } {
    const succeeded = !this.#reverts(tx.data, number);
    const blockHash = this.#blocks[number]?.hash ?? nameHash("none");
    const gas = { gasUsed: tx.gasLimit, feePerGas: tx.fee };
    return { tx, mined: { hash: tx.hash, blockNumber: number, blockHash, succeeded, ...gas } };
  }
}

function decode(raw: string): ModelTx {
  const { hash, nonce, maxFeePerGas, maxPriorityFeePerGas, gasLimit, data } = Transaction.from(raw);
  const fees = { fee: maxFeePerGas ?? 0n, tip: maxPriorityFeePerGas ?? 0n };
  return { hash: toHash(hash ?? ""), nonce, ...fees, gasLimit, data };
}

function nameHash(name: string): Hash {
  return keccakHash(new TextEncoder().encode(name));
}
