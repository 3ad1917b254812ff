import { equalBytes } from "../../base/codec/hex.ts";
import * as Attendance from "../Attendance.ts";
import type { Committee } from "../Committee.ts";
import * as HandoverRecord from "../HandoverRecord.ts";
import type { Header } from "../Header.ts";
import type { Epoch } from "../scalars.ts";
import type { Transaction } from "../Transaction.ts";
import type { CertifiedUpgrade } from "../Upgrade.ts";
import { mayAdopt, mayReplace, type Network, type Standing } from "./standing.ts";

/** What a handover must contain from version 2 on. */

/** ATTEND-2: the totals with which an epoch begins. A new committee starts from nothing, and so does a resume. */
export function attendanceBefore(standing: Standing, epoch: Epoch, committee: Committee): Attendance.Attendance {
  const { handover, attendance } = standing;
  const isContinued = handover.epoch + 1n === epoch && handover.committee === committee.id;
  return (isContinued ? attendance : undefined) ?? Attendance.none(committee);
}

/** The record that repeats the standing, and adopts `certified` if that is given. */
export function recordOf({ rules, since, pending, origin }: Standing, certified?: CertifiedUpgrade): Transaction {
  return HandoverRecord.transaction({ kind: "record", rules, since, origin, pending: certified ?? pending });
}

/** UPGRADE-5: whether `envelope` is a record that this handover may have. */
export function isRecord(
  network: Network,
  standing: Standing,
  committee: Committee,
  handover: Header,
  envelope: Uint8Array,
): boolean {
  if (equalBytes(envelope, recordOf(standing).envelope)) return true;
  const record = HandoverRecord.open(envelope);
  const certified = record?.kind === "record" ? record.pending : undefined;
  if (certified === undefined || !equalBytes(envelope, recordOf(standing, certified).envelope)) return false;
  if (!mayReplace(certified.rules, standing.pending)) return false;
  return mayAdopt(network, standing.rules, certified, handover, committee);
}
