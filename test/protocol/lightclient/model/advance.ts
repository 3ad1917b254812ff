import * as Certificate from "../../../../src/protocol/Certificate.ts";
import type * as Committee from "../../../../src/protocol/Committee.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import * as Checkpoint from "../../../../src/protocol/lightclient/checkpoint.ts";
import type { FinalizedHeader } from "../../../../src/protocol/lightclient/finalizedHeader.ts";
import { CommitteeId } from "../../../../src/protocol/scalars.ts";
import {
  checkNumbering,
  checkTrusted,
  freshnessOf,
  installedCommittee,
  refused,
  seconds,
  store,
  type Fault,
  type L1,
  type Outcome,
  type Setting,
  type State,
} from "./lightClient.ts";

/** LC-34: `LightClient.advance`: a finalized block becomes the latest checkpoint; a handover installs its committee. */
export function advance(state: State, given: FinalizedHeader, l1: L1, setting: Setting): Outcome {
  const { header } = given;
  const installed = installedCommittee(state);
  const committee = l1.committee(installed);
  if (committee === undefined) return refused({ code: "no-committee", committee: installed });
  const fault =
    checkTrusted(state, committee, l1, setting) ??
    checkOrder(state, header, installed) ??
    checkNumbering(state, header, setting) ??
    checkTime(header, l1, setting) ??
    checkFinalization(given, committee, setting);
  if (fault !== undefined) return refused(fault);

  let next = installed;
  if (Header.isHandover(header)) {
    const successor = checkSuccessor(header, l1);
    if ("code" in successor) return refused(successor);
    next = successor.id;
  }
  const moved = { ...state, height: header.height, committee: next };
  return { ok: true, state: store(moved, Checkpoint.of(header), freshnessOf(header, l1), l1, setting.parameters) };
}

/** LC-35: the block must come from the installed committee, and have a greater height. */
function checkOrder(state: State, header: Header.Header, installed: CommitteeId): Fault | undefined {
  if (header.committee !== installed) return { code: "wrong-committee", given: header.committee, installed };
  if (header.height > state.height) return undefined;
  return { code: "height-not-increasing", given: header.height, latest: state.height };
}

/** LC-35: the timestamp must not be in the future. */
export function checkTime(header: Header.Header, l1: L1, { parameters }: Setting): Fault | undefined {
  const [headerSeconds, latestSeconds] = [seconds(header.timestamp), l1.nowSeconds + parameters.l1Drift];
  if (headerSeconds <= latestSeconds) return undefined;
  return { code: "header-from-future", headerSeconds, latestSeconds };
}

/** LC-37: a quorum must have signed `finalize` in the block's view, or in a later view for a handover. */
export function checkFinalization(
  { header, certificate }: FinalizedHeader,
  committee: Committee.Committee,
  { domain, bls }: Setting,
): Fault | undefined {
  const { vote } = certificate;
  const isViewRight = Header.isHandover(header) ? vote.view >= header.viewNumber : vote.view === header.viewNumber;
  if (!isViewRight) return { code: "wrong-view", given: vote.view, header: header.viewNumber };
  const checked = Certificate.checkWeight(certificate, committee, domain);
  if (!checked.ok) return checked.fault;
  const given = Header.hash(header);
  // L1 derives the vote from the header. Here it comes with the certificate, so the two must match.
  if (vote.block !== given || vote.epoch !== header.epoch) return { code: "wrong-block", given, signed: vote.block };
  const { keys, digest, signature } = checked.check;
  return bls.verifyAggregate(keys, digest, signature) ? undefined : { code: "bad-signature" };
}

/** LC-38: a handover names the newest committee that its anchor can see. */
function checkSuccessor(header: Header.Header, l1: L1): Committee.Committee | Fault {
  const { nextCommittee: given, committee: installed, l1Number } = header;
  if (given < installed) return { code: "next-committee-too-old", given, installed };
  if (l1Number > l1.blockNumber) return { code: "anchor-from-future", l1Number, blockNumber: l1.blockNumber };
  const successor = l1.committee(given);
  if (successor === undefined || successor.createdNumber > l1Number) {
    return { code: "next-committee-not-created", given, l1Number };
  }
  const newer = l1.committee(CommitteeId(given + 1n));
  if (newer !== undefined && newer.createdNumber <= l1Number) {
    return { code: "next-committee-not-newest", given, newer: newer.id };
  }
  return successor;
}
