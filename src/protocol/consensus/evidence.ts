import type * as Certificate from "../Certificate.ts";
import * as Committee from "../Committee.ts";
import * as Evidence from "../Evidence.ts";
import type { SignedVote } from "../Vote.ts";
import type { Context } from "./context.ts";
import { emit, type Draft } from "./draft.ts";
import type { ViewRecord } from "./state.ts";

/** ACC-1: reports evidence if two verified statements contradict each other. */
export function reportContradiction(draft: Draft, first: Statement, second: Statement): void {
  const offence = Evidence.offence(first.vote, second.vote);
  if (offence === undefined) return;
  const evidence = { first: toEvidence(draft.context, first), second: toEvidence(draft.context, second) };
  emit(draft, { type: "report-evidence", offence, evidence });
}

/** A vote of one member, or a certificate. */
export type Statement = SignedVote | Certificate.Certificate;

/** All certificates of a view. */
export function certificatesOf(record: ViewRecord): Certificate.Certificate[] {
  return [record.notarization, record.nullification, record.finalization].filter((held) => held !== undefined);
}

/** Whether `signer` signed the certificate. */
export function isSigner(context: Context, certificate: Certificate.Certificate, signer: number): boolean {
  return Committee.presentMembers(context.committee.members.length, certificate.absent)?.includes(signer) ?? false;
}

function toEvidence(context: Context, statement: Statement): Evidence.Statement {
  const { committee } = context;
  const signers: Evidence.Signers =
    "signer" in statement
      ? { kind: "key", validator: Committee.member(committee, statement.signer).validator }
      : { kind: "committee", committee: committee.id, absent: statement.absent };
  return { message: statement.vote, signers, signature: statement.signature };
}
