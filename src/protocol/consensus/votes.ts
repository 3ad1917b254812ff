import { expectPresent } from "../../base/runtime/assert.ts";
import type * as Certificate from "../Certificate.ts";
import * as Committee from "../Committee.ts";
import type { View } from "../scalars.ts";
import { verified, type Verified } from "../Verified.ts";
import * as Vote from "../Vote.ts";
import { isQuorum, type Context } from "./context.ts";
import { emit, updateView, type Draft } from "./draft.ts";
import { certificatesOf, isSigner } from "./evidence.ts";
import type { Contradiction } from "./input.ts";
import { recordOf, type Slot, type ViewRecord } from "./state.ts";

/**
 * Turns votes into certificates. Signatures are verified in one batch, once a quorum has cast the same vote (VOTE-2). A
 * vote that conflicts with another from the same member is verified immediately (VOTE-4).
 */

/** Either the vote was added, or its slot already holds the same vote, a different vote or a refusal. */
export type Admission = "added" | "duplicate" | "different" | "refused";

export function addVote(draft: Draft, signed: Vote.SignedVote, isVerified: boolean): Admission {
  const { kind, view } = signed.vote;
  const { votes } = recordOf(draft.state, view);
  const slot = votes[kind].get(signed.signer);
  if (slot === "refused") return "refused";
  if (slot !== undefined) {
    if (!Vote.equals(slot.signed.vote, signed.vote)) return "different";
    if (isVerified && !slot.isVerified) setSlot(draft, view, kind, signed.signer, { signed, isVerified });
    return "duplicate";
  }
  setSlot(draft, view, kind, signed.signer, { signed, isVerified });
  return "added";
}

export function setSlot(draft: Draft, view: View, kind: Vote.VoteKind, signer: number, slot: Slot): void {
  const { votes } = recordOf(draft.state, view);
  if (draft.slots !== votes[kind]) {
    draft.slots = new Map(votes[kind]);
    updateView(draft, view, { votes: { ...votes, [kind]: draft.slots } });
  }
  draft.slots.set(signer, slot);
}

/** All slots with exactly this vote. */
function votesFor(record: ViewRecord, vote: Vote.Vote): Exclude<Slot, "refused">[] {
  const held: Exclude<Slot, "refused">[] = [];
  for (const slot of record.votes[vote.kind].values()) {
    if (slot !== "refused" && Vote.equals(slot.signed.vote, vote)) held.push(slot);
  }
  return held;
}

function hasCertificate(record: ViewRecord, vote: Vote.Vote): boolean {
  return certificatesOf(record).some((certificate) => certificate.vote.kind === vote.kind);
}

/** VOTE-2: requests signature verification once a quorum has cast this vote, unless a certificate already exists. */
export function verifyAtQuorum(draft: Draft, vote: Vote.Vote): void {
  const record = recordOf(draft.state, vote.view);
  if (record.votes[vote.kind].size < draft.context.quorumSeatsMin || hasCertificate(record, vote)) return;
  const group = groupKey(vote);
  if (record.votes.verifying.includes(group)) return;
  const held = votesFor(record, vote);
  const signers = held.map(({ signed }) => signed.signer);
  if (!isQuorum(draft.context, signers)) return;
  const verifying = [...record.votes.verifying, group];
  updateView(draft, vote.view, { votes: { ...record.votes, verifying } });
  const votes = held.map(({ signed, isVerified }) => ({
    signer: signed.signer,
    signature: signed.signature,
    ...(signed.point && { point: signed.point }),
    isVerified,
  }));
  emit(draft, { type: "verify-votes", vote, votes });
}

/** VOTE-3: records which signatures are valid. An invalid signature blocks the member's slot. */
export function settleVerification(
  draft: Draft,
  vote: Vote.Vote,
  valid: readonly number[],
  bad: readonly number[],
): void {
  const { votes } = recordOf(draft.state, vote.view);
  const slots = new Map(votes[vote.kind]);
  for (const signer of bad) slots.set(signer, "refused");
  for (const signer of valid) {
    const slot = slots.get(signer);
    if (slot !== undefined && slot !== "refused") slots.set(signer, { ...slot, isVerified: true });
  }
  const verifying = votes.verifying.filter((group) => group !== groupKey(vote));
  updateView(draft, vote.view, { votes: { ...votes, [vote.kind]: slots, verifying } });
}

/** Makes a certificate from verified votes, if they are a quorum. */
export function certificateFrom(
  context: Context,
  vote: Vote.Vote,
  signers: readonly number[],
  aggregate: Uint8Array,
): Verified<Certificate.Certificate> | undefined {
  if (!isQuorum(context, signers)) return undefined;
  const absent = Committee.absentBitmap(context.committee.members.length, new Set(signers));
  return verified({ vote, absent, signature: aggregate });
}

/** VOTE-4: finds another vote of the same member that contradicts `signed`, or a certificate with such a vote. */
export function contradictionOf(
  context: Context,
  record: ViewRecord,
  signed: Vote.SignedVote,
): Contradiction | undefined {
  for (const kind of ["notarize", "nullify", "finalize"] as const) {
    const slot = record.votes[kind].get(signed.signer);
    if (slot === undefined || slot === "refused") continue;
    if (Vote.contradict(slot.signed.vote, signed.vote)) return { type: "vote", vote: slot.signed };
  }
  const certificate = certificatesOf(record).find(
    (held) => Vote.contradict(held.vote, signed.vote) && isSigner(context, held, signed.signer),
  );
  return certificate === undefined ? undefined : { type: "certificate", certificate };
}

/** VOTE-4: requests signature verification if `signed` conflicts with another vote from the same member. */
export function disputeVote(draft: Draft, signed: Vote.SignedVote): void {
  const record = recordOf(draft.state, signed.vote.view);
  if (record.votes.disputed.includes(signed.signer)) return;
  const against = contradictionOf(draft.context, record, signed);
  if (against === undefined) return;
  const disputed = [...record.votes.disputed, signed.signer];
  updateView(draft, record.view, { votes: { ...record.votes, disputed } });
  emit(draft, { type: "verify-conflict", vote: signed, against });
}

/** VOTE-4: compares a new certificate with the votes that came before it. */
export function disputeAgainst(draft: Draft, certificate: Certificate.Certificate): void {
  const record = recordOf(draft.state, certificate.vote.view);
  for (const kind of ["notarize", "nullify", "finalize"] as const) {
    for (const slot of record.votes[kind].values()) {
      if (slot === "refused" || !Vote.contradict(slot.signed.vote, certificate.vote)) continue;
      if (isSigner(draft.context, certificate, slot.signed.signer)) disputeVote(draft, slot.signed);
    }
  }
}

/**
 * VOTE-4: closes a dispute that involved an invalid signature, and checks the member's remaining votes for conflicts
 * again.
 */
export function closeDispute(draft: Draft, view: View, signer: number): void {
  const { votes } = recordOf(draft.state, view);
  updateView(draft, view, { votes: { ...votes, disputed: votes.disputed.filter((other) => other !== signer) } });
  for (const kind of ["notarize", "nullify", "finalize"] as const) {
    const slot = recordOf(draft.state, view).votes[kind].get(signer);
    if (slot !== undefined && slot !== "refused") disputeVote(draft, slot.signed);
  }
}

function groupKey(vote: Vote.Vote): string {
  return vote.kind === "nullify" ? vote.kind : `${vote.kind} ${expectPresent(Vote.block(vote), "a block")}`;
}
