import { toQuantity, type Interface } from "ethers";

import type { Hex } from "../../base/codec/hex.ts";
import { toHash, type Hash } from "../../base/crypto/hash.ts";
import { sleep, systemClock } from "../../base/runtime/clock.ts";
import {
  describeRefusal,
  LEG_STATES,
  SwapError,
  swapId,
  SWAPS_ABI,
  TOKEN_ABI,
  withGasMargin,
  type LegState,
  type Swap,
  type SwapChain,
} from "./contract.ts";
import { pollUntil, type TakerSettings } from "./takerOptions.ts";

/** How often a leg is polled after a failed transaction, in case a competing one succeeded. */
const RACE_POLLS = 10;

/** The taker's account on one of the two chains. It reads only confirmed blocks, and waits for them after it writes. */
export class TakerAccount {
  readonly chain: SwapChain;
  readonly #settings: TakerSettings;

  constructor(chain: SwapChain, settings: TakerSettings) {
    this.chain = chain;
    this.#settings = settings;
  }

  /** Users can switch chains in their wallet at any time. */
  async requireChain(): Promise<void> {
    const { chainId } = this.chain;
    const given = BigInt(String(await this.#request("eth_chainId", [])));
    if (given === chainId) return;
    throw new SwapError("wrong-chain", `the provider is on chain ${String(given)}, not ${String(chainId)}`);
  }

  async read(to: string, abi: Interface, name: string, values: readonly unknown[]): Promise<readonly unknown[]> {
    const { confirmed = "latest" } = this.chain;
    const call = { to, data: abi.encodeFunctionData(name, values) };
    const result = String(await this.#request("eth_call", [call, confirmed]));
    if (result === "0x") throw new SwapError("refused", `no contract at ${to} implements ${name}`);
    const decoded: readonly unknown[] = abi.decodeFunctionResult(name, result);
    return decoded;
  }

  async legState(swap: Swap, leg: 0 | 1): Promise<LegState> {
    const [state] = await this.read(swap.legs[leg].escrow, SWAPS_ABI, "stateOf", [swapId(swap), leg]);
    return LEG_STATES[Number(state)] ?? "none";
  }

  async isLocked(swap: Swap, leg: 0 | 1): Promise<boolean> {
    return (await this.legState(swap, leg)) === "locked";
  }

  async allowance(token: Hex, escrow: Hex): Promise<bigint> {
    const [value] = await this.read(token, TOKEN_ABI, "allowance", [this.chain.account, escrow]);
    return BigInt(String(value));
  }

  async approve(token: Hex, escrow: Hex, amount: bigint): Promise<void> {
    await this.#send(token, TOKEN_ABI, "approve", [escrow, amount]);
    await pollUntil(async () => (await this.allowance(token, escrow)) === amount, "the approval", this.#settings);
  }

  /** Simulates and sends an escrow call, and waits until the leg's state has changed. */
  async transact(swap: Swap, leg: 0 | 1, name: "lock" | "release" | "close", rest: readonly unknown[]): Promise<void> {
    const before = name === "lock" ? "none" : "locked";
    let hash: Hash;
    try {
      hash = await this.#send(swap.legs[leg].escrow, SWAPS_ABI, name, [swap, leg, ...rest]);
    } catch (error) {
      // Another transaction may have made the same call first, possibly in a block that is not confirmed yet.
      if (await this.#changesSoon(swap, leg, before)) return;
      throw error;
    }
    const hasChanged = async (): Promise<boolean> => {
      if ((await this.legState(swap, leg)) !== before) return true;
      if (!(await this.#hasReverted(hash))) return false;
      if (await this.#changesSoon(swap, leg, before)) return true;
      throw new SwapError("refused", `transaction ${hash} failed: ${name} reverted`);
    };
    await pollUntil(hasChanged, `transaction ${hash}`, this.#settings);
  }

  async #hasReverted(hash: Hash): Promise<boolean> {
    const receipt = await this.#request("eth_getTransactionReceipt", [hash]);
    return typeof receipt === "object" && receipt !== null && "status" in receipt && receipt.status === "0x0";
  }

  async #changesSoon(swap: Swap, leg: 0 | 1, before: LegState): Promise<boolean> {
    const { signal, pollMs } = this.#settings;
    for (let poll = 0; poll < RACE_POLLS && signal?.aborted !== true; poll++) {
      if ((await this.legState(swap, leg)) !== before) return true;
      await sleep(systemClock, pollMs, signal);
    }
    return false;
  }

  async #send(to: Hex, abi: Interface, name: string, values: readonly unknown[]): Promise<Hash> {
    const { account, chainId } = this.chain;
    const call = { from: account, to, data: abi.encodeFunctionData(name, values) };
    let gas: bigint;
    try {
      gas = withGasMargin(BigInt(String(await this.#request("eth_estimateGas", [call]))));
    } catch (error) {
      throw new SwapError("refused", `${name} would fail: ${describeRefusal(error)}`);
    }
    // The chain id makes the wallet reject the transaction if the user has switched chains.
    const transaction = { ...call, gas: toQuantity(gas), chainId: toQuantity(chainId) };
    return toHash(String(await this.#request("eth_sendTransaction", [transaction])));
  }

  #request(method: string, params: readonly unknown[]): Promise<unknown> {
    return this.chain.provider.request({ method, params });
  }
}
