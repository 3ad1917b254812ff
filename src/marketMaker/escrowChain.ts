import { MaxUint256 } from "ethers";
import * as z from "zod";

import type { Hex } from "../base/codec/hex.ts";
import { quantity } from "../base/codec/schemas.ts";
import { ConfigError } from "../base/config/configTable.ts";
import type { Hash } from "../base/crypto/hash.ts";
import { callFor, type RpcClient } from "../base/http/rpcClient.ts";
import { expectPresent } from "../base/runtime/assert.ts";
import type { Clock } from "../base/runtime/clock.ts";
import type { Logger } from "../base/runtime/logger.ts";
import type { CheckpointSource } from "../sdk/l1/checkpointSource.ts";
import { lightClientCheckpoints } from "../sdk/l1/l1Checkpoints.ts";
import {
  addressOf,
  CLIENT_AGE_MAX,
  LEG_STATES,
  LIGHT_CLIENT_ABI,
  SWAPS_ABI,
  TOKEN_ABI,
  type LegState,
  type Swap,
} from "../sdk/swaps/contract.ts";
import { Sender, type Account, type Call } from "./sender.ts";

export interface EscrowChainPorts {
  readonly name: string;
  readonly rpc: RpcClient;
  readonly wallet: Account;
  readonly escrow: Hex;
  readonly maxFee: bigint;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Identifies a swap leg on this chain. */
export interface Side {
  readonly id: Hash;
  readonly leg: 0 | 1;
}

const blockSchema = z.looseObject({ hash: z.string(), number: quantity, baseFeePerGas: quantity.default(0n) });

/** The selector is cached because ethers recomputes it for every call that it encodes. */
const STATE_OF = expectPresent(SWAPS_ABI.getFunction("stateOf"), "a function of Swaps").selector;
/** A chain is considered stalled after this long without a block. Ethereum has 12-second slots and misses some. */
const SILENCE_MS_MAX = 60_000;
/** Calls per JSON-RPC batch. `crema op-tags` rejects larger batches. */
const BATCH_MAX = 100;

/** The escrow and the market maker's account on one chain, as of the latest confirmed block. */
export class EscrowChain {
  readonly name: string;
  readonly chainId: bigint;
  readonly escrow: Hex;
  readonly sender: Sender;
  /** The checkpoints of the escrow's light client, which prove blocks that an earlier committee signed. */
  readonly checkpoints: CheckpointSource;
  readonly #ports: EscrowChainPorts;
  readonly #decimals = new Map<Hex, number>();
  readonly #balances = new Map<Hex, bigint>();
  #head = { hash: "", number: 0, baseFee: 0n, readAtMs: -Infinity };
  readonly #clientCalls: readonly Call[];
  #ether = 0n;
  #isClientLive = false;
  #committee = 0n;

  constructor(ports: EscrowChainPorts, chainId: bigint, lightClient: Hex) {
    const { name, escrow, rpc } = ports;
    this.#ports = ports;
    this.name = name;
    this.chainId = chainId;
    this.escrow = escrow;
    this.#clientCalls = [
      { to: lightClient, data: LIGHT_CLIENT_ABI.encodeFunctionData("isLive", [CLIENT_AGE_MAX]) },
      { to: lightClient, data: LIGHT_CLIENT_ABI.encodeFunctionData("state") },
    ];
    this.sender = new Sender({ ...ports, chainId });
    const provider = {
      request: ({ method, params }: { readonly method: string; readonly params?: unknown }): Promise<unknown> =>
        rpc.call(method, Array.isArray(params) ? params : []),
    };
    this.checkpoints = lightClientCheckpoints({ provider, lightClient, deployedAtBlock: 0 });
  }

  get blockNumber(): number {
    return this.#head.number;
  }

  /** Whether the chain has produced a block recently. */
  get isAlive(): boolean {
    return this.#ports.clock.monotonicMs() - this.#head.readAtMs < SILENCE_MS_MAX;
  }

  /** Whether the escrow's light client is neither stale nor frozen. */
  get isClientLive(): boolean {
    return this.#isClientLive;
  }

  /** The committee whose certificates the light client accepts. */
  get committee(): bigint {
    return this.#committee;
  }

  get ether(): bigint {
    return this.#ether;
  }

  /** Whether the account has enough ether for new swaps. An account that can pay only for its reserve stops quoting. */
  get hasGas(): boolean {
    return this.#ether > this.sender.gasReserve * (this.#head.baseFee + 1n);
  }

  /** Returns the account's balance in the latest confirmed block. */
  balanceOf(token: Hex): bigint {
    return this.#balances.get(token) ?? 0n;
  }

  decimalsOf(token: Hex): number {
    return this.#decimals.get(token) ?? 0;
  }

  /** Loads a token's decimals. If the market maker pays with the token, this also approves the escrow to spend it in `lock`. */
  async prepare(token: Hex, isPaid: boolean): Promise<void> {
    const { wallet, logger } = this.#ports;
    this.#decimals.set(token, Number(await this.#read(token, "decimals", [])));
    if (!isPaid || this.#balances.has(token)) return;
    this.#balances.set(token, await this.#read(token, "balanceOf", [wallet.address]));
    const allowance = await this.#read(token, "allowance", [wallet.address, this.escrow]);
    if (allowance > MaxUint256 / 2n) return;
    const data = TOKEN_ABI.encodeFunctionData("approve", [this.escrow, MaxUint256]);
    await this.transact(`approve ${token}`, { to: token, data }, () => true);
    logger.info("approving the escrow to spend a token", { token });
  }

  /** Reads the account and the given legs from the latest confirmed block. Returns undefined if there is no new block. */
  async look<S extends Side>(sides: readonly S[]): Promise<ReadonlyMap<S, LegState> | undefined> {
    const { rpc, wallet, clock } = this.#ports;
    const block = await callFor(rpc, blockSchema, "eth_getBlockByNumber", ["latest", false]);
    if (block.hash === this.#head.hash) return undefined;
    // Read the nonce first, so that the other reads reflect every transaction below it.
    const nonce = Number(await callFor(rpc, quantity, "eth_getTransactionCount", [wallet.address, "latest"]));
    const tokens = [...this.#balances.keys()];
    const calls: Call[] = [
      ...sides.map(({ id, leg }) => ({
        to: this.escrow,
        data: `${STATE_OF}${id.slice(2)}${String(leg).padStart(64, "0")}`,
      })),
      ...tokens.map((token) => this.#call(token, "balanceOf", [wallet.address])),
      ...this.#clientCalls,
    ];
    const [ether, answers] = await Promise.all([
      callFor(rpc, quantity, "eth_getBalance", [wallet.address, "latest"]),
      this.#callAll(calls),
    ]);
    const values = z.array(quantity).parse(answers.slice(0, -1));
    this.#ether = ether;
    this.#isClientLive = values.at(-1) === 1n;
    // The committee is the third word of the state.
    this.#committee = quantity.parse(`0x${String(answers.at(-1)).slice(2 + 2 * 64, 2 + 3 * 64)}`);
    for (const [i, token] of tokens.entries()) this.#balances.set(token, values[sides.length + i] ?? 0n);
    this.#head = {
      hash: block.hash,
      number: Number(block.number),
      baseFee: block.baseFeePerGas,
      readAtMs: clock.monotonicMs(),
    };
    await this.sender.look({ blockNumber: this.#head.number, baseFee: this.#head.baseFee, nonce });
    return new Map(sides.map((side, i) => [side, LEG_STATES[Number(values[i])] ?? "none"]));
  }

  /** Returns another account's token balance. */
  holdingOf(token: Hex, owner: Hex): Promise<bigint> {
    return this.#read(token, "balanceOf", [owner]);
  }

  /** Encodes an escrow call for a leg. */
  callFor(
    swap: Swap,
    leg: 0 | 1,
    name: "lock" | "release" | "close" | "giveBack",
    rest: readonly unknown[] = [],
  ): Call {
    return { to: this.escrow, data: SWAPS_ABI.encodeFunctionData(name, [swap, leg, ...rest]) };
  }

  /** Simulates a call and sends it. Throws if the simulation reverts. */
  async transact(key: string, call: Call, isWanted: () => boolean): Promise<void> {
    const estimated = await this.sender.estimate(call);
    const nonce = this.sender.reserve(key);
    if (nonce !== undefined) await this.sender.send(nonce, estimated, isWanted);
  }

  async #callAll(calls: readonly Call[]): Promise<readonly unknown[]> {
    const results: unknown[] = [];
    for (let from = 0; from < calls.length; from += BATCH_MAX) {
      const batch = calls.slice(from, from + BATCH_MAX).map((call) => [call, "latest"]);
      results.push(...(await this.#ports.rpc.callAll("eth_call", batch)));
    }
    return results;
  }

  #call(to: Hex, name: string, values: readonly unknown[]): Call {
    const abi = to === this.escrow ? SWAPS_ABI : TOKEN_ABI;
    return { to, data: abi.encodeFunctionData(name, values) };
  }

  async #read(to: Hex, name: string, values: readonly unknown[]): Promise<bigint> {
    return callFor(this.#ports.rpc, quantity, "eth_call", [this.#call(to, name, values), "latest"]);
  }
}

/** Connects to the escrow and its light client. Throws `ConfigError` if the escrow does not exist. */
export async function openEscrowChain(ports: EscrowChainPorts): Promise<EscrowChain> {
  const { rpc, escrow, name } = ports;
  const chainId = await callFor(rpc, quantity, "eth_chainId", []);
  const call = { to: escrow, data: SWAPS_ABI.encodeFunctionData("LIGHT_CLIENT") };
  const lightClient = String(await rpc.call("eth_call", [call, "latest"]));
  if (lightClient.length !== 66) throw new ConfigError([`chains: there is no Swaps contract at ${escrow} on ${name}`]);
  return new EscrowChain(ports, chainId, addressOf(`0x${lightClient.slice(26)}`));
}
