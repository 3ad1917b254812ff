import * as z from "zod";

import { fromHex, type Hex } from "../../base/codec/hex.ts";
import { quantity64 } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { callFor, RpcResultError, type Rpc } from "../../base/http/rpcClient.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import { mayHold } from "../../l1/rpc/bloom.ts";
import type { BlockId } from "../chain/entry.ts";
import { hash, hex } from "../payload.ts";
import { invalid, unknown, type Verdict } from "./blockCheck.ts";
import { TRANSACTION_DEPOSITED, userDeposit, type L1Event } from "./deposits.ts";
import { isActive, type RollupConfig } from "./rollupConfig.ts";
import { changesIn, CONFIG_UPDATE, isKnownUpdate, type Changes } from "./systemConfig.ts";

/** Maximum number of cached L1 blocks. */
const L1_BLOCKS_MAX = 32;
/** How long a cached block is assumed to be canonical before it is checked again. */
export const RECHECK_MS = 10_000;
/** Minimum interval between requests for a missing L1 block. */
export const RETRY_MS = 250;
/** L1 nodes are never exactly in sync, so checkers require this many fewer confirmations than sequencers. */
const CONFIRMATIONS_MARGIN = 2;

/** The part of an L1 block's header that derivation uses. */
export interface L1Block extends BlockId {
  readonly parent: Hash;
  /** Seconds. */
  readonly timestamp: bigint;
  readonly prevRandao: Hash;
  /** Undefined before Cancun. */
  readonly parentBeaconBlockRoot: Hash | undefined;
  readonly baseFee: bigint;
  readonly blobBaseFee: bigint;
}

/** The events of an L1 block that derivation uses. */
export interface L1Events {
  /** The users' deposits, as transactions. */
  readonly deposits: readonly Hex[];
  readonly changes: Changes;
  /** Whether there are `ConfigUpdate` events, and whether this version knows the types of all of them. */
  readonly updates: "none" | "known" | "unknown";
}

export const NO_EVENTS: L1Events = { deposits: [], changes: {}, updates: "none" };

const blockSchema = z.object({
  number: quantity64,
  hash,
  parentHash: hash,
  timestamp: quantity64,
  mixHash: hash,
  baseFeePerGas: quantity64,
  logsBloom: hex,
  parentBeaconBlockRoot: hash.nullish(),
  excessBlobGas: quantity64.nullish(),
  /** Since Prague. */
  requestsHash: hash.nullish(),
});
type Header = z.output<typeof blockSchema>;

const receiptsSchema = z.array(
  z.object({
    status: quantity64,
    logs: z.array(z.object({ address: hex, topics: z.array(hash), data: hex, logIndex: quantity64 })),
  }),
);

interface Known {
  readonly block: L1Block;
  readonly header: Header;
  readonly seenMs: number;
  events?: L1Events;
}

export interface L1Options {
  readonly l1: Rpc;
  readonly config: RollupConfig;
  /** The number of confirmations that sequencers require for an L1 origin. */
  readonly confirmations: number;
  readonly clock: Pick<Clock, "monotonicMs">;
}

/** Reads L1 blocks from a trusted node, and caches them. */
export class L1Blocks {
  readonly #l1: Rpc;
  readonly #config: RollupConfig;
  readonly #depth: bigint;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #recent = new Map<Hash, Known>();
  #missing: { readonly hash: Hash; readonly askedMs: number; readonly verdict: Verdict } | undefined;

  constructor({ l1, config, confirmations, clock }: L1Options) {
    this.#l1 = l1;
    this.#config = config;
    this.#depth = BigInt(Math.max(0, confirmations - CONFIRMATIONS_MARGIN));
    this.#clock = clock;
  }

  /**
   * DERIVE-3: returns the L1 origin's block, or a verdict if L1 does not have it. A new origin also needs enough confirmations,
   * whereas an origin inherited from the parent does not.
   */
  async origin({ number, hash: expected }: BlockId, isNew: boolean, signal: AbortSignal): Promise<L1Block | Verdict> {
    const known = this.#recent.get(expected);
    const nowMs = this.#clock.monotonicMs();
    if (known !== undefined && nowMs - known.seenMs < RECHECK_MS) return known.block;
    const missing = this.#missing;
    if (missing?.hash === expected && nowMs - missing.askedMs < RETRY_MS) return missing.verdict;
    const depth = isNew ? this.#depth : 0n;
    const [head, header] = await Promise.all([
      depth === 0n ? number : callFor(this.#l1, quantity64, "eth_blockNumber", [], { signal }),
      this.#header(number, signal),
    ]);
    if (header === undefined || head < number + depth) {
      const verdict = unknown(`L1 is not yet ${String(depth)} blocks past the L1 origin ${String(number)}`, "l1");
      this.#missing = { hash: expected, askedMs: nowMs, verdict };
      return verdict;
    }
    if (header.hash !== expected) {
      return invalid("DERIVE-3", `L1 block ${String(number)} is ${header.hash}, not the L1 origin ${expected}`);
    }
    const block = known?.block ?? (await this.#read(header, signal));
    setNewest(this.#recent, expected, { ...known, block, header, seenMs: nowMs }, L1_BLOCKS_MAX);
    return block;
  }

  /** The next block, if it is deep enough to be a new L1 origin. */
  async after({ number }: BlockId, signal: AbortSignal): Promise<L1Block | undefined> {
    const header = await this.#header(number + 1n, signal);
    const next = header && (await this.origin(header, true, signal));
    return next === undefined || "kind" in next ? undefined : next;
  }

  /** The time of an L1 block, in seconds. Undefined if there is none yet. */
  async timestampAt(number: bigint, signal: AbortSignal): Promise<bigint | undefined> {
    return (await this.#header(number, signal))?.timestamp;
  }

  /** The events of a block. They are cached if `origin` has returned it. */
  async events(block: BlockId, signal: AbortSignal): Promise<L1Events> {
    const known = this.#recent.get(block.hash);
    if (known?.events !== undefined) return known.events;
    const events =
      known !== undefined && !this.#mayHaveEvents(known.header) ? NO_EVENTS : await this.#ask(block, signal);
    if (known !== undefined) known.events = events;
    return events;
  }

  async #header(number: bigint, signal: AbortSignal): Promise<Header | undefined> {
    const params = [`0x${number.toString(16)}`, false];
    return (await callFor(this.#l1, blockSchema.nullable(), "eth_getBlockByNumber", params, { signal })) ?? undefined;
  }

  async #read(header: Header, signal: AbortSignal): Promise<L1Block> {
    return {
      number: header.number,
      hash: header.hash,
      parent: header.parentHash,
      timestamp: header.timestamp,
      prevRandao: header.mixHash,
      parentBeaconBlockRoot: header.parentBeaconBlockRoot ?? undefined,
      baseFee: header.baseFeePerGas,
      blobBaseFee: await this.#blobBaseFee(header, signal),
    };
  }

  /** Since Prague, L1's forks can change how this fee is calculated, so it is fetched from the L1 node. */
  async #blobBaseFee({ number, timestamp, excessBlobGas, requestsHash }: Header, signal: AbortSignal): Promise<bigint> {
    if (excessBlobGas === undefined || excessBlobGas === null) return 1n;
    const isLate =
      this.#config.forks.has("pectra_blob_schedule") && !isActive(this.#config, "pectra_blob_schedule", timestamp);
    if (requestsHash === undefined || requestsHash === null || isLate) return cancunBlobBaseFee(excessBlobGas);
    const schema = z.object({ baseFeePerBlobGas: z.tuple([quantity64]).rest(quantity64) });
    const params = ["0x1", `0x${number.toString(16)}`, []];
    return (await callFor(this.#l1, schema, "eth_feeHistory", params, { signal })).baseFeePerBlobGas[0];
  }

  /** Most L1 blocks have no events for this chain, and their bloom filter shows it. */
  #mayHaveEvents({ logsBloom }: Header): boolean {
    const bloom = fromHex(logsBloom);
    const { depositContract, systemConfigContract } = this.#config;
    const mayHave = (address: string, topic: Hash): boolean => mayHold(bloom, address) && mayHold(bloom, topic);
    return mayHave(depositContract, TRANSACTION_DEPOSITED) || mayHave(systemConfigContract, CONFIG_UPDATE);
  }

  async #ask({ number, hash: block }: BlockId, signal: AbortSignal): Promise<L1Events> {
    const method = "eth_getBlockReceipts";
    const receipts = await callFor(this.#l1, receiptsSchema, method, [block], { signal });
    const events = receipts.flatMap(({ status, logs }) => (status === 1n ? logs : []));
    const { depositContract, systemConfigContract } = this.#config;
    const of = (contract: string, topic: Hash): typeof events =>
      events.filter(({ address, topics }) => address === contract && topics[0] === topic);
    const deposits = of(depositContract, TRANSACTION_DEPOSITED).map(({ logIndex, ...event }): Hex => {
      const deposit = userDeposit(block, { ...event, index: logIndex } satisfies L1Event);
      if (deposit !== undefined) return deposit;
      throw new RpcResultError(method, `a deposit in L1 block ${String(number)} cannot be read`);
    });
    const updates = of(systemConfigContract, CONFIG_UPDATE);
    const changes = updates.reduce<Changes>((sum, { topics, data }) => ({ ...sum, ...changesIn(topics, data) }), {});
    const kind = updates.every(({ topics }) => isKnownUpdate(topics)) ? "known" : "unknown";
    return { deposits, changes, updates: updates.length === 0 ? "none" : kind };
  }
}

const MIN_BLOB_BASE_FEE = 1n;
const UPDATE_FRACTION = 3_338_477n;

/** EIP-4844: the Taylor series of e^(excess / fraction), in integers. */
export function cancunBlobBaseFee(excessBlobGas: bigint): bigint {
  let sum = 0n;
  let term = MIN_BLOB_BASE_FEE * UPDATE_FRACTION;
  for (let i = 1n; term > 0n; i++) {
    sum += term;
    term = (term * excessBlobGas) / (UPDATE_FRACTION * i);
  }
  return sum / UPDATE_FRACTION;
}
