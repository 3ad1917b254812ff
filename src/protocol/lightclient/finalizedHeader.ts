import type { Bls } from "../../base/crypto/bls.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import * as Certificate from "../Certificate.ts";
import type * as Committee from "../Committee.ts";
import type { Domain } from "../Domain.ts";
import * as Epochs from "../Epochs.ts";
import * as Header from "../Header.ts";
import type { CommitteeId, Epoch, Height, View } from "../scalars.ts";

/** A header and the certificate of its finalization, which proves the block final to anyone who trusts the committee. */
export interface FinalizedHeader {
  readonly header: Header.Header;
  readonly certificate: Certificate.Finalization;
}

/** Why a certificate does not prove that a committee finalized the header. */
export type FinalizedHeaderFault =
  | Certificate.CertificateFault
  | { readonly code: "wrong-committee"; readonly given: CommitteeId; readonly expected: CommitteeId }
  | { readonly code: "wrong-block"; readonly given: Hash; readonly expected: Hash }
  | { readonly code: "wrong-epoch"; readonly given: Epoch; readonly expected: Epoch }
  | { readonly code: "wrong-view"; readonly given: View; readonly header: View; readonly handover: boolean }
  | { readonly code: "handover-mismatch"; readonly height: Height; readonly nextCommittee: CommitteeId };

export type FinalizedHeaderVerdict =
  { readonly ok: true } | { readonly ok: false; readonly fault: FinalizedHeaderFault };

/** The context needed to verify a committee's signatures. */
export interface Verifier {
  readonly domain: Domain;
  /** From the cluster config, in blocks. */
  readonly epochLength: bigint;
  readonly bls: Pick<Bls, "verifyAggregate">;
}

/** LC-1: everything that can be checked without verifying a signature. */
export function checkForm(
  { header, certificate }: FinalizedHeader,
  committee: CommitteeId,
  epochLength: bigint,
): FinalizedHeaderFault | undefined {
  const { vote } = certificate;
  if (header.committee !== committee) return { code: "wrong-committee", given: header.committee, expected: committee };
  const handover = Header.isHandover(header);
  if (Epochs.isLast(header.height, epochLength) !== handover) {
    return { code: "handover-mismatch", height: header.height, nextCommittee: header.nextCommittee };
  }
  const expected = Header.hash(header);
  if (vote.block !== expected) return { code: "wrong-block", given: vote.block, expected };
  if (vote.epoch !== header.epoch) return { code: "wrong-epoch", given: vote.epoch, expected: header.epoch };
  const isViewRight = handover ? vote.view >= header.viewNumber : vote.view === header.viewNumber;
  if (!isViewRight) return { code: "wrong-view", given: vote.view, header: header.viewNumber, handover };
  return undefined;
}

/** LC-2: a header is finalized iff a quorum of its committee signed `finalize` of its hash, epoch and view. */
export function verify(
  finalized: FinalizedHeader,
  committee: Committee.Committee,
  verifier: Verifier,
): FinalizedHeaderVerdict {
  const { domain, epochLength, bls } = verifier;
  const fault =
    checkForm(finalized, committee.id, epochLength) ??
    Certificate.findFault(finalized.certificate, committee, domain, bls);
  return fault === undefined ? { ok: true } : { ok: false, fault };
}
