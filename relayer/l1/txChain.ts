import { z } from "zod";

import { hexText, quantity } from "../../src/base/codec/schemas.ts";
import { toHash, type Hash } from "../../src/base/crypto/hash.ts";
import { agreedValue } from "../../src/l1/rpc/agreement.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import type { L1Block } from "../../src/l1/rpc/l1Data.ts";
import { isL1Unavailable, L1DataError, L1UnavailableError } from "../../src/l1/rpc/l1Errors.ts";
import type { RpcAnswer } from "../../src/l1/rpc/rpcRequest.ts";
import { bestOutcome } from "../tx/broadcastOutcome.ts";
import type { Call, Chain, Simulation } from "../tx/chain.ts";
import type { Market } from "../tx/feePolicy.ts";
import type { Mined } from "../tx/records.ts";
import type { ChainStatus, Receipts } from "../tx/sendState.ts";

const hash = hexText({ bytes: 32 }).transform((text) => toHash(text.toLowerCase()));
const receiptSchema = z.object({
  transactionHash: hash,
  blockNumber: quantity,
  blockHash: hash,
  status: quantity,
  gasUsed: quantity,
  effectiveGasPrice: quantity.optional(),
  l1Fee: quantity.optional(),
});

/** The maximum number of concurrent receipt requests. */
const RECEIPTS_AT_ONCE = 32;

/** The `Chain` port over `L1Client`. */
export class TxChain implements Chain {
  readonly chainId: bigint;
  readonly #client: L1Client;
  #last: (ChainStatus & { readonly address: string }) | undefined;

  constructor(client: L1Client) {
    this.chainId = client.chainId;
    this.#client = client;
  }

  async status(address: string): Promise<ChainStatus> {
    const head = await this.#headBlock("fresh");
    // The rest of the status can only change with a new block.
    if (this.#last?.headHash === head.hash && this.#last.address === address) return this.#last;
    const headNumber = Number(head.number);
    const at = `0x${head.number.toString(16)}`;
    const [latestNonce, safeNumber, finalizedNumber] = await Promise.all([
      this.#client.endpoints.read("eth_getTransactionCount", [address, at], toQuantity),
      numberOf(this.#client.safeBlock()),
      numberOf(this.#client.finalizedBlock()),
    ]);
    const blocks = { headNumber, headHash: head.hash, safeNumber, finalizedNumber };
    const status = { address, latestNonce: Number(latestNonce), ...blocks };
    this.#last = safeNumber === undefined || finalizedNumber === undefined ? undefined : status;
    return status;
  }

  /** Endpoints have different mempools, so this returns the highest nonce that enough of them have reached. */
  async pendingNonce(address: string): Promise<number> {
    const { endpoints } = this.#client;
    const answers = await endpoints.askAll("eth_getTransactionCount", [address, "pending"]);
    const nonce = endpoints.reached(quantitiesOf(answers));
    if (nonce === undefined) throw new L1UnavailableError("eth_getTransactionCount", []);
    return Number(nonce);
  }

  /** The tip is the lower median, so no single endpoint decides it. */
  async market(): Promise<Market> {
    const { baseFeePerGas } = await this.#headBlock("recent");
    const asked = this.#client.endpoints.askAll("eth_maxPriorityFeePerGas", []);
    const tips = quantitiesOf(
      await asked.catch((error: unknown) => {
        if (isL1Unavailable(error) && error.failures.every(({ fault }) => fault !== "rate")) return [];
        throw error;
      }),
    );
    // Some endpoints do not support the method. The relayer then starts at the minimum tip and bumps it.
    return { baseFeePerGas, tipPerGas: tips[Math.floor(tips.length / 2)] ?? 0n };
  }

  async simulate(call: Call): Promise<Simulation> {
    const { endpoints } = this.#client;
    const at = `0x${(await endpoints.head()).toString(16)}`;
    const answers = await endpoints.askAll("eth_estimateGas", [call, at]);
    // Gas estimates vary between nodes, so they need not match.
    const estimates = quantitiesOf(answers);
    const gas = estimates.length < endpoints.quorum ? undefined : endpoints.reached(estimates);
    if (gas !== undefined) return { kind: "ok", gas };
    const refusals = answers.flatMap(({ error }) => error ?? []);
    // Some providers leave out the revert data.
    const said = refusals.flatMap(({ data }) => data ?? []);
    const agreed = said[agreedValue(said, Math.min(endpoints.quorum, said.length)) ?? -1];
    const [first] = refusals;
    if (first === undefined || refusals.length < endpoints.quorum) throw new L1UnavailableError("eth_estimateGas", []);
    if (agreed === undefined && !/revert/i.test(first.message)) {
      throw new L1DataError(`eth_estimateGas: ${first.message}`);
    }
    return { kind: "revert", revertData: agreed ?? "0x", message: first.message };
  }

  async broadcast(raw: string): ReturnType<Chain["broadcast"]> {
    try {
      const answers = await this.#client.endpoints.askAll("eth_sendRawTransaction", [raw]);
      const outcome = bestOutcome(answers.map(({ error }) => (error === undefined ? "accepted" : error.fault)));
      return { outcome, messages: answers.flatMap(({ error }) => (error === undefined ? [] : [error.message])) };
    } catch (error) {
      if (!isL1Unavailable(error)) throw error;
      return { outcome: "unreached", messages: [error.message] };
    }
  }

  balance(address: string): Promise<bigint> {
    return this.#client.endpoints.read("eth_getBalance", [address, "latest"], toQuantity);
  }

  async #headBlock(age: "fresh" | "recent"): Promise<L1Block> {
    const number = BigInt(await this.#client.endpoints.head(age));
    const block = await this.#client.blockByNumber(number);
    if (block !== undefined) return block;
    throw new L1UnavailableError("eth_getBlockByNumber", []);
  }

  async receipts(hashes: readonly Hash[], head: number): Promise<Receipts> {
    const receipts = new Map<Hash, Mined>();
    const unreadable = new Set<Hash>();
    for (let start = 0; start < hashes.length; start += RECEIPTS_AT_ONCE) {
      const chunk = hashes.slice(start, start + RECEIPTS_AT_ONCE);
      const found = await Promise.all(chunk.map((transaction) => this.#receipt(transaction, BigInt(head))));
      found.forEach((mined, index) => {
        const transaction = chunk[index];
        if (transaction === undefined || mined === "absent") return;
        if (mined === undefined) unreadable.add(transaction);
        else receipts.set(transaction, mined);
      });
    }
    return { receipts, unreadable };
  }

  /**
   * Returns undefined if the endpoints fail or disagree. With only one or two endpoints, any receipt is accepted,
   * because an endpoint that lacks it is probably lagging.
   */
  async #receipt(transaction: Hash, head: bigint): Promise<Mined | "absent" | undefined> {
    const { endpoints } = this.#client;
    const answers = await endpoints.askAll("eth_getTransactionReceipt", [transaction]).catch((error: unknown) => {
      if (isL1Unavailable(error)) return [];
      throw error;
    });
    const found = answers.flatMap(({ result }) => minedOf(result, head) ?? []);
    if (endpoints.quorum === 1) return found.find((mined) => mined !== "absent") ?? found[0];
    const texts = found.map((mined) =>
      mined === "absent" ? mined : `${mined.hash} ${mined.blockHash} ${String(mined.succeeded)}`,
    );
    return found[agreedValue(texts, endpoints.quorum) ?? -1];
  }
}

/** Returns undefined if no endpoint responds. */
async function numberOf(reading: Promise<L1Block | undefined>): Promise<number | undefined> {
  try {
    const block = await reading;
    return block && Number(block.number);
  } catch (error) {
    if (isL1Unavailable(error)) return undefined;
    throw error;
  }
}

/** Returns undefined if the response is malformed. */
function minedOf(result: unknown, head: bigint): Mined | "absent" | undefined {
  const { data: receipt } = receiptSchema.safeParse(result);
  if (result === null || (receipt !== undefined && receipt.blockNumber > head)) return "absent";
  return (
    receipt && {
      hash: receipt.transactionHash,
      blockHash: receipt.blockHash,
      blockNumber: Number(receipt.blockNumber),
      succeeded: receipt.status === 1n,
      gasUsed: receipt.gasUsed,
      feePerGas: receipt.effectiveGasPrice ?? 0n,
      ...(receipt.l1Fee !== undefined && { l1Fee: receipt.l1Fee }),
    }
  );
}

/** Extracts the numeric results, highest first. */
function quantitiesOf(answers: readonly RpcAnswer[]): readonly bigint[] {
  const numbers = answers.flatMap(({ result }) => quantity.safeParse(result).data ?? []);
  return numbers.sort((a, b) => (a > b ? -1 : 1));
}

function toQuantity(result: unknown): bigint {
  const { data } = quantity.safeParse(result);
  if (data !== undefined) return data;
  throw new L1DataError("the response from L1 is not a number");
}
