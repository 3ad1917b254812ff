import { Transaction } from "ethers";

import { fromHex, type Hex } from "../../../src/base/codec/hex.ts";
import { Writer } from "../../../src/base/codec/writer.ts";
import { keccakHash, toHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { RpcRefusedError, type RpcClient } from "../../../src/base/http/rpcClient.ts";
import { attributesDeposit } from "../../../src/opstack/checks/deposits.ts";
import { isDeposit } from "../../../src/opstack/checks/derivation.ts";
import type { Account } from "../../../src/opstack/ordering/order.ts";
import { GWEI, NOW } from "./candidates.ts";

interface Attributes {
  readonly transactions: readonly Hex[];
  readonly noTxPool?: boolean;
}

const word = (digits: string): Hex => `0x${digits.repeat(32)}`;
const quantity = (value: bigint | number): Hex => `0x${value.toString(16)}`;
const DEPOSIT_GAS = 50_000n;

export const PARENT = toHash(word("aa"));

/** The L1 attributes deposit, in the Ecotone format. */
export function l1Attributes(): Hex {
  const data = new Writer()
    .fixed(fromHex("0x440a5e20"), 4)
    .u32(0)
    .u32(0)
    .u64(0n)
    .u64(NOW - 20n)
    .u64(5n);
  return attributesDeposit(toHash(word("11")), 0n, data.fixed(new Uint8Array(128), 128).finish());
}

/** op-node's payload attributes. They request a sequencer block unless `noTxPool` is set. */
export function wanted(changes: object = {}): object {
  return { timestamp: quantity(NOW), gasLimit: "0x1c9c380", transactions: [l1Attributes()], ...changes };
}

/** A model of op-geth's block building, including the transactions that it rejects and its error messages. */
export class OpGethDouble implements RpcClient {
  /** By address. */
  readonly accounts = new Map<string, Account>();
  readonly calls: { readonly method: string; readonly params: readonly unknown[] }[] = [];
  /** Transactions that violate a rule known only to op-geth. */
  readonly forbidden = new Set<string>();
  readonly #payloads = new Map<string, readonly Hex[]>();

  call(method: string, params: readonly unknown[]): Promise<unknown> {
    this.calls.push({ method, params });
    try {
      return Promise.resolve(this.#answer(method, params));
    } catch (error) {
      return Promise.reject(error instanceof Error ? error : new Error(String(error)));
    }
  }

  callAll(method: string, all: readonly (readonly unknown[])[]): Promise<readonly unknown[]> {
    return Promise.all(all.map((params) => this.call(method, params)));
  }

  forward(): Promise<string> {
    return Promise.reject(new Error("nothing is forwarded here"));
  }

  #answer(method: string, params: readonly unknown[]): unknown {
    const [first, second] = params;
    switch (method) {
      case "eth_getTransactionCount":
        return quantity(this.accounts.get(String(first))?.nonce ?? 0n);
      case "eth_getBalance":
        return quantity(this.accounts.get(String(first))?.balance ?? 0n);
      case "engine_forkchoiceUpdatedV3":
        return second ? this.#build(second as Attributes) : { payloadStatus: { status: "VALID" }, payloadId: null };
      case "engine_getPayloadV3":
        return this.#payload(String(first));
      default:
        throw new RpcRefusedError(method, -32_601, "the method does not exist", undefined);
    }
  }

  #build({ transactions }: Attributes): unknown {
    let gasUsed = 0n;
    const nonces = new Map<string, bigint>();
    for (const bytes of transactions) {
      const transaction = isDeposit(bytes) ? undefined : Transaction.from(bytes);
      const { hash = "", gasLimit = DEPOSIT_GAS, from = "", nonce = 0 } = transaction ?? {};
      const expected = nonces.get(from!) ?? this.accounts.get(from!.toLowerCase())?.nonce ?? 0n;
      const fault =
        gasUsed + gasLimit > 30_000_000n
          ? "gas limit reached"
          : transaction !== undefined && expected !== BigInt(nonce)
            ? `nonce too high: address ${from!}, tx: ${String(nonce)} state: ${String(expected)}`
            : this.forbidden.has(hash!)
              ? "forbidden since yesterday"
              : undefined;
      if (fault !== undefined) {
        const err = `failed to force-include tx: ${hash!} type: 2 sender: ${from!} nonce: ${String(nonce)}, err: ${fault}`;
        throw new RpcRefusedError("engine_forkchoiceUpdatedV3", -38_003, "Invalid payload attributes", { err });
      }
      nonces.set(from!, expected + 1n);
      gasUsed += gasLimit;
    }
    const id = keccakHash(new TextEncoder().encode(transactions.join())).slice(0, 18);
    this.#payloads.set(id, transactions);
    return { payloadStatus: { status: "VALID" }, payloadId: id };
  }

  #payload(id: string): unknown {
    const transactions = this.#payloads.get(id)!;
    const blockHash: Hash = keccakHash(new TextEncoder().encode(id));
    const gasUsed = transactions.reduce(
      (sum, bytes) => sum + (isDeposit(bytes) ? DEPOSIT_GAS : Transaction.from(bytes).gasLimit),
      0n,
    );
    return {
      parentBeaconBlockRoot: word("00"),
      executionPayload: {
        parentHash: PARENT,
        blockHash,
        blockNumber: "0x7",
        timestamp: quantity(NOW),
        prevRandao: word("22"),
        gasLimit: "0x1c9c380",
        gasUsed: quantity(gasUsed),
        baseFeePerGas: quantity(GWEI),
        feeRecipient: `0x${"42".repeat(20)}`,
        extraData: "0x",
        transactions,
      },
    };
  }
}
