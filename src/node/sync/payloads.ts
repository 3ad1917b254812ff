import type { Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import * as ClusterConfig from "../../protocol/ClusterConfig.ts";
import { disperse } from "../../protocol/dispersal/dispersal.ts";
import { shardLayout, type ShardLayout } from "../../protocol/dispersal/shardLayout.ts";
import * as Header from "../../protocol/Header.ts";
import { EMPTY_NAMESPACES } from "../../protocol/NamespaceTable.ts";
import type { Height } from "../../protocol/scalars.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Committees } from "../chain/committees.ts";
import { NO_PLACE, type PayloadPlace } from "../chain/payloadFiles.ts";
import { PAYLOADS_MAX, type Answer } from "../chain/question.ts";
import type { FinalBlock } from "../chain/records.ts";
import type { Fetcher, Judged } from "./fetcher.ts";

/** The number of simultaneous requests. */
const REQUESTS = 4;
/** How many damaged payloads are refetched concurrently. */
export const RESTORED_MAX = 16;
/**
 * All honest members keep the payloads of this many recent blocks and of the last epoch, so those cannot have been
 * pruned.
 */
const NEW_HEIGHTS = 1_024n;
/** How many times to try each source for payloads that may have been pruned. */
const ROUNDS_MAX = 2;

export interface PayloadPorts {
  readonly chain: ChainStore;
  readonly fetcher: Fetcher;
  readonly config: ClusterConfig.ClusterConfig;
  readonly logger: Logger;
  /** How many recent blocks keep their payloads. Undefined keeps all payloads. */
  readonly retentionHeights: bigint | undefined;
  readonly committees: Pick<Committees, "get">;
  /** The longest payload that the next block may have. Undefined while its rules are unknown. */
  readonly bytesMax?: () => number | undefined;
}

/** Fetches and saves the payloads of final blocks. DA-4: honest members have them. */
export class Payloads {
  readonly #ports: PayloadPorts;
  readonly #restoring = new Map<Hash, Promise<boolean>>();

  constructor(ports: PayloadPorts) {
    this.#ports = ports;
  }

  get restoring(): number {
    return this.#restoring.size;
  }

  /**
   * Fetches any missing payloads, and returns the blocks with their payload locations. `newest` is the greatest known
   * height.
   */
  async fetchMissing(
    headers: readonly Header.Header[],
    newest: Height,
    signal: AbortSignal,
  ): Promise<FinalBlock[] | undefined> {
    const { chain } = this.#ports;
    const places = new Map<Hash, PayloadPlace>();
    const missing: Header.Header[] = [];
    for (const header of headers) {
      const hash = Header.hash(header);
      const place = this.#isNeeded(header, newest) ? await chain.saving(hash) : NO_PLACE;
      if (place === undefined) missing.push(header);
      else places.set(hash, place);
    }
    if (missing.length > 0) {
      const isNext = headers[0]?.parent === Header.hash(chain.tip?.header ?? chain.genesis);
      const search = new Search(missing, newest, isNext && !headers.slice(0, -1).some(Header.isHandover));
      const workers = Array.from({ length: REQUESTS }, () => this.#work(search, places, signal));
      if ((await Promise.all(workers)).includes(false)) return undefined;
    }
    return headers.map((header) => ({
      header,
      place: expectPresent(places.get(Header.hash(header)), "the payload's location"),
    }));
  }

  #isNeeded({ height, namespaces }: Header.Header, newest: Height): boolean {
    const { retentionHeights: kept } = this.#ports;
    return namespaces !== EMPTY_NAMESPACES && (kept === undefined || height + kept >= newest);
  }

  async #work(search: Search, places: Map<Hash, PayloadPlace>, signal: AbortSignal): Promise<boolean> {
    const { fetcher, config } = this.#ports;
    for (let batch = search.next(); batch.length > 0; batch = search.next()) {
      const found = await fetcher.get({
        question: { kind: "payloads", blocks: batch.map(Header.hash) },
        judge: (answer) => this.#take(search, batch, answer),
        signal,
        patienceMs: config.deltaMs,
        roundsMax: batch.some((header) => this.#mayBeGone(header, search)) ? ROUNDS_MAX : Infinity,
      });
      if (signal.aborted) return false;
      const settled = found ?? this.#gone(search, batch);
      for (const [hash, place] of settled) places.set(hash, place);
      search.giveBack(batch.filter((header) => !settled.has(Header.hash(header))));
    }
    return true;
  }

  async #take(
    search: Search,
    batch: readonly Header.Header[],
    answer: Answer,
  ): Promise<Judged<ReadonlyMap<Hash, PayloadPlace>>> {
    if (answer.kind !== "payloads") return "useless";
    const wanted = new Map(batch.map((header) => [Header.hash(header), header]));
    for (const block of answer.missing) if (wanted.has(block)) search.missing.add(block);
    const found = new Map<Hash, PayloadPlace>();
    for (const { block, payload } of answer.payloads) {
      const header = wanted.get(block);
      const layout = header && (await this.#layoutOf(header));
      if (header === undefined || layout === undefined) continue;
      if (search.hasNextRules && this.#isTooLong(payload)) return "false";
      if (disperse(payload, layout).commitment !== header.payload) return "false";
      found.set(block, await this.#save(header, payload));
    }
    return found.size > 0 ? { value: found } : "useless";
  }

  /**
   * UPGRADE-9: checking a payload takes time in proportion to its length. Limits only grow, so this one also holds for all
   * stored blocks.
   */
  #isTooLong({ length }: Uint8Array): boolean {
    return length > (this.#ports.bytesMax?.() ?? Infinity);
  }

  #save(header: Header.Header, payload: Uint8Array): Promise<PayloadPlace> {
    const { chain } = this.#ports;
    return chain.savePayload({ epoch: header.epoch, view: header.viewNumber, block: Header.hash(header) }, payload);
  }

  #mayBeGone({ height }: Header.Header, { newest }: Search): boolean {
    const { retentionHeights, config } = this.#ports;
    const isOld = height + NEW_HEIGHTS < newest && height + BigInt(config.epochLength) < newest;
    return retentionHeights !== undefined && isOld;
  }

  /**
   * SYNC-5: an old payload is assumed to be pruned everywhere if no source has sent it and at least one reports it
   * missing.
   */
  #gone(search: Search, batch: readonly Header.Header[]): ReadonlyMap<Hash, PayloadPlace> {
    const gone = new Map<Hash, PayloadPlace>();
    for (const header of batch) {
      const block = Header.hash(header);
      if (!this.#mayBeGone(header, search) || !search.missing.has(block)) continue;
      this.#ports.logger.warn("no source has this final block's payload", { height: header.height, block });
      gone.set(block, NO_PLACE);
    }
    return gone;
  }

  async #layoutOf(header: Header.Header): Promise<ShardLayout | undefined> {
    const { config } = this.#ports;
    const committee = await this.#ports.committees.get(header.committee);
    if (committee === undefined) return undefined;
    const weights = committee.members.map(({ weight }) => weight);
    return shardLayout(weights, ClusterConfig.shardCount(config, weights.length));
  }

  /** HEAL-1: refetches a damaged payload. Resolves to true on success. */
  restore(block: Hash, signal: AbortSignal): Promise<boolean> {
    const known = this.#restoring.get(block);
    if (known !== undefined) return known;
    if (this.#restoring.size >= RESTORED_MAX) return Promise.resolve(false);
    const restored = this.#restore(block, signal).finally(() => this.#restoring.delete(block));
    this.#restoring.set(block, restored);
    return restored;
  }

  async #restore(block: Hash, signal: AbortSignal): Promise<boolean> {
    const { chain, fetcher, config, logger } = this.#ports;
    const height = await chain.heightOf(block);
    const header = height === undefined ? undefined : (await chain.blockAt(height))?.header;
    if (header === undefined || !this.#isNeeded(header, chain.height)) return false;
    if ((await chain.payload(block)) !== undefined) return true;
    const judge = async (answer: Answer): Promise<Judged<boolean>> => {
      const layout = await this.#layoutOf(header);
      const given = answer.kind === "payloads" ? answer.payloads.find((one) => one.block === block) : undefined;
      if (given === undefined || layout === undefined) return "useless";
      if (this.#isTooLong(given.payload)) return "false";
      if (disperse(given.payload, layout).commitment !== header.payload) return "false";
      await chain.restorePayload(header, given.payload);
      return { value: true };
    };
    const question = { kind: "payloads", blocks: [block] } as const;
    const options = { question, judge, signal, patienceMs: config.deltaMs, roundsMax: ROUNDS_MAX };
    const isHere = (await fetcher.get(options)) === true;
    if (isHere) logger.warn("a damaged payload was fetched again", { height: header.height });
    return isHere;
  }
}

/** The payloads that are still missing, shared by all requests. */
class Search {
  readonly newest: Height;
  /** Whether the rules for this node's next block apply to all of these. */
  readonly hasNextRules: boolean;
  /** Blocks whose payloads a source does not have. */
  readonly missing = new Set<Hash>();
  #left: Header.Header[];

  constructor(headers: readonly Header.Header[], newest: Height, hasNextRules: boolean) {
    this.#left = [...headers];
    this.hasNextRules = hasNextRules;
    this.newest = newest;
  }

  next(): Header.Header[] {
    return this.#left.splice(0, PAYLOADS_MAX);
  }

  giveBack(headers: readonly Header.Header[]): void {
    this.#left = [...headers, ...this.#left];
  }
}
