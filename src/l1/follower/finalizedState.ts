import type { Hash } from "../../base/crypto/hash.ts";
import { codeOf, messageOf } from "../../base/runtime/errors.ts";
import { replaceOwnFile } from "../../base/storage/durableFile.ts";
import type { Lease } from "../../protocol/Lease.ts";
import type { Height } from "../../protocol/scalars.ts";
import { lightClientAt } from "../contracts.ts";
import { LastHeight } from "../lightClient/lastHeight.ts";
import { HISTORY_REMEDY, isHistoryGone, L1HistoryError } from "../rpc/history.ts";
import type { L1Block } from "../rpc/l1Data.ts";
import { encodeEventFile, readEventFile, type ReadBlock } from "./eventFile.ts";
import { leasesFrom } from "./leaseFold.ts";
import type { LightClientFold } from "./lightClientFold.ts";
import {
  emptyReading,
  keepAhead,
  L1ReplacedError,
  readingOf,
  readUpTo,
  type Reading,
  type ReadingOptions,
} from "./reading.ts";
import { rebuildEvents } from "./rebuiltEvents.ts";
import type { StakeFold } from "./stakeTableFold.ts";

/** How many finalized block hashes are kept in memory: about an hour and a half on Ethereum. */
export const HASHES_MAX = 512;
/** The cache is also written after this many blocks without an event. */
const SAVE_BLOCKS = 256n;

const REMEDY =
  `To get them, ${HISTORY_REMEDY}, and put it first in l1Urls. ` +
  "Or set l1Snapshot to a recent snapshot of the events (crema l1-snapshot create).";

export interface FinalizedStateOptions extends ReadingOptions {
  /** Where events are kept for the next start. */
  readonly cacheFile?: string;
  /** ETH-20: events from another machine, for when L1 has dropped those that the cache lacks. */
  readonly snapshotFile?: string;
}

/** The light client's state at one L1 block. */
export interface LightClient extends Omit<LightClientFold, "resumes"> {
  /** The height of the latest checkpoint. */
  readonly height: Height;
  /** How long a committee is trusted after its creation, in seconds. */
  readonly trustPeriod: bigint;
}

/** Where a reading can start, in the order in which they are tried. */
const ORIGINS = ["cache", "snapshot", "deployment", "state"] as const;
type Origin = (typeof ORIGINS)[number];

/**
 * The state of the contracts at the newest finalized L1 block that was read. It comes from events, because many L1 nodes keep
 * the state of only the newest blocks. If the old events are gone, it starts from the state of a final block.
 */
export class FinalizedState {
  readonly #options: FinalizedStateOptions;
  readonly #lastHeight: LastHeight;
  readonly #hashes = new Map<bigint, Hash>();
  /** The state that callers see. It differs from `#reading` while the latter is catching up. */
  #shown: Reading;
  #reading: Reading | undefined;
  /** The origins that were tried since the last success, each with the reason why it failed. */
  readonly #tried = new Map<Origin, string | undefined>();
  /** Set if every origin has failed. */
  #failure: { readonly block: Hash; readonly error: Error; readonly isRepeat: boolean } | undefined;
  #block: Required<ReadBlock> | undefined;
  #saved = 0n;
  #trustPeriod: bigint | undefined;
  #turn: Promise<boolean> | undefined;
  #leases: readonly Lease[] = [];

  constructor(options: FinalizedStateOptions) {
    this.#options = options;
    this.#shown = emptyReading(options.book);
    this.#lastHeight = new LastHeight(options.client.provider, options.book.lightClient);
  }

  /** The height at which the deployment ends, if a retirement is scheduled or complete. */
  get lastHeight(): Height | undefined {
    return this.#lastHeight.value;
  }

  get block(): Required<ReadBlock> | undefined {
    return this.#block;
  }

  get stake(): StakeFold {
    return this.#shown.folds.stake;
  }

  get resumes(): LightClientFold["resumes"] {
    return this.#shown.folds.lightClient.resumes;
  }

  /** Current and future leases. */
  get leases(): readonly Lease[] {
    return this.#leases;
  }

  /** Undefined until L1 has been read. */
  get lightClient(): LightClient | undefined {
    if (this.#block === undefined || this.#trustPeriod === undefined) return undefined;
    const { committee, isFrozen, trustedFrom } = this.#shown.folds.lightClient;
    return { committee, isFrozen, trustedFrom, height: this.#block.height, trustPeriod: this.#trustPeriod };
  }

  /** The hash of one of the newest finalized blocks. */
  hashAt(number: bigint): Hash | undefined {
    return this.#hashes.get(number);
  }

  /**
   * Reads up to the newest finalized block. Resolves to false if there is no new one. After an error, the next call
   * resumes where this one stopped.
   */
  advance(): Promise<boolean> {
    this.#turn ??= this.#advance().finally(() => (this.#turn = undefined));
    return this.#turn;
  }

  async #advance(): Promise<boolean> {
    const { client, book } = this.#options;
    const block = await client.finalizedBlock();
    if (block === undefined || block.hash === this.#block?.hash || block.number < (this.#block?.number ?? 0n))
      return false;
    // Reading everything takes many requests, so a failure that persists waits for the next finalized block.
    if (this.#failure?.block === block.hash && this.#failure.isRepeat) throw this.#failure.error;
    this.#trustPeriod ??= await lightClientAt(book.lightClient, client.provider).TRUST_PERIOD();
    await this.#lastHeight.refresh();
    for (;;) {
      const reading = (this.#reading ??= await this.#nextReading(block));
      try {
        await this.#show(reading, block);
        return true;
      } catch (error) {
        if (!isHistoryGone(error)) throw error;
        this.#abandon(error);
      }
    }
  }

  async #show(reading: Reading, block: L1Block): Promise<void> {
    const { last } = reading;
    const isAhead = last !== undefined && block.number < last.number;
    const { last: shown, blocks } = isAhead
      ? await keepAhead(this.#options, reading, last, block)
      : await readUpTo(this.#options, reading, block);
    [this.#shown, this.#block, this.#leases] = [reading, shown, leasesFrom(reading.folds.leases, shown.timestamp)];
    for (const { number, hash } of [...blocks, shown]) this.#hashes.set(number, hash);
    for (const number of [...this.#hashes.keys()].slice(0, -HASHES_MAX)) this.#hashes.delete(number);
    this.#tried.clear();
    this.#failure = undefined;
    await this.#save(reading, shown);
  }

  #abandon(error: unknown): void {
    const { logger, book } = this.#options;
    const origin = [...this.#tried.keys()].at(-1);
    this.#reading = undefined;
    if (origin !== undefined) this.#failed(origin, error);
    else logger.warn("some events of L1 were missed; reading them again", { reason: messageOf(error) });
    if (!(error instanceof L1ReplacedError) || origin === "snapshot") return;
    logger.error("L1 replaced a block that was considered final; reading everything again", { reason: error.message });
    [this.#shown, this.#block, this.#leases] = [emptyReading(book), undefined, []];
    this.#hashes.clear();
  }

  /** Starts at the next origin. Throws if all have failed, and then begins with the first again. */
  async #nextReading(block: L1Block): Promise<Reading> {
    const { book, cacheFile, snapshotFile } = this.#options;
    this.#saved = 0n;
    for (const origin of ORIGINS.filter((each) => !this.#tried.has(each))) {
      this.#tried.set(origin, undefined);
      if (origin === "deployment") return emptyReading(book);
      const rebuilt = origin === "state" ? await this.#rebuild(block) : undefined;
      if (rebuilt !== undefined) return rebuilt;
      const file = origin === "cache" ? cacheFile : snapshotFile;
      if (origin === "state" || file === undefined) continue;
      try {
        const events = await readEventFile(file, book);
        const reading = readingOf(book, events, origin);
        if (origin === "cache") this.#saved = events.number;
        // A running node is here because it has missed events, and its cache may lack them too.
        reading.isSuspect = this.#block !== undefined;
        return reading;
      } catch (error) {
        if (origin === "snapshot" || codeOf(error) !== "ENOENT") this.#failed(origin, error);
      }
    }
    const reasons = [...this.#tried.values()].filter((reason) => reason !== undefined);
    const error = new L1HistoryError(`some events of the contracts are missing. ${reasons.join(". ")}. ${REMEDY}`);
    this.#tried.clear();
    this.#failure = { block: block.hash, error, isRepeat: this.#failure !== undefined };
    throw error;
  }

  /** ETH-21. Undefined if the state does not suffice. After any other failure, the next call tries this origin again. */
  async #rebuild(block: L1Block): Promise<Reading | undefined> {
    const { book, logger } = this.#options;
    try {
      const events = await rebuildEvents(this.#options, block);
      if (events === undefined) return undefined;
      logger.warn("the L1 endpoints have dropped old events, so the contracts' state was read instead");
      return readingOf(book, events, "state");
    } catch (error) {
      if (isHistoryGone(error)) {
        this.#failed("state", error);
        return undefined;
      }
      this.#tried.delete("state");
      throw error;
    }
  }

  #failed(origin: Origin, error: unknown): void {
    const { cacheFile, snapshotFile, logger } = this.#options;
    const file = origin === "cache" ? cacheFile : origin === "snapshot" ? snapshotFile : undefined;
    const reason = messageOf(error);
    this.#tried.set(origin, `Starting from the ${origin}${file === undefined ? "" : ` ${file}`}: ${reason}`);
    if (file !== undefined && this.#failure === undefined) {
      logger.warn(`cannot continue from the ${origin} of L1's events`, { file, reason });
    }
  }

  async #save({ logs }: Reading, last: ReadBlock): Promise<void> {
    const { cacheFile, book, logger } = this.#options;
    const isNew = (logs.at(-1)?.blockNumber ?? 0n) > this.#saved || last.number - this.#saved >= SAVE_BLOCKS;
    if (cacheFile === undefined || !isNew) return;
    this.#saved = last.number;
    try {
      await replaceOwnFile(cacheFile, encodeEventFile(book, { ...last, logs }));
    } catch (error) {
      logger.warn("could not save the events read from L1, so the next start reads them again", {
        file: cacheFile,
        error,
      });
    }
  }
}
