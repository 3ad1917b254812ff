import * as z from "zod";

import { rollupFile } from "../../../localnet/opStack/genesis.ts";
import type { Hex } from "../../../src/base/codec/hex.ts";
import type { RpcClient } from "../../../src/base/http/rpcClient.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import type { Verdict } from "../../../src/opstack/checks/blockCheck.ts";
import { BlockBuilder } from "../../../src/opstack/ordering/blockBuilder.ts";
import { createOrderCheck } from "../../../src/opstack/ordering/createOrderCheck.ts";
import { NamespaceWindow } from "../../../src/opstack/ordering/namespaceWindow.ts";
import { WAIT_MS, type Candidate } from "../../../src/opstack/ordering/order.ts";
import { parsePayload, type Payload } from "../../../src/opstack/payload.ts";
import { addressOf, CHAIN_ID, ETHER, NOW, PARENT } from "./candidates.ts";
import { l1Attributes, OpGethDouble, OpRethDouble, wanted, type ClientDouble } from "./clients.ts";

export const { signal } = new AbortController();
export const STATE = { headBlockHash: PARENT, safeBlockHash: PARENT, finalizedBlockHash: PARENT };

const ROLLUP = rollupFile(
  {
    chainId: Number(CHAIN_ID),
    l1ChainId: 1,
    blockSeconds: 1,
    l1Origin: { number: 5, hash: PARENT, timestamp: 1 },
    batcher: addressOf(1),
    funded: [],
    forks: { ecotone: 0, fjord: 0 },
  },
  PARENT,
);

/** A sequencer and a checker beside one execution client, with the namespace as they have read it. */
export class OrderedSet {
  readonly client: ClientDouble;
  readonly window = new NamespaceWindow(0n);
  builder: BlockBuilder;
  /** The block on which op-node builds. */
  head = PARENT;
  readonly #reader = { windowFor: () => Promise.resolve(this.window) };

  constructor(client: ClientDouble) {
    this.client = client;
    this.window.add(NOW * 1_000n, []);
    this.builder = this.newBuilder();
  }

  newBuilder(): BlockBuilder {
    return new BlockBuilder({ engine: this.client, reader: this.#reader, clock: systemClock, logger: silentLogger });
  }

  /** Adds candidates to the namespace. A new sender gets one ether. */
  add(...candidates: readonly Candidate[]): void {
    for (const { sender } of candidates) {
      if (!this.client.accounts.has(sender)) this.fund(sender, ETHER);
    }
    this.client.learn(candidates);
    this.window.add(this.window.readToMs, candidates);
  }

  fund(sender: string, balance: bigint, hasCode = false): void {
    this.client.accounts.set(sender, { nonce: 0n, balance, hasCode });
  }

  /** Lets Crema's clock run until the block is overdue, or until just before. */
  stall(extraMs = 1n): void {
    this.window.add(NOW * 1_000n + WAIT_MS + extraMs, []);
  }

  async begin(changes?: object): Promise<string> {
    const method = `engine_forkchoiceUpdatedV${String(this.client.versions.forkchoiceUpdated)}`;
    const state = { ...STATE, headBlockHash: this.head };
    const started = await this.builder.begin({ method, params: [state, wanted(changes)] }, signal);
    return z.object({ payloadId: z.string() }).parse(started).payloadId;
  }

  async fetch(id: string): Promise<Payload> {
    const method = `engine_getPayloadV${String(this.client.versions.getPayload)}`;
    return expectPresent(parsePayload(await this.builder.fetch({ method, params: [id] }, signal)), "a payload");
  }

  async build(changes?: object): Promise<Payload> {
    return this.fetch(await this.begin(changes));
  }

  /** The block of a sequencer that chooses its own transactions. */
  forge(chosen: readonly Pick<Candidate, "bytes">[], changes: object = {}, deposit = l1Attributes()): Promise<Payload> {
    return this.build({ ...changes, noTxPool: true, transactions: [deposit, ...bytesOf(chosen)] });
  }

  check(payload: Payload, options: { readonly forks?: object; readonly engine?: RpcClient } = {}): Promise<Verdict> {
    const { forks = {}, engine = this.client } = options;
    return createOrderCheck({ engine, reader: this.#reader, rollup: { ...ROLLUP, ...forks } }).check(payload, signal);
  }
}

export const CLIENTS = [
  ["op-geth", () => new OrderedSet(new OpGethDouble())],
  ["op-reth", () => new OrderedSet(new OpRethDouble())],
] as const;

export function bytesOf(candidates: readonly Pick<Candidate, "bytes">[]): readonly Hex[] {
  return candidates.map(({ bytes }) => bytes);
}

/** The places of a block's user transactions among the given candidates. */
export function placesIn({ fields }: Payload, candidates: readonly Candidate[]): readonly number[] {
  const all = bytesOf(candidates);
  return fields.executionPayload.transactions.slice(1).map((bytes) => all.indexOf(bytes));
}
