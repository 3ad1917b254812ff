import { equalBytes } from "../../base/codec/hex.ts";
import { HASH_BYTES, hashBytes, hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import { assert, expectPresent } from "../../base/runtime/assert.ts";
import { keepNewest, setNewest } from "../../base/runtime/keepNewest.ts";
import type { BlockSummary, Extent, FinalizationQuery } from "../../protocol/api/history.ts";
import type { ActivityPeriod } from "../../protocol/api/search.ts";
import type * as Certificate from "../../protocol/Certificate.ts";
import type * as Committee from "../../protocol/Committee.ts";
import * as Header from "../../protocol/Header.ts";
import * as HistoryTree from "../../protocol/lightclient/historyTree.ts";
import type { NamespaceTable } from "../../protocol/NamespaceTable.ts";
import type * as Payload from "../../protocol/Payload.ts";
import { CommitteeId, Height, NO_COMMITTEE, type Epoch, type NamespaceId } from "../../protocol/scalars.ts";
import type { FinalizationAt } from "../chain/chainStore.ts";
import type { EvidenceAt } from "../chain/evidenceStore.ts";
import * as Records from "../chain/records.ts";
import { bytesIn, IndexDatabase, integerIn, type Row } from "./indexDatabase.ts";
import { IndexError, removeIndex } from "./indexFile.ts";
import { EPOCHS_MAX, observed, type EpochRecord } from "./participation.ts";
import { viewOf, type Located } from "./places/entry.ts";
import { GENERATION_HEIGHTS } from "./places/oldRows.ts";
import { PlaceIndex } from "./places/placeIndex.ts";
import type { RunsSizes } from "./places/runs.ts";
import { prepareSchema } from "./schema.ts";
import { decodeSummary, encodeSummary, summaryOf } from "./summary.ts";
import { activityUntil, countBlock, forgetAfter } from "./tables/activity.ts";
import { ContentsTable } from "./tables/contentsTable.ts";
import { EthereumIndex } from "./tables/ethereumIndex.ts";

export { GENERATION_HEIGHTS };

/** The archive commits in large batches. After a crash, it reads the missing blocks from the node again. */
const COMMIT_BLOCKS = 256;
const COMMIT_TRANSACTIONS = 20_000;
/** The maximum number of rows that one `prune` call deletes from each table. */
export const PRUNED_MAX = 10_000;
/** Every receipt needs its block, and every block its committee, so the newest of each stay in memory. */
const RECENT_MAX = 16;
/** Every new block needs the peaks of the history tree. */
const HISTORY_NODES_MAX = 256;
const SQL_INTEGER_MAX = 2n ** 63n - 1n;

/** A final block with the contents of its payload, unless that was pruned. */
export interface ArchivedBlock extends Records.FinalBlock {
  readonly contents: Payload.Contents | undefined;
  /** See `BlockSummary`. */
  readonly finalMs?: number;
}

/** `index` is the position among the namespace's transactions in that block. */
export interface Place {
  readonly height: Height;
  readonly index: number;
}

export interface ArchiveOptions {
  /** Whether to keep an index of Ethereum hashes. By default, there is none, and an existing one is deleted. */
  readonly indexesEthereum?: boolean;
  /** Called before an index that is found damaged on opening is replaced. It may throw to keep the file. */
  readonly onReplace?: (error: IndexError) => void;
  /** Called once if the index fails after it was opened. From then on, every method throws `IndexError`. */
  readonly onFailure?: (error: IndexError) => void;
}

/**
 * The gateway's index of the chain. It can be deleted at any time, because it is rebuilt from the node and
 * the payload files.
 */
export class Archive {
  readonly contents: ContentsTable;
  /** Undefined if it is switched off. An `EthereumIndexer` fills it. */
  readonly ethereum: EthereumIndex | undefined;
  readonly #database: IndexDatabase;
  readonly #history: HistoryTree.HashLog;
  readonly #places: PlaceIndex;
  #tip: Records.FinalBlock | undefined;
  readonly #recent = new Map<Height, Records.FinalBlock>();
  readonly #committees = new Map<CommitteeId, Committee.Committee>();
  readonly #historyNodes = new Map<number, Uint8Array>();
  #uncommitted = { blocks: 0, transactions: 0 };

  private constructor(database: IndexDatabase, indexesEthereum: boolean) {
    this.contents = new ContentsTable(database);
    this.#database = database;
    this.#history = {
      read: (positions) => Promise.resolve(positions.map((position) => this.#historyNode(position))),
      write: (position, hashes) => {
        for (const [i, hash] of hashes.entries()) {
          this.#database.run("INSERT INTO history VALUES (?, ?)", position + i, hash);
          setNewest(this.#historyNodes, position + i, hash, HISTORY_NODES_MAX);
        }
        return Promise.resolve();
      },
    };
    this.#tip = this.#database.get(blockIn, "SELECT * FROM blocks ORDER BY height DESC LIMIT 1");
    if (!indexesEthereum) EthereumIndex.remove(database);
    this.ethereum = indexesEthereum ? new EthereumIndex(database, Number(this.size)) : undefined;
    try {
      this.#places = new PlaceIndex(database);
    } catch (error) {
      this.ethereum?.places.close();
      throw error;
    }
  }

  /** Opens the index, or starts an empty one if it is damaged or outdated. Throws `IndexError` and `UnknownFormatError`. */
  static open(path: string, options: ArchiveOptions = {}): Archive {
    try {
      return Archive.#openOnce(path, options);
    } catch (error) {
      if (!(error instanceof IndexError) || !error.isDamage) throw error;
      options.onReplace?.(error);
    }
    removeIndex(path);
    return Archive.#openOnce(path, options);
  }

  static #openOnce(path: string, { onFailure, indexesEthereum = false }: ArchiveOptions): Archive {
    const database = new IndexDatabase(path);
    try {
      prepareSchema(database);
      const archive = new Archive(database, indexesEthereum);
      if (onFailure !== undefined) database.onFailure(onFailure);
      return archive;
    } catch (error) {
      database.close();
      throw error;
    }
  }

  static remove(path: string): void {
    removeIndex(path);
  }

  /** Number of blocks, genesis included. */
  get size(): bigint {
    return this.#tip === undefined ? 0n : this.#tip.header.height + 1n;
  }

  get tip(): Records.FinalBlock | undefined {
    return this.#tip;
  }

  /** The size of the index of transactions. */
  get sizes(): RunsSizes {
    return this.#places.sizes;
  }

  /** Appends blocks after the tip, along with any finalizations for them. */
  async append(blocks: readonly ArchivedBlock[], certificates: readonly Certificate.Certificate[]): Promise<void> {
    const hashes = blocks.map(({ header }) => hashBytes(Header.hash(header)));
    await this.#places.ready();
    this.#database.begin();
    await HistoryTree.append(this.#history, Number(this.size), hashes);
    for (const [i, block] of blocks.entries()) this.#insert(block, expectPresent(hashes[i], "the hash of a block"));
    for (const certificate of certificates) this.#insertFinalization(certificate);
    this.#observe(blocks, certificates);
    const last = blocks.at(-1);
    if (last !== undefined) this.#tip = { header: last.header, place: last.place };
    this.#uncommitted.transactions += this.#places.step() + (this.ethereum?.takeAdded() ?? 0);
    const { blocks: count, transactions } = this.#uncommitted;
    if (count >= COMMIT_BLOCKS || transactions >= COMMIT_TRANSACTIONS) this.#commit();
  }

  #insert({ header, place, contents, finalMs }: ArchivedBlock, hash: Uint8Array): void {
    const { height, epoch } = header;
    this.#database.run("INSERT INTO blocks VALUES (?, ?, ?)", height, hash, Records.block.encode({ header, place }));
    this.#recent.set(height, { header, place });
    keepNewest(this.#recent, RECENT_MAX);
    if (Header.isHandover(header)) this.#database.run("INSERT INTO handovers VALUES (?, ?)", epoch, height);
    this.#uncommitted.blocks += 1;
    if (contents === undefined) return;
    const summary = summaryOf(contents, finalMs);
    this.#database.run("INSERT INTO summaries VALUES (?, ?)", height, encodeSummary(summary));
    if (height > 0n) countBlock(this.#database, sqlInteger(header.timestamp), summary);
    for (const { namespace } of contents) this.contents.add(namespace, height);
    this.#places.add(Number(height), contents);
  }

  #insertFinalization(certificate: Certificate.Certificate): void {
    const { vote } = certificate;
    const height = vote.kind === "finalize" ? this.heightOf(vote.block) : undefined;
    if (height === undefined) return;
    const record = Records.certificate.encode(certificate);
    this.#database.run("INSERT OR IGNORE INTO finalizations VALUES (?, ?)", height, record);
  }

  /** Updates the participation records for the epochs of these blocks. */
  #observe(blocks: readonly ArchivedBlock[], certificates: readonly Certificate.Certificate[]): void {
    const headers = Map.groupBy(
      blocks.map(({ header }) => header),
      ({ epoch }) => epoch,
    );
    for (const [epoch, [first, ...others]] of headers) {
      if (first === undefined || first.committee === NO_COMMITTEE) continue;
      const known = this.#database.get(epochIn, "SELECT * FROM epochs WHERE epoch = ?", epoch);
      const own = certificates.filter(({ vote }) => vote.epoch === epoch);
      const { startedAt, committee, finalizations, active } = observed(known, [first, ...others], own);
      const sql = "INSERT OR REPLACE INTO epochs VALUES (?, ?, ?, ?, ?)";
      this.#database.run(sql, epoch, startedAt, committee, finalizations, active);
      if (known === undefined) this.#database.run("DELETE FROM epochs WHERE epoch <= ?", epoch - BigInt(EPOCHS_MAX));
    }
  }

  /** Returns the recent epochs, oldest first. */
  epochs(): readonly EpochRecord[] {
    return this.#database.all(epochIn, "SELECT * FROM epochs ORDER BY epoch");
  }

  /** Keeps only the first `size` blocks. Used when the chain is resumed from an earlier block. */
  truncate(size: bigint): void {
    this.#recent.clear();
    this.#historyNodes.clear();
    this.#database.begin();
    this.#database.run("DELETE FROM blocks WHERE height >= ?", size);
    this.#database.run("DELETE FROM finalizations WHERE height >= ?", size);
    this.#database.run("DELETE FROM handovers WHERE height >= ?", size);
    this.#database.run("DELETE FROM history WHERE position >= ?", HistoryTree.logLength(Number(size)));
    this.contents.truncate(size);
    this.#places.truncate(Number(size));
    this.ethereum?.truncate(Number(size));
    this.#database.run("DELETE FROM tables WHERE height >= ?", size);
    this.#database.run("DELETE FROM summaries WHERE height >= ?", size);
    this.#tip = this.#database.get(blockIn, "SELECT * FROM blocks ORDER BY height DESC LIMIT 1");
    this.#database.run("DELETE FROM epochs WHERE epoch > ?", this.#tip?.header.epoch ?? 0n);
    forgetAfter(this.#database, sqlInteger(this.#tip?.header.timestamp ?? 0n));
    this.#commit();
  }

  /** Deletes what describes the payloads that were pruned, a limited number of rows in each call. */
  prune(below: Height): void {
    if (below === 0n) return;
    this.#database.begin();
    this.#places.prune(Number(below));
    this.ethereum?.places.prune(Number(below));
    this.contents.prune(below, PRUNED_MAX);
    for (const table of ["tables", "summaries"]) {
      this.#database.run(
        `DELETE FROM ${table} WHERE height IN (SELECT height FROM ${table} WHERE height < ? LIMIT ${String(PRUNED_MAX)})`,
        below,
      );
    }
  }

  blockAt(height: Height): Records.FinalBlock | undefined {
    if (height === this.#tip?.header.height) return this.#tip;
    this.#database.check();
    if (height >= this.size) return undefined;
    const block =
      this.#recent.get(height) ?? this.#database.get(blockIn, "SELECT * FROM blocks WHERE height = ?", height);
    return block ?? this.#database.damaged(`block ${String(height)} is missing`);
  }

  /** Updates the location of a block's payload. */
  movePayload({ header, place }: Records.FinalBlock): void {
    this.#database.begin();
    this.#database.run(
      "UPDATE blocks SET record = ? WHERE height = ?",
      Records.block.encode({ header, place }),
      header.height,
    );
    this.#recent.delete(header.height);
    if (header.height === this.#tip?.header.height) this.#tip = { header, place };
  }

  heightOf(hash: Hash): Height | undefined {
    this.#database.check();
    for (const { header } of this.#recent.values()) if (Header.hash(header) === hash) return header.height;
    return this.#database.get(heightIn, "SELECT height FROM blocks WHERE hash = ?", hashBytes(hash));
  }

  /** Returns the location of a final transaction. */
  placeOf(namespace: NamespaceId, hash: Hash): Place | undefined {
    const found = this.#places.find(namespace, viewOf(hashBytes(hash)), 0);
    return found && placeFrom(found);
  }

  /**
   * Looks up a batch, whose hashes lie in `leaves` one after the other. Returns the location of each transaction that
   * is final, by its position in the batch.
   */
  placesOf(batch: readonly { readonly namespace: NamespaceId }[], leaves: Uint8Array): ReadonlyMap<number, Place> {
    const places = new Map<number, Place>();
    const hashes = viewOf(leaves);
    for (const [i, { namespace }] of batch.entries()) {
      const found = this.#places.find(namespace, hashes, HASH_BYTES * i);
      if (found !== undefined) places.set(i, placeFrom(found));
    }
    return places;
  }

  /** Returns the first and last blocks at or above `from` that contain transactions for a namespace. */
  extentOf(namespace: NamespaceId, from: Height): Extent | undefined {
    return this.contents.extentOf(namespace, { from, end: this.size });
  }

  /** FIND-1: where Crema's hash occurs at or above `from`, or else where an Ethereum hash does. Earliest first. */
  locate(namespace: NamespaceId | undefined, hash: Uint8Array, from: number): readonly Located[] {
    const own = this.#places.findAll(namespace, hash, from);
    return own.length > 0 ? own : (this.ethereum?.places.findAll(namespace, hash, from) ?? own);
  }

  /** The last `count` periods, up to the tip. */
  activity(periodMs: bigint, count: number): readonly ActivityPeriod[] {
    return activityUntil(this.#database, sqlInteger(this.#tip?.header.timestamp ?? 0n), periodMs, count);
  }

  tableOf(height: Height): NamespaceTable | undefined {
    const read = (row: Row) => Records.table.decode(bytesIn(row, "record"));
    return this.#database.get(read, "SELECT record FROM tables WHERE height = ?", sqlInteger(height));
  }

  summaryOf(height: Height): BlockSummary | undefined {
    const read = (row: Row) => decodeSummary(bytesIn(row, "record"));
    return this.#database.get(read, "SELECT record FROM summaries WHERE height = ?", sqlInteger(height));
  }

  /** Saves the table of a block, unless the block was replaced in the meantime. */
  saveTable({ height, namespaces }: Header.Header, table: NamespaceTable): void {
    if (this.blockAt(height)?.header.namespaces !== namespaces) return;
    this.#database.begin();
    this.#database.run("INSERT OR REPLACE INTO tables VALUES (?, ?)", height, Records.table.encode(table));
  }

  finalization(selector: FinalizationQuery): FinalizationAt | undefined {
    const sql = "SELECT height, record FROM finalizations";
    switch (selector.kind) {
      case "latest":
        return this.#database.get(finalizationIn, `${sql} ORDER BY height DESC LIMIT 1`);
      case "at":
        return this.#database.get(finalizationIn, `${sql} WHERE height = ?`, sqlInteger(selector.height));
      case "at-or-below":
        return this.#database.get(
          finalizationIn,
          `${sql} WHERE height <= ? ORDER BY height DESC LIMIT 1`,
          sqlInteger(selector.height),
        );
      case "at-or-above":
        return this.#database.get(
          finalizationIn,
          `${sql} WHERE height >= ? ORDER BY height LIMIT 1`,
          sqlInteger(selector.height),
        );
    }
  }

  handoverOf(epoch: Epoch): Height | undefined {
    return this.#database.get(heightIn, "SELECT height FROM handovers WHERE epoch = ?", sqlInteger(epoch));
  }

  /** Inclusion proof of the block at `height` in the history tree of `size` leaves. */
  async historyPath(height: Height, size: bigint): Promise<readonly Hash[] | undefined> {
    if (height >= size || size > this.size) return undefined;
    return (await HistoryTree.prove(this.#history, Number(height), Number(size))).map(hashFromBytes);
  }

  #historyNode(position: number): Uint8Array {
    this.#database.check();
    const hash =
      this.#historyNodes.get(position) ??
      this.#database.get(hashIn, "SELECT hash FROM history WHERE position = ?", position) ??
      this.#database.damaged(`history node ${String(position)} is missing`);
    setNewest(this.#historyNodes, position, hash, HISTORY_NODES_MAX);
    return hash;
  }

  committee(id: CommitteeId): Committee.Committee | undefined {
    const read = (row: Row) => Records.committee.decode(bytesIn(row, "record"));
    this.#database.check();
    const committee =
      this.#committees.get(id) ??
      this.#database.get(read, "SELECT record FROM committees WHERE id = ?", sqlInteger(id));
    if (committee !== undefined) this.#committees.set(id, committee);
    keepNewest(this.#committees, RECENT_MAX);
    return committee;
  }

  saveCommittee(committee: Committee.Committee): void {
    this.#database.begin();
    this.#committees.delete(committee.id);
    const record = Records.committee.encode(committee);
    this.#database.run("INSERT OR REPLACE INTO committees VALUES (?, ?)", committee.id, record);
  }

  /** Returns evidence entries in order, starting at number `from`. */
  evidence(from: number, limit: number): EvidenceAt[] {
    const sql = "SELECT number, record FROM evidence WHERE number >= ? ORDER BY number LIMIT ?";
    return this.#database.all(evidenceIn, sql, from, limit);
  }

  /** The number of the next piece of evidence. */
  get evidenceCount(): number {
    const sql = "SELECT coalesce(max(number) + 1, 0) AS count FROM evidence";
    return this.#database.get((row) => Number(integerIn(row, "count")), sql) ?? 0;
  }

  saveEvidence(entries: readonly EvidenceAt[]): void {
    if (entries.length === 0) return;
    this.#database.begin();
    for (const { number, evidence } of entries) {
      this.#database.run("INSERT OR REPLACE INTO evidence VALUES (?, ?)", number, Records.evidence.encode(evidence));
    }
  }

  /** Resolves when the files that are being synced or deleted are done. */
  async idle(): Promise<void> {
    await Promise.all([this.#places.idle(), this.ethereum?.places.idle()]);
  }

  close(): void {
    this.#places.close();
    this.ethereum?.places.close();
    this.#database.close();
  }

  #commit(): void {
    this.#database.commit();
    this.#places.committed();
    this.ethereum?.places.committed();
    this.#uncommitted = { blocks: 0, transactions: 0 };
  }
}

function placeFrom({ height, index }: Located): Place {
  return { height: Height(BigInt(height)), index };
}

/** Clamps a lookup key to SQLite's integer range. No row has a value that large. */
function sqlInteger(value: bigint): bigint {
  return value < SQL_INTEGER_MAX ? value : SQL_INTEGER_MAX;
}

/** SQLite has no checksums, but a header can be checked against its hash. */
function blockIn(row: Row): Records.FinalBlock {
  const block = Records.block.decode(bytesIn(row, "record"));
  assert(equalBytes(hashBytes(Header.hash(block.header)), hashIn(row)), "a block must match its hash");
  assert(block.header.height === heightIn(row), "a block must be stored at its height");
  return block;
}

function finalizationIn(row: Row): FinalizationAt {
  const certificate = Records.certificate.decode(bytesIn(row, "record"));
  assert(certificate.vote.kind === "finalize", "the archive stores only finalizations");
  return { height: heightIn(row), certificate };
}

function evidenceIn(row: Row): EvidenceAt {
  return { number: Number(integerIn(row, "number")), evidence: Records.evidence.decode(bytesIn(row, "record")) };
}

function heightIn(row: Row): Height {
  return Height(integerIn(row, "height"));
}

function hashIn(row: Row): Uint8Array {
  return hashBytes(hashFromBytes(bytesIn(row, "hash")));
}

function epochIn(row: Row): EpochRecord {
  return {
    startedAt: integerIn(row, "started_at"),
    committee: CommitteeId(integerIn(row, "committee")),
    finalizations: Number(integerIn(row, "finalizations")),
    active: bytesIn(row, "active"),
  };
}
