import * as Attendance from "../../protocol/Attendance.ts";
import type { Context } from "../../protocol/consensus/context.ts";
import { leaderOf } from "../../protocol/consensus/leader.ts";
import { headerOf, type State } from "../../protocol/consensus/state.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../protocol/HandoverRecord.ts";
import type { Header } from "../../protocol/Header.ts";
import * as Payload from "../../protocol/Payload.ts";
import * as Rules from "../../protocol/Rules.ts";
import { Height, View } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import { attendanceBefore, isRecord, recordOf } from "../../protocol/upgrades/nextRecord.ts";
import type { Network, Standing } from "../../protocol/upgrades/standing.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { OpenedPayload } from "../mempool/openPayload.ts";
import type { UpgradeCollector } from "../rules/upgradeCollector.ts";
import { bytesOfNamespace, ROOM_RESERVED_BYTES } from "./blockSpace.ts";

export interface RecorderPorts {
  readonly network: Network;
  readonly standing: Standing;
  readonly context: Context;
  readonly upgrades: Pick<UpgradeCollector, "certificate">;
}

/** The attendance up to a block. */
interface Counted {
  readonly attendance: Attendance.Attendance;
  /** 0 before the epoch's first block. */
  readonly view: View;
}

/** UPGRADE-5: says what an epoch's blocks must have in the record's namespace, both to this node's builder and of others' blocks. */
export class Recorder {
  readonly #ports: RecorderPorts;
  readonly #hasRecords: boolean;
  /** Up to the newest final block. */
  #counted: Counted;

  /** Counts the epoch's blocks that are stored already. */
  static async open(ports: RecorderPorts, chain: ChainStore): Promise<Recorder> {
    const recorder = new Recorder(ports);
    const from = Height(ports.standing.handover.height + 1n);
    if (!recorder.#hasRecords || from > chain.height) return recorder;
    for await (const { header } of chain.blocks(from, chain.height)) recorder.finalized([header]);
    return recorder;
  }

  private constructor(ports: RecorderPorts) {
    this.#ports = ports;
    const { standing, context } = ports;
    this.#hasRecords = Rules.hasRecords(standing.rules);
    this.#counted = { attendance: attendanceBefore(standing, context.epoch, context.committee), view: View(0n) };
  }

  finalized(headers: readonly Header[]): void {
    if (!this.#hasRecords) return;
    // After a resume, the blocks since the last handover begin with those of an earlier epoch.
    const own = headers.filter(({ epoch }) => epoch === this.#ports.context.epoch);
    this.#counted = own.reduce((counted, header) => this.#count(counted, header), this.#counted);
  }

  /** ATTEND-4: whether the block at this height must have the version mark. */
  isMarked(height: bigint): boolean {
    return this.#hasRecords && HandoverIndex.isMarkedAt(height, BigInt(this.#ports.context.config.epochLength));
  }

  /**
   * The transactions with which this node's handover begins the namespace. `untilMs` is the latest timestamp that it may get.
   * Undefined while an ancestor is unknown.
   */
  forHandover(state: State, parent: Header, view: View, untilMs: bigint): Transaction.Transaction[] | undefined {
    const { standing, context, upgrades } = this.#ports;
    const certified = upgrades.certificate(context.committee, untilMs);
    if (this.#hasRecords) {
      const attendance = this.#attendanceOn(state, parent, { viewNumber: view, proposer: context.seat });
      return attendance && [recordOf(standing, certified), attendance];
    }
    if (certified === undefined) return [];
    const adoption = HandoverRecord.transaction({ kind: "adoption", certified });
    const { transactionBytesMax, payloadBytesMax } = context.config.limits;
    const fits = ROOM_RESERVED_BYTES + bytesOfNamespace([adoption]) <= payloadBytesMax;
    return fits && adoption.envelope.length <= transactionBytesMax ? [adoption] : [];
  }

  /** Whether a block that is not a handover leaves the namespace alone. */
  allows({ namespaces }: OpenedPayload): boolean {
    return !this.#hasRecords || namespaces.every(({ namespace }) => namespace !== HandoverRecord.NAMESPACE);
  }

  /** Whether a handover has the right record and attendance. Undefined while an ancestor is unknown. */
  judge(state: State, handover: Header, parent: Header, { bytes }: OpenedPayload): boolean | undefined {
    const { network, standing, context } = this.#ports;
    // UPGRADE-3: released nodes accept anything here, and a view in which members disagree might never end.
    if (!this.#hasRecords) return true;
    const attendance = this.#attendanceOn(state, parent, handover);
    if (attendance === undefined) return undefined;
    const decoded = Payload.decode(bytes, context.config.limits);
    const row = decoded.ok
      ? decoded.payload.find(({ namespace }) => namespace === HandoverRecord.NAMESPACE)
      : undefined;
    const [record, totals, ...others] = row?.envelopes ?? [];
    if (record === undefined || totals === undefined || others.length > 0) return false;
    if (Transaction.hash({ envelope: totals }) !== Transaction.hash(attendance)) return false;
    return isRecord(network, standing, context.committee, handover, record);
  }

  #attendanceOn(state: State, parent: Header, handover: Attendance.Led): Transaction.Transaction | undefined {
    const { header: anchor } = state.anchor;
    const anchorView = anchor.epoch === this.#ports.context.epoch ? anchor.viewNumber : 0n;
    // Consensus may have finalized a block that it has not reported yet.
    if (this.#counted.view !== anchorView || parent.height < anchor.height) return undefined;
    const above = [handover];
    for (let header: Header | undefined = parent; header.height > anchor.height;) {
      above.unshift(header);
      header = headerOf(state, header.parent);
      if (header === undefined) return undefined;
    }
    const { attendance } = above.reduce((counted, block) => this.#count(counted, block), this.#counted);
    return HandoverRecord.attendanceTransaction(attendance);
  }

  #count({ attendance, view }: Counted, block: Attendance.Led): Counted {
    const leaderIn = (each: View): number => leaderOf(this.#ports.context, each);
    return { attendance: Attendance.withBlock(attendance, block, view, leaderIn), view: block.viewNumber };
  }
}
