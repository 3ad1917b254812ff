import { AbiCoder, type TransactionLike } from "ethers";

import { fromHex, toHex, type Hex } from "../../src/base/codec/hex.ts";
import { toHash, type Hash } from "../../src/base/crypto/hash.ts";
import { keccakHash } from "../../src/base/crypto/hash.ts";
import { RpcRefusedError } from "../../src/base/http/rpcClient.ts";
import { Height } from "../../src/protocol/scalars.ts";
import {
  addressOf,
  LEG_STATES,
  LIGHT_CLIENT_ABI,
  swapId,
  SWAPS_ABI,
  TOKEN_ABI,
  type LegState,
  type Swap,
} from "../../src/sdk/swaps/contract.ts";
import { lastHandoverBefore } from "../../src/sdk/swaps/outcome.ts";
import type { ModelCrema } from "./modelCrema.ts";

export const ESCROW = addressOf(`0x${"e5".repeat(20)}`);
export const TOKEN = addressOf(`0x${"70".repeat(20)}`);

/** The state after one block. */
interface State {
  readonly number: number;
  readonly legs: ReadonlyMap<string, LegState>;
  readonly balances: ReadonlyMap<Hex, bigint>;
  /** The market maker's nonce. */
  readonly nonce: number;
}

const STATE_OF = SWAPS_ABI.getFunction("stateOf")?.selector ?? "";
const IS_LIVE = LIGHT_CLIENT_ABI.getFunction("isLive")?.selector ?? "";
const STATE = LIGHT_CLIENT_ABI.getFunction("state")?.selector ?? "";
const ids = new WeakMap<Swap, Hash>();

/** Caches `swapId`, which takes half a millisecond. */
function idOf(swap: Swap): Hash {
  const id = ids.get(swap) ?? swapId(swap);
  ids.set(swap, id);
  return id;
}

/** A model of a chain's node, with one escrow and one token. It mines blocks on demand. */
export class ModelChain {
  readonly chainId: bigint;
  readonly #crema: ModelCrema;
  readonly #maker: Hex;
  readonly #pool = new Map<number, TransactionLike>();
  #takers: (() => void)[] = [];
  #states: State[];
  /** The committee that the light client reports. */
  committee = 1;
  /** Whether the light client can check fresh certificates. */
  hasCommittee = true;
  /** False while the light client is frozen or expired. */
  isClientLive = true;
  /** The market maker's balance for gas. */
  ether = 10n ** 20n;
  /** The token reverts transfers to these accounts. */
  readonly blocked = new Set<Hex>();

  constructor(chainId: bigint, crema: ModelCrema, maker: Hex, balances: ReadonlyMap<Hex, bigint>) {
    this.chainId = chainId;
    this.#crema = crema;
    this.#maker = maker;
    this.#states = [{ number: 1, legs: new Map(), balances, nonce: 0 }];
  }

  legState(swap: Swap, leg: 0 | 1, state = this.#newest): LegState {
    return state.legs.get(`${idOf(swap)}${String(leg)}`) ?? "none";
  }

  balanceOf(account: Hex): bigint {
    return this.#newest.balances.get(account) ?? 0n;
  }

  /** Includes the taker's lock in the next block. */
  lockForTaker(swap: Swap): void {
    this.#takers.push(() => void this.#execute(swap.legs[0].payer, SWAPS_ABI.encodeFunctionData("lock", [swap, 0])));
  }

  /** Mines a block. `loses` decides for each pending transaction whether the pool drops it. */
  grow(loses: () => boolean): void {
    const { number, nonce } = this.#newest;
    this.#states = [...this.#states.slice(-1), { ...this.#newest, number: number + 1 }];
    for (const take of this.#takers.splice(0)) take();
    for (const each of this.#pool.keys()) if (each < nonce || loses()) this.#pool.delete(each);
    for (let next = nonce; ; next++) {
      const transaction = this.#pool.get(next);
      if (transaction === undefined) break;
      this.#pool.delete(next);
      if (transaction.data !== "0x") this.#execute(this.#maker, transaction.data ?? "0x");
      this.#change({ nonce: next + 1 });
    }
  }

  /** Handles a JSON-RPC request. With `isBehind`, the node lags by one block. */
  answer(method: string, params: readonly unknown[], isBehind: boolean): unknown {
    const state = (isBehind ? this.#states[0] : undefined) ?? this.#newest;
    const quantity = (value: bigint | number): string => `0x${value.toString(16)}`;
    const [first] = params;
    switch (method) {
      case "eth_chainId":
        return quantity(this.chainId);
      case "eth_getBlockByNumber":
        return { hash: quantity(state.number), number: quantity(state.number), baseFeePerGas: "0x7" };
      case "eth_getTransactionCount": {
        let count = state.nonce;
        while (params[1] === "pending" && this.#pool.has(count)) count++;
        return quantity(count);
      }
      case "eth_getBalance":
        return quantity(this.ether);
      case "eth_maxPriorityFeePerGas":
        return "0x1";
      case "eth_call":
        return this.#call(first as { to: string; data: string }, state);
      case "eth_estimateGas": {
        const { from, data } = first as { from: string; data: string };
        if (data === "0x") return quantity(21_000);
        const refusal = this.#execute(addressOf(from), data, true);
        if (refusal !== undefined) throw new RpcRefusedError(method, 3, `execution reverted: ${refusal}`, "0x");
        return quantity(100_000);
      }
      case "eth_sendRawTransaction":
        return this.#take(JSON.parse(new TextDecoder().decode(fromHex(String(first)))) as TransactionLike);
      default:
        throw new RpcRefusedError(method, -32601, "the method does not exist", undefined);
    }
  }

  get #newest(): State {
    const state = this.#states.at(-1);
    if (state === undefined) throw new Error("a chain has a block");
    return state;
  }

  #change(change: Partial<State>): void {
    this.#states = [...this.#states.slice(0, -1), { ...this.#newest, ...change }];
  }

  #take(transaction: TransactionLike): string {
    const refuse = (reason: string): never => {
      throw new RpcRefusedError("eth_sendRawTransaction", -32000, reason, undefined);
    };
    const nonce = Number(transaction.nonce);
    if (nonce < this.#newest.nonce) refuse("nonce too low");
    const before = this.#pool.get(nonce);
    const feeOf = ({ maxFeePerGas }: TransactionLike): number => Number(maxFeePerGas);
    if (before !== undefined && feeOf(transaction) < 1.1 * feeOf(before)) {
      refuse(
        JSON.stringify(before) === JSON.stringify(transaction)
          ? "already known"
          : "replacement transaction underpriced",
      );
    }
    this.#pool.set(nonce, transaction);
    return keccakHash(new TextEncoder().encode(JSON.stringify(transaction)));
  }

  #call({ to, data }: { readonly to: string; readonly data: string }, { legs, balances }: State): string {
    // This shortcut avoids ethers, which hashes every function of the ABI to decode a call.
    if (data.startsWith(STATE_OF)) {
      const state = legs.get(`0x${data.slice(10, 74)}${data.slice(-1)}`) ?? "none";
      return `0x${String(LEG_STATES.indexOf(state)).padStart(64, "0")}`;
    }
    if (data.startsWith(IS_LIVE)) return this.isClientLive ? "0x1" : "0x0";
    if (data === STATE) return `0x${[0, 1, this.committee, 0, 0, 0].map((n) => String(n).padStart(64, "0")).join("")}`;
    const encode = (type: string, value: unknown): string => AbiCoder.defaultAbiCoder().encode([type], [value]);
    const parsed = (addressOf(to) === ESCROW ? SWAPS_ABI : TOKEN_ABI).parseTransaction({ data });
    const values = parsed?.args.map(String) ?? [];
    switch (parsed?.name ?? "") {
      case "LIGHT_CLIENT":
        return encode("address", ESCROW);
      case "balanceOf":
        return encode("uint256", balances.get(addressOf(values[0] ?? "")) ?? 0n);
      case "allowance":
        return encode("uint256", 2n ** 256n - 1n);
      default:
        return encode("uint8", 18);
    }
  }

  /** Applies the rules of `Swaps.sol`. Returns the error if the call reverts. */
  #execute(from: Hex, data: string, isDry = false): string | undefined {
    const parsed = SWAPS_ABI.parseTransaction({ data });
    if (parsed === null) return "no such function";
    const { swap: given, leg: side, secret: presence, proof } = parsed.args.toObject(true) as Arguments;
    const leg = Number(side) as 0 | 1;
    const swap = swapOf(given);
    const { payer, payee, amount, chainId } = swap.legs[leg];
    if (chainId !== this.chainId) return "SwapsWrongChain";
    const state = this.legState(swap, leg);
    const move = (to: LegState, account: Hex, change: bigint): string | undefined => {
      if (this.blocked.has(account)) return "ERC20InvalidReceiver";
      if (isDry) return undefined;
      const { legs, balances } = this.#newest;
      this.#change({
        legs: new Map([...legs, [`${idOf(swap)}${String(leg)}`, to]]),
        balances: new Map([...balances, [account, (balances.get(account) ?? 0n) + change]]),
      });
      return undefined;
    };
    if (parsed.name === "lock") {
      if (from !== payer) return "SwapsNotPayer";
      if (state !== "none") return "SwapsWrongState";
      return this.balanceOf(payer) < amount ? "ERC20InsufficientBalance" : move("locked", payer, -amount);
    }
    if (state !== "locked") return "SwapsWrongState";
    if (parsed.name === "giveBack") return from === payee ? move("refunded", payer, amount) : "SwapsNotReturnable";

    const above = lastHandoverBefore(swap.until, this.#crema.epochLength);
    const publishedAt = this.#crema.publishedAt(swap.key);
    const isPaid = publishedAt !== undefined && publishedAt > above && publishedAt <= swap.until;
    const final = presence?.finalBlock ?? proof?.handover;
    if (!this.isClientLive) return "ConfirmationNotFinal";
    if (!this.hasCommittee && final?.certificate.viewNumber !== 0n) return "ConfirmationNotFinal";
    const { height } = final?.proof.header ?? { height: 0n };
    if (presence !== undefined) {
      if (height !== publishedAt || !isPaid) return "SwapsWrongHeight";
      const secret = fromHex(presence.transaction.envelope).slice(1);
      return keccakHash(secret) === swap.key ? move("released", payee, amount) : "SwapsWrongSecret";
    }
    if (height !== above + this.#crema.epochLength) return "SwapsWrongHeight";
    return isPaid ? move("released", payee, amount) : move("refunded", payer, amount);
  }
}

interface GivenBlock {
  readonly proof: { readonly header: { readonly height: bigint } };
  readonly certificate: { readonly viewNumber: bigint };
}

interface Arguments {
  readonly swap: { readonly legs: readonly Record<string, unknown>[]; readonly key: string; readonly until: bigint };
  readonly leg: bigint;
  readonly secret?: { readonly finalBlock: GivenBlock; readonly transaction: { readonly envelope: string } };
  readonly proof?: { readonly handover: GivenBlock };
}

function swapOf({ legs, key, until }: Arguments["swap"]): Swap {
  const read = (leg: Record<string, unknown> = {}): Swap["legs"][0] => {
    const address = (name: string): Hex => addressOf(String(leg[name]));
    const [chainId, amount] = [BigInt(String(leg["chainId"])), BigInt(String(leg["amount"]))];
    return {
      chainId,
      amount,
      escrow: address("escrow"),
      payer: address("payer"),
      payee: address("payee"),
      token: address("token"),
    };
  };
  return { legs: [read(legs[0]), read(legs[1])], key: toHash(key), until: Height(until) };
}

/** An account that encodes transactions as JSON, because real signatures would dominate the running time. */
export function modelAccount(address: Hex) {
  return {
    address,
    signTransaction: (transaction: TransactionLike): Promise<string> => {
      const text = JSON.stringify(transaction, (_name, value: unknown) =>
        typeof value === "bigint" ? value.toString() : value,
      );
      return Promise.resolve(toHex(new TextEncoder().encode(text)));
    },
  };
}
