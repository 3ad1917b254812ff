import { silentLogger, type Logger } from "../../base/runtime/logger.ts";
import type { WriteAheadLog } from "../../base/storage/writeAheadLog.ts";
import type * as Certificate from "../../protocol/Certificate.ts";
import type { JournalRecord, Persist } from "../../protocol/consensus/output.ts";
import { Epoch, View } from "../../protocol/scalars.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import { voteLogEntry, type VoteLogEntry } from "./voteLogEntry.ts";

/** Buffered certificates are flushed to the store once there are this many. */
export const UNARCHIVED_MAX = 4_096;
/** Certificates wait in the journal for up to this many views, which spares most blocks a second durable write to the store. */
export const WAITING_VIEWS_MAX = 16;

export type Journal = Pick<WriteAheadLog, "append" | "sync" | "replay" | "truncateBelow" | "nextIndex">;

/** The consensus journal. It is synced before a vote leaves the node, and truncated as views become final. */
export class VoteLog {
  readonly #journal: Journal;
  readonly #chain: ChainStore;
  readonly #logger: Logger;
  /** The index of the first record of each view that may still be needed. */
  #marks: { readonly index: number; readonly epoch: Epoch; readonly view: View }[] = [];
  #unarchived: Certificate.Certificate[] = [];
  #isRead = false;
  /** The epoch of the newest resume before a fork was seen, or 0 if there was none. */
  #forkedAfter: Epoch | undefined;

  constructor(journal: Journal, chain: ChainStore, logger: Logger = silentLogger) {
    this.#journal = journal;
    this.#chain = chain;
    this.#logger = logger;
  }

  get marks(): number {
    return this.#marks.length;
  }

  /** ACC-3: whether there was a fork, and no resume since. */
  get isForked(): boolean {
    return this.#forkedAfter !== undefined && this.#forkedAfter >= this.#resumed;
  }

  get #resumed(): Epoch {
    return this.#chain.resumes.at(-1)?.epoch ?? Epoch(0n);
  }

  /** Resolves when all records so far are on disk. */
  async sync(): Promise<void> {
    await this.#archiveMany();
    await this.#journal.sync();
  }

  persist(epoch: Epoch, view: View, output: Persist): void {
    const { record } = output;
    const index = this.#journal.append(voteLogEntry.encode({ resumed: this.#resumed, epoch, record }));
    this.#note(index, epoch, view, record);
  }

  #note(index: number, epoch: Epoch, view: View, record: JournalRecord): void {
    const last = this.#marks.at(-1);
    if (last?.epoch !== epoch || last.view !== view) this.#marks.push({ index, epoch, view });
    if (record.type === "certificate") this.#unarchived.push(record.certificate);
  }

  /** ACC-3: records a fork in the journal as well, because the store may be lost. */
  async noteFork(): Promise<void> {
    if (!this.isForked) this.#forkedAfter = this.#resumed;
    await this.#writeFork(this.#forkedAfter ?? this.#resumed);
  }

  async #writeFork(resumed: Epoch): Promise<void> {
    this.#journal.append(voteLogEntry.encode({ resumed, epoch: resumed, record: { type: "fork" } }));
    await this.#journal.sync();
  }

  /**
   * Returns the records of `epoch`, oldest first (REC-2). Records from before the latest resume belong to an abandoned
   * branch, and are skipped (RESUME-8).
   */
  async replay(epoch: Epoch): Promise<JournalRecord[]> {
    const records: JournalRecord[] = [];
    // Rereading the log is slow, so skip it if the log has no records for this epoch.
    if (this.#isRead && !this.#marks.some((mark) => mark.epoch === epoch)) return records;
    await this.#journal.sync();
    this.#isRead = true;
    this.#marks = [];
    this.#unarchived = [];
    const newest = this.#resumed;
    for await (const { index, data } of this.#journal.replay()) {
      const entry = this.#decode(index, data);
      if (entry === undefined) {
        // HEAL-6: consensus can start from a journal that has lost its beginning, but not from one with a gap.
        records.length = 0;
        continue;
      }
      const { resumed, epoch: of, record } = entry;
      if (record.type === "fork") {
        // If the store was lost, `newest` is too low, so the log takes precedence.
        if (resumed >= (this.#forkedAfter ?? newest)) this.#forkedAfter = resumed;
        continue;
      }
      if (resumed !== newest) continue;
      const last = this.#marks.at(-1);
      const reached = last?.epoch === of ? last.view : View(0n);
      const about = viewOf(record);
      this.#note(index, of, about > reached ? about : reached, record);
      await this.#archiveMany();
      if (of === epoch && (await this.#isBacked(record))) records.push(record);
    }
    // Consensus does not recover the certificates of final views, so only the store can serve them.
    await this.archive();
    return records;
  }

  #decode(index: number, data: Uint8Array): VoteLogEntry | undefined {
    try {
      return voteLogEntry.decode(data);
    } catch (error) {
      this.#logger.warn("ignoring the vote journal up to an unreadable entry", { index, error });
      return undefined;
    }
  }

  /** DA-11: a node must have the payloads of valid blocks. If one is lost, the block is certified again, which fetches it. */
  async #isBacked(record: JournalRecord): Promise<boolean> {
    if (record.type !== "verdict" || record.verdict === "invalid") return true;
    return (await this.#chain.payload(record.block)) !== undefined;
  }

  /** RESUME-8: discards all records after a resume. */
  async leaveBehind(): Promise<void> {
    this.#marks = [];
    this.#unarchived = [];
    await this.#truncateBelow(this.#journal.nextIndex);
  }

  /**
   * Called once the block of `view` is stored. Archives certificates, and discards all records up to this view. That can wait while the
   * certificates are all in the newer half of `voteWindow`, because consensus still serves those from memory.
   */
  async stored(epoch: Epoch, view: View, voteWindow = 0): Promise<void> {
    const lowest = view - BigInt(Math.min(WAITING_VIEWS_MAX, Math.floor(voteWindow / 2)));
    const isHeld = ({ vote }: Certificate.Certificate): boolean => vote.epoch === epoch && vote.view > lowest;
    // An epoch may be shorter than the wait, so what an earlier one has left must not wait again.
    const mayWait = voteWindow > 0 && this.#marks[0]?.epoch === epoch;
    if (mayWait && this.#unarchived.length > 0 && this.#unarchived.every(isHeld)) return;
    await this.archive();
    const kept = this.#marks.findIndex((mark) => mark.epoch > epoch || (mark.epoch === epoch && mark.view > view));
    if (kept === -1) return;
    const mark = this.#marks[kept];
    this.#marks = this.#marks.slice(kept);
    if (mark !== undefined) await this.#truncateBelow(mark.index);
  }

  /** Moves the certificates to the store, which serves other nodes' requests for old views. */
  async archive(): Promise<void> {
    const certificates = this.#unarchived;
    this.#unarchived = [];
    await this.#chain.saveCertificates(certificates, true);
  }

  /** REC-2: bounds the certificate buffer while no block becomes final. */
  async #archiveMany(): Promise<void> {
    if (this.#unarchived.length >= UNARCHIVED_MAX) await this.archive();
  }

  async #truncateBelow(index: number): Promise<void> {
    // The fork record must survive truncation.
    if (this.isForked && this.#forkedAfter !== undefined) await this.#writeFork(this.#forkedAfter);
    await this.#journal.truncateBelow(index);
  }
}

/** The view of a record, or 0 if it has none. */
function viewOf(record: JournalRecord): View {
  switch (record.type) {
    case "vote":
      return record.vote.view;
    case "certificate":
      return record.certificate.vote.view;
    case "proposal":
      return record.proposal.view;
    case "proposed":
      return record.view;
    case "header":
    case "verdict":
      return View(0n);
  }
}
