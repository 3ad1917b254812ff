import type { BaseWallet } from "ethers";

import type { Hex } from "../base/codec/hex.ts";
import { quantity } from "../base/codec/schemas.ts";
import { callFor, isRpcError, RpcRefusedError, type Rpc } from "../base/http/rpcClient.ts";
import type { Logger } from "../base/runtime/logger.ts";
import { faultOf, type RpcFault } from "../l1/rpc/rpcErrors.ts";
import { withGasMargin } from "../sdk/swaps/contract.ts";

export interface Call {
  readonly to: Hex;
  readonly data: string;
}

/** A call that the node has simulated. */
export interface EstimatedCall extends Call {
  readonly gas: bigint;
}

/** The state of the chain and the account in the latest confirmed block. */
export interface AccountSight {
  readonly blockNumber: number;
  readonly baseFee: bigint;
  /** The number of mined transactions of the account. */
  readonly nonce: number;
}

export type Account = Pick<BaseWallet, "address" | "signTransaction">;

export interface SenderPorts {
  readonly rpc: Rpc;
  readonly wallet: Account;
  readonly chainId: bigint;
  /** The maximum fee per gas, in wei. */
  readonly maxFee: bigint;
  readonly logger: Logger;
}

interface Fees {
  readonly maxFeePerGas: bigint;
  readonly maxPriorityFeePerGas: bigint;
}

/** The pending transaction with a given nonce. */
interface Slot {
  readonly key: string;
  /** Undefined if the nonce is only reserved. */
  readonly call: EstimatedCall | undefined;
  /** Once this returns false, the transaction is cancelled with an empty transfer. */
  readonly isWanted: () => boolean;
  readonly fees: Fees | undefined;
  readonly raw: string | undefined;
  /** The block number at the last broadcast. */
  readonly sentAt: number;
  /** Why the last broadcast failed, if it did. */
  readonly fault: RpcFault | undefined;
}

/** A pending transaction is sent again after this many blocks. */
const PATIENCE_BLOCKS = 3;
/** The reserve for open swaps covers this many of the costliest call so far. */
const RESERVE_CALLS = 8n;
/** A swap's calls cannot be estimated before there is one. The reserve is then as many empty transfers as a few swaps cost. */
const RESERVE_TRANSFERS = 140n;
const GWEI = 1_000_000_000n;
/** Nodes require a fee increase of at least 10% to replace a transaction. */
const BUMP_PERCENT = 115n;

/**
 * Sends one account's transactions without waiting for each to be mined. It needs no persistent state: the escrow rejects
 * repeated calls, and the caller reads from the chain whether a call is still needed.
 */
export class Sender {
  readonly #ports: SenderPorts;
  readonly #slots = new Map<number, Slot>();
  #sight: AccountSight = { blockNumber: 0, baseFee: 0n, nonce: 0 };
  #next: number | undefined;
  #tip = 0n;
  #tipAt = -Infinity;
  /** The latest estimate for an empty transfer. */
  #transferGas: bigint | undefined;
  #callGasMax = 0n;

  constructor(ports: SenderPorts) {
    this.#ports = ports;
  }

  /** Whether a transaction with this key is in flight. */
  isPending(key: string): boolean {
    return [...this.#slots.values()].some((slot) => slot.key === key);
  }

  get pending(): number {
    return this.#slots.size;
  }

  /** Why the node did not accept the next transaction to be mined, if it did not. */
  get fault(): RpcFault | undefined {
    return this.#slots.get(this.#sight.nonce)?.fault;
  }

  /** The gas that the account must be able to pay for, to finish its open swaps. */
  get gasReserve(): bigint {
    return max(RESERVE_CALLS * this.#callGasMax, RESERVE_TRANSFERS * (this.#transferGas ?? 0n));
  }

  /** Whether the transaction with this nonce can still be mined. */
  isUnused(nonce: number): boolean {
    return nonce >= this.#sight.nonce;
  }

  /** Simulates a call. Throws if it reverts. */
  async estimate(call: Call): Promise<EstimatedCall> {
    const gas = withGasMargin(await this.#estimate(call));
    this.#callGasMax = max(this.#callGasMax, gas);
    return { ...call, gas };
  }

  #estimate({ to, data }: Pick<Call, "data"> & { readonly to: string }): Promise<bigint> {
    const { rpc, wallet } = this.#ports;
    return callFor(rpc, quantity, "eth_estimateGas", [{ to, data, from: wallet.address }]);
  }

  /** Keeps the last estimate if the node gives none. */
  async #estimateTransfer(): Promise<void> {
    const { wallet, logger } = this.#ports;
    try {
      this.#transferGas = await this.#estimate({ to: wallet.address, data: "0x" });
    } catch (error) {
      if (!isRpcError(error)) throw error;
      logger.warn("failed to estimate the gas of an empty transfer", { error });
    }
  }

  /** Reserves the next nonce. Returns undefined before the first call to `look`. */
  reserve(key: string): number | undefined {
    if (this.#next === undefined) return undefined;
    this.#hold(this.#next, key);
    return this.#next++;
  }

  /** Takes over a nonce that was reserved before a restart, so that it is used even if its transaction was lost. */
  recover(nonce: number): void {
    this.#next = Math.max(this.#next ?? 0, nonce + 1);
  }

  #hold(nonce: number, key: string): void {
    const sentAt = this.#sight.blockNumber;
    this.#slots.set(nonce, {
      key,
      sentAt,
      call: undefined,
      fees: undefined,
      raw: undefined,
      fault: undefined,
      isWanted: () => true,
    });
  }

  /** Sends a call with a reserved nonce, and retries until it is mined or no longer wanted. */
  async send(nonce: number, call: EstimatedCall, isWanted: () => boolean): Promise<void> {
    const slot = this.#slots.get(nonce);
    // The reservation has expired, and an empty transfer has taken the nonce.
    if (slot === undefined || slot.raw !== undefined) return;
    await this.#submit(nonce, { ...slot, call, isWanted }, this.#fees());
  }

  /** Processes a new block: drops mined transactions, and resends overdue ones. */
  async look(sight: AccountSight): Promise<void> {
    this.#sight = sight;
    const { rpc, wallet, logger } = this.#ports;
    const isStale = sight.blockNumber - this.#tipAt > 10;
    if (isStale || this.#transferGas === undefined) await this.#estimateTransfer();
    if (isStale) {
      this.#tipAt = sight.blockNumber;
      // Some nodes lack this method, and the tip is only an estimate anyway.
      this.#tip = await callFor(rpc, quantity, "eth_maxPriorityFeePerGas", []).catch(() => this.#tip);
    }
    if (this.#next === undefined) {
      // Transactions from before a restart may still be in the node's pool.
      this.#next = Number(await callFor(rpc, quantity, "eth_getTransactionCount", [wallet.address, "pending"]));
    }
    if (sight.nonce > this.#next) {
      logger.error("another program is using the account", { nonce: sight.nonce, expected: this.#next });
      this.#next = sight.nonce;
    }
    for (const nonce of this.#slots.keys()) if (nonce < sight.nonce) this.#slots.delete(nonce);
    // A transaction from before a restart or a reorg may never be mined, and its nonce would block all later ones.
    for (let nonce = sight.nonce; nonce < this.#next; nonce++) if (!this.#slots.has(nonce)) this.#hold(nonce, "gap");
    const due = [...this.#slots].filter(([, slot]) => {
      return slot.fault !== undefined || sight.blockNumber - slot.sentAt >= PATIENCE_BLOCKS;
    });
    for (const [nonce, slot] of due.sort(([one], [other]) => one - other)) await this.#repeat(nonce, slot);
  }

  async #repeat(nonce: number, slot: Slot): Promise<void> {
    const isEmpty = slot.call === undefined || !slot.isWanted();
    // Only the lowest nonce can be held up by its fee, and a higher fee does not help if the node is down.
    const mustChange =
      (nonce === this.#sight.nonce && (slot.fault === undefined || slot.fault === "unknown")) ||
      slot.fault === "fee-too-low" ||
      (isEmpty && slot.call !== undefined);
    const content = isEmpty ? { ...slot, call: undefined } : slot;
    const fees = this.#fees(slot.fees);
    if (slot.raw !== undefined && (!mustChange || fees.maxFeePerGas <= (slot.fees?.maxFeePerGas ?? 0n))) {
      await this.#broadcast(nonce, slot, slot.raw);
    } else await this.#submit(nonce, content, fees);
  }

  /** Returns the current fees, raised enough to replace `before` and capped at `maxFee`. */
  #fees(before?: Fees): Fees {
    const { maxFee } = this.#ports;
    const above = (value = 0n): bigint => (value * BUMP_PERCENT) / 100n + 1n;
    const atMost = (value: bigint): bigint => (value < maxFee ? value : maxFee);
    const tip = atMost(max(this.#tip, before === undefined ? 0n : above(before.maxPriorityFeePerGas)));
    const fee = atMost(
      max(2n * this.#sight.baseFee + tip, before === undefined ? GWEI / 1_000n : above(before.maxFeePerGas)),
    );
    return { maxFeePerGas: max(fee, tip), maxPriorityFeePerGas: tip };
  }

  async #submit(nonce: number, slot: Slot, fees: Fees): Promise<void> {
    const { wallet, chainId } = this.#ports;
    // No call needs less gas than an empty transfer.
    const transfer = { to: wallet.address, data: "0x", gas: this.#transferGas ?? this.#callGasMax };
    const { to, data, gas } = slot.call ?? transfer;
    // There is no estimate yet. The slot stays due, so the next block tries again.
    if (gas === 0n) return;
    const raw = await wallet.signTransaction({ type: 2, chainId, nonce, to, data, gasLimit: gas, ...fees });
    await this.#broadcast(nonce, { ...slot, fees }, raw);
  }

  async #broadcast(nonce: number, slot: Slot, raw: string): Promise<void> {
    const sentAt = this.#sight.blockNumber;
    // Update the slot before awaiting the node, so that nothing else is sent with this nonce.
    this.#slots.set(nonce, { ...slot, raw, sentAt, fault: undefined });
    const fault = await this.#offer(raw, slot.key, nonce);
    const now = this.#slots.get(nonce);
    if (now?.raw === raw) this.#slots.set(nonce, { ...now, fault });
  }

  /** Returns undefined if the node accepted the transaction or already knows it. */
  async #offer(raw: string, key: string, nonce: number): Promise<RpcFault | undefined> {
    const { rpc, logger } = this.#ports;
    try {
      await rpc.call("eth_sendRawTransaction", [raw]);
      return undefined;
    } catch (error) {
      if (!isRpcError(error)) throw error;
      const fault =
        error instanceof RpcRefusedError
          ? faultOf({ code: error.code, message: error.reason, data: error.data }, "eth_sendRawTransaction")
          : "endpoint";
      if (fault === "known" || fault === "nonce-used") return undefined;
      logger.warn("failed to send a transaction; retrying", { key, nonce, fault, error });
      return fault;
    }
  }
}

function max(one: bigint, other: bigint): bigint {
  return one > other ? one : other;
}
