import * as z from "zod";

import { fromHex, type Hex } from "../../../src/base/codec/hex.ts";
import { Writer } from "../../../src/base/codec/writer.ts";
import { keccakHash, toHash } from "../../../src/base/crypto/hash.ts";
import { RpcRefusedError, type RpcClient } from "../../../src/base/http/rpcClient.ts";
import { attributesDeposit } from "../../../src/opstack/checks/deposits.ts";
import type { Account, Candidate } from "../../../src/opstack/ordering/order.ts";
import { hex } from "../../../src/opstack/payload.ts";
import { GWEI, NOW, PARENT, terms } from "./candidates.ts";

const word = (digits: string): Hex => `0x${digits.repeat(32)}`;
const quantity = (value: bigint): Hex => `0x${value.toString(16)}`;
const hashOf = (value: unknown): string => keccakHash(new TextEncoder().encode(JSON.stringify(value)));
const DEPOSIT_GAS = 50_000n;
const TRANSACTION_GAS_MAX = 2n ** 24n;
const DA_SCALAR = 400n;
/** What a transaction pays for L1 data, on top of its gas. */
export const L1_FEE = 1_000_000_000_000n;

/** The L1 attributes deposit, in the Ecotone format. */
export function l1Attributes(l1Time = NOW - 20n): Hex {
  const data = new Writer().fixed(fromHex("0x440a5e20"), 4).u32(0).u32(0).u64(0n).u64(l1Time).u64(5n);
  return attributesDeposit(toHash(word("11")), 0n, data.fixed(new Uint8Array(128), 128).finish());
}

/** op-node's payload attributes since Jovian. They request a sequencer block unless `noTxPool` is set. */
export function wanted(changes: object = {}): object {
  return {
    timestamp: quantity(NOW),
    prevRandao: word("22"),
    suggestedFeeRecipient: `0x${"42".repeat(20)}`,
    withdrawals: [],
    parentBeaconBlockRoot: word("00"),
    gasLimit: quantity(terms.gasLimit),
    eip1559Params: "0x000000fa00000006",
    minBaseFee: 7,
    transactions: [l1Attributes()],
    ...changes,
  };
}

const attributesSchema = z.object({
  timestamp: z.string(),
  prevRandao: hex,
  suggestedFeeRecipient: hex,
  withdrawals: z.tuple([]),
  parentBeaconBlockRoot: hex,
  gasLimit: z.string(),
  eip1559Params: hex,
  minBaseFee: z.int(),
  transactions: z.array(hex),
  noTxPool: z.boolean().optional(),
  slotNumber: z.string().optional(),
  novelty: z.string().optional(),
});
type Attributes = z.output<typeof attributesSchema>;

/** Why a transaction cannot be added: the EVM rejects it, or the block has no gas or no DA footprint left for it. */
type Fault = "invalid" | "gas" | "footprint";

interface Built {
  readonly transactions: readonly Hex[];
  readonly gasUsed: bigint;
  readonly footprint: bigint;
}

/** The Engine port of an execution client under Karst. It has only the methods that op-reth serves there. */
export abstract class ClientDouble implements RpcClient {
  /** By address. */
  readonly accounts = new Map<string, Account>();
  readonly calls: { readonly method: string; readonly params: readonly unknown[] }[] = [];
  /** Transactions that break a rule of a later fork. */
  readonly forbidden = new Set<Candidate>();
  /** An account whose balance a transaction spends, through that account's delegation. */
  readonly drains = new Map<Candidate, string>();
  /** The gas that a transaction uses, if less than its limit. */
  readonly gasUsed = new Map<Candidate, bigint>();
  /** A limit of a later fork that the builder does not apply to forced transactions. */
  transactionsMax = Infinity;
  /** An attribute that a later fork requires. Only `slotNumber` reappears in the payload. */
  required: "slotNumber" | "novelty" | undefined;
  versions = { forkchoiceUpdated: 3, getPayload: 5, newPayload: 4 };
  head: string = PARENT;
  readonly #known = new Map<Hex, Candidate>();

  learn(candidates: readonly Candidate[]): void {
    for (const candidate of candidates) this.#known.set(candidate.bytes, candidate);
  }

  count(method: string): number {
    return this.calls.filter((call) => call.method.startsWith(method)).length;
  }

  async call(method: string, params: readonly unknown[]): Promise<unknown> {
    this.calls.push({ method, params });
    await Promise.resolve();
    return this.#answer(method, params);
  }

  callAll(method: string, all: readonly (readonly unknown[])[]): Promise<readonly unknown[]> {
    return Promise.all(all.map((params) => this.call(method, params)));
  }

  forward(): Promise<string> {
    return Promise.reject(new Error("nothing is forwarded here"));
  }

  protected abstract start(method: string, id: string, attributes: Attributes): void;
  protected abstract fetch(id: string): object | undefined;

  #answer(method: string, [first, second]: readonly unknown[]): unknown {
    const [, name, version] = /^engine_(\w+)V(\d+)$/.exec(method) ?? [];
    const inForce = Object.entries(this.versions).find(([each]) => each === name)?.[1];
    if (inForce !== undefined && Number(version) !== inForce) {
      // op-geth checks the attributes of a later version before the fork.
      throw refusal(method, name === "forkchoiceUpdated" && Number(version) > inForce ? -38_003 : -38_005);
    }
    switch (name ?? method) {
      case "engine_exchangeCapabilities":
        return Object.entries(this.versions).flatMap(([each, now]) =>
          [now - 1, now, now + 1].map((number) => `engine_${each}V${String(number)}`),
        );
      case "eth_getBlockByNumber":
        return { hash: this.head };
      case "eth_getProof":
        return { nonce: quantity(this.accounts.get(String(first))?.nonce ?? 0n) };
      case "eth_call":
        return this.#balances(z.object({ data: z.string() }).parse(first).data);
      case "forkchoiceUpdated":
        return this.#update(method, first, second);
      case "getPayload": {
        const envelope = this.fetch(String(first));
        if (envelope === undefined) throw refusal(method, -38_001);
        return envelope;
      }
      case "newPayload": {
        const { transactions } = z.object({ transactions: z.array(hex) }).parse(first);
        const isValid = transactions.length <= this.transactionsMax && this.execute(transactions, {}) !== undefined;
        return { status: isValid ? "VALID" : "INVALID" };
      }
      default:
        throw refusal(method, -32_601);
    }
  }

  #balances(data: string): string {
    const words = (data.slice(2).match(/.{64}/g) ?? []).flatMap((address) => {
      const account = this.accounts.get(`0x${address.slice(-40)}`);
      return [account?.balance ?? 0n, account?.hasCode === true ? 23n : 0n];
    });
    return `0x${words.map((each) => each.toString(16).padStart(64, "0")).join("")}`;
  }

  #update(method: string, state: unknown, given: unknown): object {
    this.head = z.object({ headBlockHash: z.string() }).parse(state).headBlockHash;
    if (given === null) return { payloadStatus: { status: "VALID" }, payloadId: null };
    const { data: attributes } = attributesSchema.safeParse(given);
    if (attributes === undefined || (this.required !== undefined && attributes[this.required] === undefined)) {
      throw refusal(method, -38_003);
    }
    const payloadId = hashOf(attributes).slice(0, 18);
    this.start(method, payloadId, attributes);
    return { payloadStatus: { status: "VALID" }, payloadId };
  }

  /** Undefined at the first fault that is not tolerated. */
  protected execute(all: readonly Hex[], tolerated: Partial<Record<Fault, "skip" | "ignore">>): Built | undefined {
    const accounts = new Map(this.accounts);
    const transactions: Hex[] = [];
    let [gasUsed, footprint] = [0n, 0n];
    for (const bytes of all) {
      const known = this.#known.get(bytes);
      if (known === undefined) {
        transactions.push(bytes);
        gasUsed += DEPOSIT_GAS;
        continue;
      }
      const { sender, nonce, gasLimit, maxFee, value } = known;
      const account = accounts.get(sender) ?? { nonce: 0n, balance: 0n, hasCode: false };
      const balance = account.balance - gasLimit * maxFee - value - L1_FEE;
      const own = BigInt(bytes.length / 2 - 1) * DA_SCALAR;
      const isValid =
        nonce === account.nonce && balance >= 0n && gasLimit >= 21_000n && gasLimit <= TRANSACTION_GAS_MAX;
      const faults: Fault[] = [];
      if (gasUsed + gasLimit > terms.gasLimit) faults.push("gas");
      if (footprint + own > terms.gasLimit) faults.push("footprint");
      if (!isValid || this.forbidden.has(known)) faults.push("invalid");
      const fault = faults.find((each) => tolerated[each] !== "ignore");
      if (fault !== undefined && tolerated[fault] === "skip") continue;
      if (fault !== undefined) return undefined;
      accounts.set(sender, { ...account, nonce: nonce + 1n, balance });
      accounts.delete(this.drains.get(known) ?? "");
      transactions.push(bytes);
      gasUsed += this.gasUsed.get(known) ?? gasLimit;
      footprint += own;
    }
    return { transactions, gasUsed, footprint };
  }

  protected envelopeOf(attributes: Attributes, { transactions, gasUsed, footprint }: Built): object {
    const { timestamp, prevRandao, gasLimit, parentBeaconBlockRoot, eip1559Params, minBaseFee, slotNumber } =
      attributes;
    const header = {
      parentHash: PARENT,
      blockNumber: "0x7",
      timestamp,
      prevRandao,
      gasLimit,
      gasUsed: quantity(gasUsed),
      blobGasUsed: quantity(footprint),
      baseFeePerGas: quantity(GWEI),
      feeRecipient: attributes.suggestedFeeRecipient,
      extraData: `0x01${eip1559Params.slice(2)}${minBaseFee.toString(16).padStart(16, "0")}`,
      withdrawals: [],
      ...(slotNumber !== undefined && { slotNumber }),
    };
    const blockHash = hashOf([header, transactions.map((bytes) => bytes.slice(-16))]);
    return { parentBeaconBlockRoot, executionPayload: { ...header, blockHash, transactions } };
  }
}

/** The text says nothing, so that no test passes by reading it. */
function refusal(method: string, code: number): RpcRefusedError {
  return new RpcRefusedError(method, code, "refused", undefined);
}

/**
 * op-geth builds while it handles the attributes, and refuses them if a forced transaction fails. It does not apply the DA
 * footprint to forced transactions, and keeps its ten newest payloads.
 */
export class OpGethDouble extends ClientDouble {
  readonly #payloads = new Map<string, object>();

  protected start(method: string, id: string, attributes: Attributes): void {
    if (this.#payloads.has(id)) return;
    const built = this.execute(attributes.transactions, { footprint: "ignore" });
    if (built === undefined) throw refusal(method, -38_003);
    this.#payloads.set(id, this.envelopeOf(attributes, built));
    for (const old of [...this.#payloads.keys()].slice(0, -10)) this.#payloads.delete(old);
  }

  protected fetch(id: string): object | undefined {
    return this.#payloads.get(id);
  }
}

/**
 * op-reth builds in the background. It skips a forced transaction that the EVM rejects, and any other fault makes the payload
 * unknown. Fetching ends a job, and only the last result can be fetched again.
 */
export class OpRethDouble extends ClientDouble {
  readonly #jobs = new Map<string, Attributes>();
  #last: { readonly id: string; readonly envelope: object } | undefined;

  protected start(_method: string, id: string, attributes: Attributes): void {
    this.#jobs.set(id, attributes);
    if (this.#last?.id === id) this.#last = undefined;
  }

  protected fetch(id: string): object | undefined {
    if (this.#last?.id === id) return this.#last.envelope;
    const attributes = this.#jobs.get(id);
    this.#jobs.delete(id);
    const built = attributes && this.execute(attributes.transactions, { invalid: "skip" });
    if (attributes === undefined || built === undefined) return undefined;
    this.#last = { id, envelope: this.envelopeOf(attributes, built) };
    return this.#last.envelope;
  }
}
