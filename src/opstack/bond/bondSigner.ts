import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { quantity64 } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { callFor, isRpcError, type Rpc } from "../../base/http/rpcClient.ts";
import { GRACE_MS, Problems } from "../../base/program/problems.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import type { Random } from "../../base/runtime/random.ts";
import { retryUntilAborted, type Backoff, type RetryOptions } from "../../base/runtime/retry.ts";
import * as Statement from "../../protocol/rollup/Statement.ts";
import { DATA_BLOCKS_MAX } from "../../protocol/rollup/withSequencer.ts";
import type { Height } from "../../protocol/scalars.ts";
import type { NamespaceContent } from "../../sdk/blocks/verifiedBlock.ts";
import type { Client } from "../../sdk/client.ts";
import { SdkError } from "../../sdk/errors.ts";
import { READING_CREMA } from "../../sdk/service/cremaProblems.ts";
import { begin, type Chain, type ConfirmedChain } from "../chain/confirmedChain.ts";
import * as Entry from "../chain/entry.ts";
import { Bodies } from "../chain/parts.ts";
import { startHeight, readChain, type ReadStep, type Start } from "../chain/readChain.ts";
import { hash } from "../payload.ts";
import { Backlog, windowOf, type Refusal, type Waiting } from "./backlog.ts";
import { encodeCopies, payloadIn } from "./blockData.ts";
import type { SigningRecord } from "./signingRecord.ts";

const BACKOFF: Backoff = { firstMs: 1_000, maxMs: 1_000 };
/** Crema produces at least one block per second. An endpoint that lags by more than this may be hiding that a block was abandoned. */
export const ENDPOINT_LAG_MS_MAX = 60_000;
/** Crema blocks that are left for a statement to become final. */
const MARGIN = 16n;
/** BOND-5: data in one transaction is resubmitted if it is older than this. */
export const DATA_AGE_MAX = BigInt(DATA_BLOCKS_MAX) - MARGIN;
/** Maximum number of blocks whose data is resubmitted concurrently. */
export const COPIES_MAX = 16;
/** Maximum number of signature checks per Crema block, because anyone can submit thousands of statements. */
const STATEMENTS_CHECKED_MAX = 64;

/** Names in the status and in the log. */
export const L2 = "the execution client (l2Url)";
const CHECKING = "checking L1 origins (l1Url)";
const SUBMITTING = "submitting statements to Crema";

/** BOND-4: another signer uses the key, or the signing record is out of date. */
export class KeyInUseError extends Error {
  override readonly name = "KeyInUseError";
  /** The block number in the other statement. */
  readonly number: bigint;

  constructor(number: bigint) {
    super(
      `block ${String(number)} has a statement signed with this key that is not in the signing record: another signer uses the key, or the record is out of date`,
    );
    this.number = number;
  }
}

/** Crema takes a block's parts so slowly that the first is too old before the last is final. */
class SlowCopyError extends SdkError {
  override readonly name = "SlowCopyError";

  constructor(block: Waiting) {
    const blocks = String(windowOf(block));
    super(`the copy of block ${String(block.number)} took more than ${blocks} Crema blocks: lease more bandwidth`);
  }
}

/** The key of the bond's sequencer. */
export interface BondKey {
  /** In lower case. */
  readonly address: Hex;
  /** `r ‖ s ‖ v` over 32 bytes. */
  sign(digest: Uint8Array): Uint8Array;
}

/** Updates the metrics. */
export interface BondObserver {
  stated(number: bigint): void;
  copied(): void;
  refused(reason: Refusal): void;
}

export interface BondSignerPorts {
  readonly client: Pick<Client, "follow" | "submit" | "heightAt">;
  readonly chain: Chain;
  /** See `Statement.domainOf`. */
  readonly domain: Hash;
  readonly key: BondKey;
  readonly record: SigningRecord;
  /** An L1 node, and an execution client of the chain. */
  readonly l1: Rpc;
  readonly l2: Rpc;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly observer: BondObserver;
  /** The default is `BACKLOG_MAX`. */
  readonly backlogMax?: number;
}

const l1Block = z.object({ hash }).nullable();
const l2Block = z.object({ number: quantity64, hash, timestamp: quantity64 });

/**
 * BOND-3: if the chain continues from a block above its head, the namespace does not show whether the head is an ancestor of that
 * block. A signature for a block that is not would forfeit the bond, so the head counts as abandoned.
 */
function abandoningOnJump(step: ReadStep, { hasBegun, settings, head }: ConfirmedChain): ReadStep {
  const { outcome, state } = step;
  if (outcome?.kind !== "settings" || !hasBegun || settings === undefined) return step;
  return state.head.number > head.number ? { ...step, outcome: { ...outcome, abandoned: head } } : step;
}

/**
 * Signs and submits a statement for each confirmed block, in order. It reads the confirmed chain itself, so no sidecar can make
 * it sign anything else.
 */
export class BondSigner {
  readonly #ports: BondSignerPorts;
  readonly #changed = new Notifier();
  readonly #problems: Problems;
  #backlog = new Backlog();
  /** The last L1 origin that was found to be canonical. */
  #knownOrigin: Hash | undefined;

  constructor(ports: BondSignerPorts) {
    this.#ports = ports;
    this.#problems = new Problems(ports.logger, ports.clock);
  }

  /** What is failing, with the causes. */
  get problems(): readonly string[] {
    return this.#problems.all;
  }

  get backlog(): Backlog {
    return this.#backlog;
  }

  /** Runs until the signal aborts. Rejects if it is no longer safe to sign, for example with `KeyInUseError`. */
  async run(signal: AbortSignal): Promise<void> {
    const retries = this.#retries(signal, L2, READING_CREMA);
    while (!signal.aborted) await retryUntilAborted(retries, () => this.#follow(signal));
  }

  /** Runs the reader and the signing loop concurrently until either one exits. */
  async #follow(stop: AbortSignal): Promise<void> {
    const start = await this.#start(stop);
    this.#backlog = new Backlog(this.#ports.backlogMax);
    const control = new AbortController();
    const signal = AbortSignal.any([stop, control.signal]);
    const work = [this.#read(start, signal), this.#signAll(signal)].map((each) =>
      each.finally(() => {
        control.abort();
      }),
    );
    const ends = await Promise.allSettled(work);
    const failed = ends.find((end) => end.status === "rejected");
    if (failed !== undefined) throw failed.reason;
  }

  /** Only the failures of nodes are retried. They are reported as `rpcPart` or `cremaPart`, depending on the node. */
  #retries(signal: AbortSignal, rpcPart: string, cremaPart: string): RetryOptions & { readonly signal: AbortSignal } {
    return {
      clock: this.#ports.clock,
      signal,
      backoff: BACKOFF,
      isTransient: (error) => error instanceof SdkError || isRpcError(error),
      onFailure: (error) => this.#problems.failed(isRpcError(error) ? rpcPart : cremaPart, error),
    };
  }

  /** Starts at the last signed block, whose statement may have been lost, or at the safe head if that is lower. */
  async #start(signal: AbortSignal): Promise<Start> {
    const { client, chain, l2, record, logger } = this.#ports;
    const { number } = record.signed;
    const blockAt = (tag: string): Promise<z.output<typeof l2Block>> =>
      callFor(l2, l2Block, "eth_getBlockByNumber", [tag, false], { signal });
    const safe = await blockAt("safe");
    const first = number === undefined || number >= safe.number ? safe : await blockAt(`0x${number.toString(16)}`);
    this.#problems.worked(L2);
    const height = await startHeight(client, chain, first.timestamp, signal);
    logger.info("reading the chain's namespace", { from: height, block: first.number, signed: number });
    return { state: begin({ number: first.number, hash: first.hash }), height };
  }

  async #read(start: Start, signal: AbortSignal): Promise<void> {
    const { client, chain, record, logger } = this.#ports;
    const watched: Pick<Client, "follow"> = {
      follow: (namespace, options) => this.#watched(client.follow(namespace, options)),
    };
    let previous = start.state;
    for await (const read of readChain(watched, chain, start, signal)) {
      const step = abandoningOnJump(read, previous);
      previous = step.state;
      this.#problems.worked(READING_CREMA);
      const { outcome } = step;
      if (outcome?.kind === "settings" && outcome.abandoned !== undefined) {
        // BOND-3: every signer of this chain does the same, even without this record.
        await record.closeUpTo(outcome.abandoned.number);
        logger.warn("confirmed blocks were abandoned; signing continues above them", {
          number: outcome.abandoned.number,
        });
      }
      const before = this.#backlog.refused;
      this.#backlog.take(step, (block) => record.isOpen(block));
      const { refused } = this.#backlog;
      if (refused !== undefined && refused !== before) this.#report(refused.number, refused.reason);
      this.#changed.notify();
      if (this.#backlog.isExhausted) return;
    }
  }

  /** BOND-4: checks the statements in a Crema block before it signs anything that the block confirms. */
  async *#watched(blocks: AsyncIterable<NamespaceContent>): AsyncGenerator<NamespaceContent, void, undefined> {
    const { key, domain, record } = this.#ports;
    const isOwn = Statement.signedBy(key.address, domain);
    for await (const block of blocks) {
      const unknown = block.transactions
        .flatMap(({ data }) => Statement.decode(data) ?? [])
        .filter(({ number }) => record.signed.number === undefined || number > record.signed.number)
        .slice(0, STATEMENTS_CHECKED_MAX);
      const other = unknown.find(isOwn);
      if (other !== undefined) throw new KeyInUseError(other.number);
      yield block;
    }
  }

  async #signAll(signal: AbortSignal): Promise<void> {
    const retries = this.#retries(signal, CHECKING, SUBMITTING);
    while (!signal.aborted) await retryUntilAborted(retries, () => this.#signNext(signal));
  }

  /** Signs the next block if one is ready, and otherwise waits for a change. */
  async #signNext(signal: AbortSignal): Promise<void> {
    const { next } = this.#backlog;
    if (next === undefined || !this.#isEndpointFresh()) {
      if (this.#backlog.first === undefined) for (const part of [CHECKING, SUBMITTING]) this.#problems.worked(part);
      await this.#changed.wait({ signal });
      return;
    }
    if (!(await this.#hasOrigin(next, signal))) return;
    this.#problems.worked(CHECKING);
    await this.#state(next, signal);
    this.#problems.worked(SUBMITTING);
  }

  #isEndpointFresh(): boolean {
    const { newest } = this.#backlog;
    const ageMs = this.#ports.clock.wallMs() - Number(newest?.timestamp ?? 0n);
    return ageMs <= ENDPOINT_LAG_MS_MAX;
  }

  /** BOND-1: checks that the block's L1 origin is canonical. The result cannot change, because that L1 height is final. */
  async #hasOrigin({ l1Origin }: Waiting, signal: AbortSignal): Promise<boolean> {
    if (l1Origin.hash === this.#knownOrigin) return true;
    const params = [`0x${l1Origin.number.toString(16)}`, false];
    const block = await callFor(this.#ports.l1, l1Block, "eth_getBlockByNumber", params, { signal });
    if (block?.hash === l1Origin.hash) {
      this.#knownOrigin = l1Origin.hash;
      return true;
    }
    if (block === null) {
      // Our L1 node lags behind the committee's view of L1.
      this.#problems.failed(CHECKING, `the node does not have block ${String(l1Origin.number)} yet`, GRACE_MS);
      await this.#changed.wait({ signal });
    } else {
      const { first } = this.#backlog;
      this.#backlog.refuse("l1-origin");
      if (first !== undefined) this.#report(first.number, "l1-origin");
    }
    return false;
  }

  #report(block: bigint, reason: Refusal): void {
    this.#ports.observer.refused(reason);
    this.#ports.logger.error("refusing to sign a confirmed block and all later ones", { block, reason });
  }

  /** Signs a block, and submits the statement until it is final at a height where a rollup's filter accepts it. */
  async #state(block: Waiting, signal: AbortSignal): Promise<void> {
    const { client, chain, record, key, domain, random, observer } = this.#ports;
    const { number, hash: blockHash } = block;
    if (!(await record.claim(block))) {
      this.#backlog.remove(block);
      return;
    }
    // The block may have been abandoned in the meantime.
    if (this.#backlog.next !== block) return;
    const signature = key.sign(Statement.digest({ number, blockHash }, domain));
    // The counter starts at 0, so after a restart, the same statement is the same transaction, unless it uses a lease.
    for (let counter = 0; ; counter = anyCounter(random)) {
      await this.#renewData(signal);
      const data = Statement.encode({ number, blockHash, signature, counter });
      const { confirmation } = await client.submit(chain.namespace, data, { signal });
      const distance = confirmation.header.height - block.dataHeight;
      // Anyone can submit the statement with a different counter, even ahead of its data.
      if (distance > 0n && distance <= windowOf(block)) break;
    }
    this.#backlog.remove(block);
    observer.stated(number);
  }

  /** BOND-5: resubmits the data of upcoming blocks if it is too old for a statement. */
  async #renewData(signal: AbortSignal): Promise<void> {
    const { client, chain, random, observer, logger } = this.#ports;
    const { newest } = this.#backlog;
    const late = this.#backlog.late(MARGIN, COPIES_MAX);
    if (late.length === 0) return;
    const bodies = await this.#bodiesOf(late, signal);
    const submissions = late.map(async (block) => {
      const { number, hash: blockHash } = block;
      const body = bodies.get(blockHash);
      if (body === undefined) {
        logger.warn("Crema no longer has the data of a block, so its statement is submitted without it", {
          block: number,
        });
        block.dataHeight = newest?.height ?? block.height;
        return;
      }
      let first: Height | undefined;
      for (const copy of encodeCopies({ counter: anyCounter(random), hash: blockHash, body }, block.layout)) {
        const { height } = (await client.submit(chain.namespace, copy, { signal })).confirmation.header;
        first ??= height;
        if (height - first + MARGIN > windowOf(block)) throw new SlowCopyError(block);
      }
      block.dataHeight = first ?? block.dataHeight;
      observer.copied();
    });
    await Promise.all(submissions);
  }

  /** Rereads the blocks' data from the namespace. `blocks` must be in namespace order. */
  async #bodiesOf(blocks: readonly Waiting[], signal: AbortSignal): Promise<ReadonlyMap<Hash, Uint8Array>> {
    const { client, chain } = this.#ports;
    const wanted = new Set(blocks.map((block) => block.hash));
    const layouts = new Set(blocks.flatMap(({ layout }) => (layout ? [Entry.bodyId(layout)] : [])));
    const bodies = new Bodies();
    const found = new Map<Hash, Uint8Array>();
    const [from, to] = [blocks[0]?.firstHeight, blocks.at(-1)?.height];
    if (from === undefined || to === undefined) return found;
    for await (const block of client.follow(chain.namespace, { from, signal, skipsEmpty: true })) {
      for (const { data } of block.transactions) {
        const entry = Entry.decode(data);
        if (entry === undefined || entry.kind === "settings" || !wanted.has(entry.hash)) continue;
        const isSplit = entry.kind === "part" && entry.layout.digests.length > 1;
        if (isSplit && !layouts.has(Entry.bodyId(entry.layout))) continue;
        const body = entry.kind === "block" ? entry.body : isSplit ? bodies.add(entry) : entry.data;
        // The copy of a split block must have the confirmed body, and not another encoding of the same block.
        const isExpected = isSplit || layouts.size === 0;
        if (body !== undefined && isExpected && payloadIn({ hash: entry.hash, body })) found.set(entry.hash, body);
      }
      if (block.header.height >= to) break;
    }
    return found;
  }
}

function anyCounter(random: Random): number {
  return new DataView(random.bytes(4).buffer).getUint32(0);
}
