import type { Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { SetupError } from "../../base/runtime/exitCode.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import { BATCH_OPERATIONS_MAX, put, type Operation, type Store } from "../../base/storage/store.ts";
import type * as Certificate from "../../protocol/Certificate.ts";
import type * as Committee from "../../protocol/Committee.ts";
import * as Header from "../../protocol/Header.ts";
import * as History from "../../protocol/History.ts";
import { GENESIS_HEIGHT, Height, Epoch, type CommitteeId, type View } from "../../protocol/scalars.ts";
import type { SignedUpgrade } from "../../protocol/Upgrade.ts";
import type { RecordProof } from "../../protocol/upgrades/recordProof.ts";
import type { VoteKind } from "../../protocol/Vote.ts";
import * as Keys from "./chainKeys.ts";
import { EvidenceStore } from "./evidenceStore.ts";
import {
  NO_PLACE,
  readPayload,
  type PayloadFiles,
  type PayloadOwner,
  type PayloadPlace,
  type Position,
} from "./payloadFiles.ts";
import * as Records from "./records.ts";
import { damage, decodeRecord, readRecord } from "./storedRecord.ts";

/** The maximum number of blocks that callers pass to `append` at once. */
export const APPEND_BLOCKS_MAX = 1024;
/** A rollback removes at most this many blocks in one batch. */
export const ROLLBACK_BLOCKS_MAX = 1024;
/** The approximate interval, in blocks, between snapshots of the history frontier. */
export const FRONTIER_HEIGHTS = 1024n;
/** How many payloads of unfinalized blocks are tracked. The oldest are evicted first. */
export const CANDIDATES_MAX = 65_536;
/** How many of the newest blocks `check` reads. */
const CHECKED_BLOCKS = 1024n;

/** GENESIS-2: the data directory belongs to another chain, so its votes must not be used in this one. */
export class OtherChainError extends SetupError {
  override readonly name = "OtherChainError";

  constructor(stored: Hash, expected: Hash) {
    super(`the store belongs to the chain with genesis ${stored}, not ${expected}: use an empty data directory`);
  }
}

/** A stored payload whose block is not final yet. */
interface Candidate extends Pick<PayloadOwner, "epoch" | "view"> {
  /** The payload is at or after this position. */
  readonly from: Position;
  /** Undefined until the payload is on disk. */
  readonly place: PayloadPlace | undefined;
  readonly saving: Promise<PayloadPlace>;
}

export interface FinalizationAt {
  readonly height: Height;
  readonly certificate: Certificate.Certificate;
}

/** The final chain: blocks and certificates in an ordered store, and payloads in files. */
export class ChainStore {
  readonly #store: Store;
  readonly #payloads: PayloadFiles;
  readonly genesis: Header.Header;
  readonly evidenceStore: EvidenceStore;
  /** Oldest first. */
  readonly #candidates = new Map<Hash, Candidate>();
  #tip: Records.Tip | undefined;
  #resumes: Records.TakenResume[] = [];
  /** Counts the starts and ends of rollbacks, so it is odd during one. */
  #rollbacks = 0;

  private constructor(store: Store, payloads: PayloadFiles, genesis: Header.Header) {
    this.#store = store;
    this.#payloads = payloads;
    this.genesis = genesis;
    this.evidenceStore = new EvidenceStore(store);
  }

  static async open(store: Store, payloads: PayloadFiles, genesis: Header.Header): Promise<ChainStore> {
    const chain = new ChainStore(store, payloads, genesis);
    chain.#tip = await readRecord(store, Records.tip, Keys.tip);
    const stored = (await chain.blockAt(GENESIS_HEIGHT))?.header;
    if (stored === undefined) await chain.#writeGenesis();
    else if (Header.hash(stored) !== Header.hash(genesis)) {
      throw new OtherChainError(Header.hash(stored), Header.hash(genesis));
    }
    await chain.#checkTip();
    const resumes = store.range(Keys.restOfTable(Keys.resume(Epoch(0n))));
    for await (const entry of resumes) chain.#resumes.push(decodeRecord(store, Records.resume, entry));
    await chain.#findCandidates();
    await chain.evidenceStore.open();
    return chain;
  }

  /** HEAL-2: reads what a node needs for its start. Throws `StoreCorruptError`. */
  static async check(store: Store, payloads: PayloadFiles): Promise<void> {
    const genesis = await readRecord(store, Records.block, Keys.block(GENESIS_HEIGHT));
    if (genesis === undefined) {
      if ((await store.get(Keys.tip)) === undefined) return;
      throw damage(store, Keys.block(GENESIS_HEIGHT), "genesis is missing");
    }
    const chain = await ChainStore.open(store, payloads, genesis.header);
    await chain.fork();
    await chain.lightClient();
    await chain.upgradeSignatures();
    const { committee, nextCommittee } = chain.tip?.header ?? genesis.header;
    for (const id of [committee, nextCommittee]) await chain.committee(id);
    const newest = chain.tip?.header ?? genesis.header;
    const handover = Header.isHandover(newest) ? newest.height : await chain.handoverHeight(Epoch(newest.epoch - 1n));
    const last = handover === undefined ? undefined : await chain.blockAt(handover);
    if (last !== undefined) await chain.recordProof(Header.hash(last.header));
    const from = Height(chain.height > CHECKED_BLOCKS ? chain.height - CHECKED_BLOCKS : 0n);
    const blocks = chain.blocks(from, chain.height);
    while ((await blocks.next()).done !== true);
  }

  /** The tip and its block are written together, so they must agree. */
  async #checkTip(): Promise<void> {
    const newest = { ...Keys.restOfTable(Keys.block(GENESIS_HEIGHT)), reverse: true, limit: 1 };
    for await (const entry of this.#store.range(newest)) {
      const { header } = decodeRecord(this.#store, Records.block, entry);
      if (Header.hash(header) === Header.hash(this.#tip?.header ?? this.genesis)) return;
      throw damage(this.#store, Keys.tip, `the tip is not the newest block, whose height is ${String(header.height)}`);
    }
  }

  async #writeGenesis(): Promise<void> {
    const operations: Operation[] = [];
    this.#putBlock(operations, { header: this.genesis, place: NO_PLACE });
    await this.#store.batch(operations, { sync: true });
  }

  /**
   * Finds the payloads of unfinalized blocks after a restart. A logged verdict is ignored if its payload is missing.
   */
  async #findCandidates(): Promise<void> {
    const from = (await readRecord(this.#store, Records.position, Keys.unsettled)) ?? { file: 0, offset: 0 };
    for await (const { block, epoch, view, place } of this.#payloads.find(from)) {
      if ((await this.heightOf(block)) === undefined)
        this.#note(block, { epoch, view, from: place, place, saving: Promise.resolve(place) });
    }
  }

  /** The newest final block. Undefined if that is genesis. */
  get tip(): Records.Tip | undefined {
    return this.#tip;
  }

  get height(): Height {
    return this.#tip?.header.height ?? GENESIS_HEIGHT;
  }

  /** The resumes that this node has applied, by ascending epoch. */
  get resumes(): readonly Records.TakenResume[] {
    return this.#resumes;
  }

  /**
   * STORE-1: appends final blocks atomically and durably. Their payloads must already be saved. `certificate` finalizes
   * the last block, and is undefined if a resume made them final.
   */
  async append(
    blocks: readonly Records.FinalBlock[],
    certificate: Certificate.Certificate | undefined,
    history: History.History,
  ): Promise<void> {
    const last = expectPresent(blocks.at(-1), "a block to append").header;
    const operations: Operation[] = [];
    for (const block of blocks) this.#putBlock(operations, block);
    const tip = { header: last, certificate, history };
    operations.push(put(Keys.tip, Records.tip.encode(tip)));
    if (crossesFrontier(blocks)) {
      operations.push(put(Keys.frontier(last.height), Records.history.encode(history)));
    }
    if (certificate !== undefined) {
      const encoded = Records.certificate.encode(certificate);
      operations.push(put(Keys.finalization(last.height), encoded));
      operations.push(put(certificateKey(certificate), encoded));
    }
    for (const { header } of blocks) this.#candidates.delete(Header.hash(header));
    if (certificate !== undefined) this.#dropCandidates(certificate.vote.epoch, certificate.vote.view);
    operations.push(this.#putUnsettled());
    await this.#store.batch(operations, { sync: true });
    this.#tip = tip;
  }

  #putBlock(operations: Operation[], block: Records.FinalBlock): void {
    const { header, place } = block;
    const height = Records.height.encode(header.height);
    operations.push(put(Keys.block(header.height), Records.block.encode(block)));
    operations.push(put(Keys.height(Header.hash(header)), height));
    if (Header.isHandover(header)) operations.push(put(Keys.handover(header.epoch), height));
    if (place.length > 0) operations.push(put(Keys.payloadFile(place.file), height));
  }

  /**
   * Other blocks proposed in or before a final view can no longer become final. Their payloads are deleted
   * when the file is pruned.
   */
  #dropCandidates(epoch: Epoch, view: View): void {
    for (const [block, candidate] of this.#candidates) {
      const isPast = candidate.epoch < epoch || (candidate.epoch === epoch && candidate.view <= view);
      if (isPast) this.#candidates.delete(block);
    }
  }

  #putUnsettled(): Operation {
    const [oldest] = this.#candidates.values();
    const from = oldest?.from ?? this.#payloads.end;
    return put(Keys.unsettled, Records.position.encode(from));
  }

  #note(block: Hash, candidate: Candidate): void {
    this.#candidates.set(block, candidate);
    keepNewest(this.#candidates, CANDIDATES_MAX);
  }

  /** Saves the payload of a block that was built, certified or finalized. It is durable when the promise resolves. */
  savePayload(owner: PayloadOwner, payload: Uint8Array): Promise<PayloadPlace> {
    const { epoch, view, block } = owner;
    const known = this.saving(block);
    if (known !== undefined) return known;
    const from = this.#payloads.end;
    const saving = this.#payloads.save(owner, payload).then((place) => {
      const candidate = this.#candidates.get(block);
      if (candidate?.saving === saving) this.#candidates.set(block, { ...candidate, place });
      return place;
    });
    this.#note(block, { epoch, view, from, place: undefined, saving });
    return saving;
  }

  /** Resolves with a payload's location once it is durable. Undefined if it was not saved, or if its block is final. */
  saving(block: Hash): Promise<PayloadPlace> | undefined {
    return this.#candidates.get(block)?.saving;
  }

  /** HEAL-1: replaces a damaged payload with one from a peer. */
  async restorePayload(header: Header.Header, payload: Uint8Array): Promise<void> {
    const block = Header.hash(header);
    const place = await this.#payloads.save({ epoch: header.epoch, view: header.viewNumber, block }, payload);
    if ((await this.heightOf(block)) === undefined) return;
    const operations = [put(Keys.block(header.height), Records.block.encode({ header, place }))];
    // A file is kept as long as the highest block in it.
    if ((await this.#store.get(Keys.payloadFile(place.file))) === undefined) {
      const value = Records.height.encode(header.height);
      operations.push(put(Keys.payloadFile(place.file), value));
    }
    await this.#store.batch(operations, { sync: true });
  }

  async saveCertificates(certificates: readonly Certificate.Certificate[], sync: boolean): Promise<void> {
    const operations = certificates.map((certificate): Operation => {
      return put(certificateKey(certificate), Records.certificate.encode(certificate));
    });
    if (operations.length > 0) await this.#store.batch(operations, { sync });
  }

  certificate(epoch: Epoch, view: View, kind: VoteKind): Promise<Certificate.Certificate | undefined> {
    return readRecord(this.#store, Records.certificate, Keys.certificate(epoch, view, kind));
  }

  async blockAt(height: Height): Promise<Records.FinalBlock | undefined> {
    const noteMissing = this.#watchForGap();
    const block = await readRecord(this.#store, Records.block, Keys.block(height));
    if (block === undefined) noteMissing(height);
    return block;
  }

  /**
   * Call this before a read, and call the result with a height that the read did not find. It throws if that block was
   * stored the whole time, because then the database has lost it.
   */
  #watchForGap(): (missing: bigint) => void {
    const [top, rollbacks] = [this.#tip?.header.height, this.#rollbacks];
    return (missing) => {
      if (top === undefined || missing > top || rollbacks !== this.#rollbacks || rollbacks % 2 === 1) return;
      throw damage(this.#store, Keys.block(Height(missing)), `block ${String(missing)} is missing`);
    };
  }

  /** The stored blocks in an inclusive range of heights. */
  async *blocks(from: Height, to: Height): AsyncGenerator<Records.FinalBlock> {
    const range = { start: Keys.block(from), end: Keys.block(Height(to + 1n)) };
    const noteMissing = this.#watchForGap();
    let next: bigint = from;
    for await (const entry of this.#store.range(range)) {
      const block = decodeRecord(this.#store, Records.block, entry);
      if (block.header.height !== next) noteMissing(next);
      next = block.header.height + 1n;
      yield block;
    }
    if (next <= to) noteMissing(next);
  }

  /** Returns undefined if the block is not in this node's final chain. */
  heightOf(hash: Hash): Promise<Height | undefined> {
    return readRecord(this.#store, Records.height, Keys.height(hash));
  }

  /** Undefined if the payload was never saved, was pruned, or is damaged. */
  async payload(hash: Hash): Promise<Uint8Array | undefined> {
    const candidate = this.#candidates.get(hash)?.place;
    if (candidate !== undefined) {
      const payload = await this.#payloads.read(hash, candidate);
      // Without this, the payload would not be saved again when a peer sends it.
      if (payload === undefined) this.#candidates.delete(hash);
      return payload;
    }
    const height = await this.heightOf(hash);
    const block = height === undefined ? undefined : await this.blockAt(height);
    return block === undefined ? undefined : readPayload(this.#payloads, block);
  }

  /** The lowest or highest finalization in an inclusive range of heights. */
  async finalization(from: Height, to: Height, highest: boolean): Promise<FinalizationAt | undefined> {
    const range = {
      start: Keys.finalization(from),
      end: Keys.finalization(Height(to + 1n)),
      reverse: highest,
      limit: 1,
    };
    for await (const entry of this.#store.range(range)) {
      const certificate = decodeRecord(this.#store, Records.certificate, entry);
      return { height: Height(Keys.numberOf(entry.key)), certificate };
    }
    return undefined;
  }

  /** All finalizations in an inclusive range of heights. */
  async *finalizations(from: Height, to: Height): AsyncGenerator<Certificate.Certificate> {
    const range = { start: Keys.finalization(from), end: Keys.finalization(Height(to + 1n)) };
    for await (const entry of this.#store.range(range)) yield decodeRecord(this.#store, Records.certificate, entry);
  }

  handoverHeight(epoch: Epoch): Promise<Height | undefined> {
    return readRecord(this.#store, Records.height, Keys.handover(epoch));
  }

  async saveCommittee(committee: Committee.Committee): Promise<void> {
    const value = Records.committee.encode(committee);
    await this.#store.batch([put(Keys.committee(committee.id), value)], { sync: true });
  }

  committee(id: CommitteeId): Promise<Committee.Committee | undefined> {
    return readRecord(this.#store, Records.committee, Keys.committee(id));
  }

  /**
   * RESUME-7: removes all blocks above `to`. They are deleted in batches, newest first, so a crash midway only leaves a
   * shorter chain.
   */
  async rollback(to: Height): Promise<void> {
    this.#rollbacks++;
    await this.#removeAbove(to).finally(() => this.#rollbacks++);
  }

  async #removeAbove(to: Height): Promise<void> {
    for (let old = this.#tip; old !== undefined && old.header.height > to; old = this.#tip) {
      const lowest = old.header.height - BigInt(ROLLBACK_BLOCKS_MAX);
      const next = Height(lowest > to ? lowest : to);
      const operations: Operation[] = [];
      for await (const { header } of this.blocks(Height(next + 1n), old.header.height)) {
        const keys = [Keys.block(header.height), Keys.height(Header.hash(header)), Keys.finalization(header.height)];
        if (Header.isHandover(header)) keys.push(Keys.handover(header.epoch));
        for (const key of [...keys, Keys.frontier(header.height)]) operations.push({ kind: "delete", key });
      }
      const tip = await this.#tipAt(next);
      if (tip === undefined) operations.push({ kind: "delete", key: Keys.tip });
      else operations.push(put(Keys.tip, Records.tip.encode(tip)));
      await this.#store.batch(operations, { sync: true });
      this.#tip = tip;
    }
  }

  async #tipAt(height: Height): Promise<Records.Tip | undefined> {
    if (height === GENESIS_HEIGHT) return undefined;
    const header = (await this.blockAt(height))?.header;
    if (header === undefined) throw damage(this.#store, Keys.block(height), `block ${String(height)} is missing`);
    const found = await this.finalization(height, height, false);
    return { header, certificate: found?.certificate, history: await this.#historyAt(height) };
  }

  /** Computes the frontier at a height from the nearest stored one. */
  async #historyAt(height: Height): Promise<History.History> {
    const range = { start: Keys.frontier(GENESIS_HEIGHT), end: Keys.frontier(Height(height + 1n)) };
    let history = History.EMPTY;
    for await (const entry of this.#store.range({ ...range, reverse: true, limit: 1 })) {
      history = decodeRecord(this.#store, Records.history, entry);
    }
    for await (const { header } of this.blocks(Height(history.size), height)) {
      history = History.append(history, Header.hash(header));
    }
    return history;
  }

  /**
   * RESUME-8: records that a resume continues the chain from the tip. Deletes any data from the abandoned branch that
   * could be mistaken for the new epoch's: certificates, unfinalized payloads and the fork record.
   */
  async takeResume(taken: Records.TakenResume): Promise<void> {
    this.#candidates.clear();
    let operations: Operation[] = [];
    const stale = Keys.restOfTable(Keys.certificatesFrom(taken.epoch));
    for await (const { key } of this.#store.range(stale)) {
      operations.push({ kind: "delete", key });
      if (operations.length < BATCH_OPERATIONS_MAX / 2) continue;
      await this.#store.batch(operations, { sync: false });
      operations = [];
    }
    operations.push({ kind: "delete", key: Keys.fork }, this.#putUnsettled());
    operations.push(put(Keys.resume(taken.epoch), Records.resume.encode(taken)));
    await this.#store.batch(operations, { sync: true });
    this.#resumes = [...this.#resumes.filter(({ epoch }) => epoch !== taken.epoch), taken];
    this.#resumes.sort((a, b) => Number(a.epoch - b.epoch));
  }

  /** ACC-3: stores the first fork, so that this node does not vote until a resume is applied, even after a restart. */
  async saveFork(fork: Records.Fork): Promise<void> {
    if (this.#isEnded(fork) || (await this.fork()) !== undefined) return;
    await this.#store.batch([put(Keys.fork, Records.fork.encode(fork))], { sync: true });
  }

  async fork(): Promise<Records.Fork | undefined> {
    const fork = await readRecord(this.#store, Records.fork, Keys.fork);
    return fork === undefined || this.#isEnded(fork) ? undefined : fork;
  }

  #isEnded({ theirs }: Records.Fork): boolean {
    return this.#resumes.some(({ epoch }) => epoch > theirs.vote.epoch);
  }

  /** ETH-14: stores the light client's state, in case the node restarts while L1 is unreachable. */
  async saveLightClient(state: Records.KnownLightClientState): Promise<void> {
    const value = Records.lightClient.encode(state);
    await this.#store.batch([put(Keys.lightClient, value)], { sync: true });
  }

  lightClient(): Promise<Records.KnownLightClientState | undefined> {
    return readRecord(this.#store, Records.lightClient, Keys.lightClient);
  }

  /** UPGRADE-8: records are never deleted. The next block makes the write durable, long before the payload is pruned. */
  async saveRecordProof(handover: Hash, proof: RecordProof): Promise<void> {
    await this.#store.batch([put(Keys.recordProof(handover), Records.recordProof.encode(proof))], { sync: false });
  }

  recordProof(handover: Hash): Promise<RecordProof | undefined> {
    return readRecord(this.#store, Records.recordProof, Keys.recordProof(handover));
  }

  /** Replaces all stored signatures. */
  async saveUpgradeSignatures(signatures: readonly SignedUpgrade[]): Promise<void> {
    const value = Records.upgradeSignatures.encode(signatures);
    await this.#store.batch([put(Keys.upgradeSignatures, value)], { sync: true });
  }

  async upgradeSignatures(): Promise<readonly SignedUpgrade[]> {
    return (await readRecord(this.#store, Records.upgradeSignatures, Keys.upgradeSignatures)) ?? [];
  }

  /** Deletes the payload files that have only blocks below a height. */
  async prunePayloads(below: Height): Promise<void> {
    const operations: Operation[] = [];
    let last: number | undefined;
    for await (const { key, value } of this.#store.range(Keys.restOfTable(Keys.payloadFile(0)))) {
      if (decodeRecord(this.#store, Records.height, { key, value }) >= below) break;
      last = Number(Keys.numberOf(key));
      operations.push({ kind: "delete", key });
    }
    if (last === undefined) return;
    await this.#payloads.prune(last);
    await this.#store.batch(operations, { sync: false });
  }
}

/** Whether a multiple of `FRONTIER_HEIGHTS` is among the blocks. */
function crossesFrontier(blocks: readonly Records.FinalBlock[]): boolean {
  return blocks.some(({ header }) => header.height % FRONTIER_HEIGHTS === 0n);
}

function certificateKey(certificate: Certificate.Certificate): Uint8Array {
  const { epoch, view, kind } = certificate.vote;
  return Keys.certificate(epoch, view, kind);
}
