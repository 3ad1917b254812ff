import type { Hash } from "../crypto/hash.ts";
import type { Lease } from "../mempool/leases.ts";
import { CommitteeId, Height } from "../protocol/scalars.ts";
import type { Logger } from "../runtime/logger.ts";
import type { AddressBook } from "./addressBook.ts";
import { contractInterface, lightClientAt, stakeTableAt, type ContractName } from "./contracts.ts";
import type { L1Client } from "./l1Client.ts";
import type { EventLog, L1Block, L1Log } from "./l1Data.ts";
import { L1DataError } from "./l1Errors.ts";
import type { EventsOf } from "./l1Logs.ts";
import { applyLeaseEvent, LEASE_EVENTS, leasesFrom, type LeaseFold } from "./leaseFold.ts";
import {
  applyLightClientEvent,
  emptyLightClient,
  LIGHT_CLIENT_EVENTS,
  type LightClientFold,
} from "./lightClientFold.ts";
import { linkedBlocks } from "./linkedBlocks.ts";
import { loadLogs, saveLogs, type ReadBlock } from "./logCache.ts";
import { mapInBatches } from "./ranges.ts";
import { applyEvent, emptyFold, parseEvent, STAKE_EVENTS, type StakeFold } from "./stakeTableFold.ts";

/** How many finalized block hashes are kept in memory: about an hour and a half on Ethereum. */
export const HASHES_MAX = 512;
/** How many headers are read below the newest finalized block. No provider's node lags further behind. */
export const LINKED_BLOCKS = 128n;
/** The cache is also written after this many blocks without an event. */
const SAVE_BLOCKS = 256n;

export interface FinalizedStateOptions {
  readonly client: L1Client;
  readonly book: AddressBook;
  /** Where events are kept for the next start. */
  readonly cacheFile?: string;
  readonly logger: Pick<Logger, "warn" | "error">;
}

/** The light client's state at one L1 block. */
export interface LightClient extends Omit<LightClientFold, "resumes"> {
  /** The height of the latest checkpoint. */
  readonly height: Height;
  /** How long a committee is trusted after its creation, in seconds. */
  readonly trustPeriod: bigint;
}

/** The state derived from the events read so far. */
interface Reading {
  readonly stake: StakeFold;
  readonly leases: LeaseFold;
  readonly lightClient: LightClientFold;
  readonly logs: EventLog[];
  next: bigint;
  /** The last block that was read completely. */
  last: ReadBlock | undefined;
  saved: bigint;
}

/**
 * The state of the contracts at the newest finalized L1 block that was read. All of it comes from events, because many L1 nodes
 * keep the state of only the newest blocks.
 */
export class FinalizedState {
  readonly #options: FinalizedStateOptions;
  readonly #events: readonly EventsOf[];
  readonly #checkpoints: readonly EventsOf[];
  readonly #hashes = new Map<bigint, Hash>();
  /** The state that callers see. It differs from `#reading` while the latter is catching up. */
  #shown: Reading;
  #reading: Reading | undefined;
  #block: L1Block | undefined;
  #trustPeriod: bigint | undefined;
  #turn: Promise<boolean> | undefined;
  #leases: readonly Lease[] = [];

  constructor(options: FinalizedStateOptions) {
    const { stakeTable, leases, lightClient } = options.book;
    this.#options = options;
    this.#events = [
      eventsOf("StakeTable", stakeTable, STAKE_EVENTS),
      eventsOf("Leases", leases, LEASE_EVENTS),
      eventsOf("L1LightClient", lightClient, LIGHT_CLIENT_EVENTS),
    ];
    this.#checkpoints = [eventsOf("L1LightClient", lightClient, ["CheckpointAdvanced"])];
    this.#shown = this.#fresh();
  }

  get block(): L1Block | undefined {
    return this.#block;
  }

  get stake(): StakeFold {
    return this.#shown.stake;
  }

  get resumes(): LightClientFold["resumes"] {
    return this.#shown.lightClient.resumes;
  }

  /** Current and future leases. */
  get leases(): readonly Lease[] {
    return this.#leases;
  }

  /** Undefined until L1 has been read. */
  get lightClient(): LightClient | undefined {
    const { lightClient, last } = this.#shown;
    if (this.#block === undefined || last === undefined || this.#trustPeriod === undefined) return undefined;
    const { committee, isFrozen, trustedFrom } = lightClient;
    return { committee, isFrozen, trustedFrom, height: last.height, trustPeriod: this.#trustPeriod };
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
    this.#reading ??= await this.#restore();
    const reading = this.#reading;
    const { last } = reading;
    if (last !== undefined && block.number < last.number) {
      if (await this.#isReplaced(reading, block)) return this.#startOver(last);
      throw new L1DataError(
        `L1 was read up to block ${String(last.number)}, but now reports only ${String(block.number)}`,
      );
    }
    const from = [0n, block.number - LINKED_BLOCKS + 1n, (last?.number ?? -1n) + 1n].reduce((a, b) => (a > b ? a : b));
    const blocks = await linkedBlocks(client, block, from);
    if (last !== undefined && !(await this.#isAbove(last, blocks))) return this.#startOver(last);
    await this.#readEvents(reading, block, blocks);
    const first = last === undefined ? BigInt(book.deployedAtBlock) : last.number + 1n;
    if (block.number - first > LINKED_BLOCKS) await this.#checkCommittees(reading, block);
    const height = (await this.#newestCheckpoint(first, block.number, blocks)) ?? last?.height ?? Height(0n);
    this.#trustPeriod ??= await lightClientAt(book.lightClient, client.provider).TRUST_PERIOD();
    reading.last = { number: block.number, hash: block.hash, height };
    [this.#shown, this.#block, this.#leases] = [reading, block, leasesFrom(reading.leases, block.timestamp)];
    for (const { number, hash } of [...blocks.values(), block]) this.#hashes.set(number, hash);
    for (const number of [...this.#hashes.keys()].slice(0, -HASHES_MAX)) this.#hashes.delete(number);
    await this.#save(reading, reading.last);
    return true;
  }

  #fresh(): Reading {
    return {
      stake: emptyFold(),
      leases: { newest: 0n, leases: new Map() },
      lightClient: emptyLightClient(),
      logs: [],
      next: BigInt(this.#options.book.deployedAtBlock),
      last: undefined,
      saved: 0n,
    };
  }

  #startOver({ number }: ReadBlock): Promise<boolean> {
    this.#options.logger.error("L1 replaced a block that was considered final; reading everything again", { number });
    this.#reading = this.#shown = this.#fresh();
    this.#hashes.clear();
    [this.#block, this.#leases] = [undefined, []];
    return this.#advance();
  }

  /** Whether an L1 chain that is shorter than before is a new one, such as a development chain that was restarted. */
  async #isReplaced({ logs }: Reading, { number }: L1Block): Promise<boolean> {
    const known = logs.findLast(({ blockNumber }) => blockNumber <= number);
    const now = known && (await this.#options.client.blockByNumber(known.blockNumber));
    return now !== undefined && now.hash !== known?.blockHash;
  }

  /** Whether L1 still has the last block that was read. `blocks` are the newest ones, and may begin directly above it. */
  async #isAbove(last: { number: bigint; hash: Hash }, blocks: ReadonlyMap<bigint, L1Block>): Promise<boolean> {
    if (blocks.get(last.number + 1n)?.parent === last.hash) return true;
    const same = await this.#options.client.blockByNumber(last.number);
    // A missing block does not imply a reorg: a load balancer may have routed the request to a lagging node.
    if (same === undefined) throw new L1DataError(`an L1 endpoint lags: it has no block ${String(last.number)}`);
    if (same.hash !== last.hash) return false;
    // If there is no newer block, or a gap below `blocks`, parent hashes cannot be checked, so rely on this response.
    if (!blocks.has(last.number + 1n)) return true;
    throw new L1DataError(`L1 returned two different blocks with number ${String(last.number)}`);
  }

  async #readEvents(reading: Reading, block: L1Block, blocks: ReadonlyMap<bigint, L1Block>): Promise<void> {
    const { client } = this.#options;
    for await (const page of client.logs({ events: this.#events, from: reading.next, to: block.number, blocks })) {
      const logs = await mapInBatches(page.found, (log) => this.#complete(log));
      // ETH-12: an inconsistent event means that earlier ones are missing, so the next call must start over.
      this.#reading = this.#fresh();
      for (const log of logs) this.#apply(reading, log);
      this.#reading = reading;
      for (const log of logs) reading.logs.push(log);
      reading.next = page.to + 1n;
    }
  }

  #apply(reading: Reading, log: EventLog): void {
    const { stake, leases, lightClient } = reading;
    const { book } = this.#options;
    if (log.address === book.leases) applyLeaseEvent(leases, contractInterface("Leases"), log);
    else if (log.address === book.stakeTable) applyEvent(stake, parseEvent(contractInterface("StakeTable"), log));
    else {
      const newest = CommitteeId(BigInt(stake.committees.length));
      applyLightClientEvent(lightClient, contractInterface("L1LightClient"), log, newest);
    }
  }

  /** Adds the block time or resumed height, which the event itself does not contain. */
  async #complete(log: L1Log): Promise<EventLog> {
    const [topic] = log.topics;
    if (topic === topicOf("StakeTable", "CommitteeCreated")) {
      const block = await this.#options.client.blockByHash(log.blockHash);
      if (block !== undefined) return { ...log, blockTime: block.timestamp };
      throw new L1DataError(`L1 returned events from block ${String(log.blockNumber)}, but not the block`);
    }
    if (topic !== topicOf("L1LightClient", "ResumeApplied")) return log;
    // Applying a resume also creates a checkpoint, whose event contains the height.
    const query = { events: this.#checkpoints, from: log.blockNumber, to: log.blockNumber };
    for await (const { found } of this.#options.client.logs(query)) {
      const made = found.find(({ topics }) => topics[2] === log.topics[3]);
      if (made !== undefined) return { ...log, resumedHeight: BigInt(made.topics[1] ?? 0) };
    }
    throw new L1DataError(`L1 block ${String(log.blockNumber)} applies a resume but has no matching checkpoint event`);
  }

  /** ETH-18: headers reveal missing events only in recent blocks. After a longer range, check against the contract. */
  async #checkCommittees({ stake }: Reading, { number }: L1Block): Promise<void> {
    const { client, book } = this.#options;
    const next = BigInt(stake.committees.length + 1);
    const { createdBlock } = await stakeTableAt(book.stakeTable, client.provider).committee(next);
    if (createdBlock === 0n || createdBlock > number) return;
    this.#reading = this.#fresh();
    throw new L1DataError(`L1 has committee ${String(next)}, but returned no event for it`);
  }

  async #newestCheckpoint(from: bigint, to: bigint, blocks: ReadonlyMap<bigint, L1Block>): Promise<Height | undefined> {
    const query = { events: this.#checkpoints, from, to, isBackward: true, blocks };
    for await (const { found } of this.#options.client.logs(query)) {
      const height = found.at(-1)?.topics[1];
      if (height !== undefined) return Height(BigInt(height));
    }
    return undefined;
  }

  get #contracts(): string {
    const { chainId, stakeTable, lightClient, leases, deployedAtBlock } = this.#options.book;
    return [chainId, stakeTable, lightClient, leases, deployedAtBlock].join(" ");
  }

  async #restore(): Promise<Reading> {
    const { cacheFile } = this.#options;
    const cached = cacheFile === undefined ? undefined : await loadLogs(cacheFile, this.#contracts);
    if (cached === undefined) return this.#fresh();
    const reading = this.#fresh();
    try {
      for (const log of cached.logs) this.#apply(reading, log);
    } catch {
      return this.#fresh();
    }
    reading.logs.push(...cached.logs);
    return Object.assign(reading, { next: cached.number + 1n, last: cached, saved: cached.number });
  }

  async #save(reading: Reading, last: ReadBlock): Promise<void> {
    const { cacheFile, logger } = this.#options;
    const isNew =
      (reading.logs.at(-1)?.blockNumber ?? 0n) > reading.saved || last.number - reading.saved >= SAVE_BLOCKS;
    if (cacheFile === undefined || !isNew) return;
    reading.saved = last.number;
    await saveLogs(cacheFile, this.#contracts, { ...last, logs: reading.logs }).catch((error: unknown) => {
      logger.warn("could not save the events read from L1, so the next start takes longer", { error });
    });
  }
}

function topicOf(contract: ContractName, event: string): string {
  const topic = contractInterface(contract).getEvent(event)?.topicHash;
  if (topic !== undefined) return topic;
  throw new L1DataError(`the build output of ${contract} has no event ${event}: npm run build`);
}

function eventsOf(contract: ContractName, address: string, names: readonly string[]): EventsOf {
  return { address, topics: names.map((name) => topicOf(contract, name)) };
}
