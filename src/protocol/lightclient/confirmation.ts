import type { Hash } from "../../base/crypto/hash.ts";
import type * as Committee from "../Committee.ts";
import type * as Header from "../Header.ts";
import type { Height, NamespaceId } from "../scalars.ts";
import * as Transaction from "../Transaction.ts";
import * as FinalizedHeader from "./finalizedHeader.ts";
import * as Proofs from "./proofs.ts";

/** A block with the proof that it is final: its own certificate, or that of a later block whose history contains it. */
export interface ConfirmedBlock {
  readonly header: Header.Header;
  readonly finalized: FinalizedHeader.FinalizedHeader;
  /** Path of the block's hash in `finalized.header.history`; absent when the two are the same block. */
  readonly history?: Proofs.Path;
}

/** Proves to anyone who has the transaction's envelope that a block contains it. */
export interface InclusionProof {
  readonly namespace: Proofs.NamespacePresence;
  readonly transaction: Proofs.TransactionProof;
}

export interface Inclusion extends InclusionProof {
  readonly envelope: Uint8Array;
}

/** Everything that proves that a transaction was confirmed. */
export interface Confirmation extends ConfirmedBlock, Inclusion {}

/** All transactions of a namespace in one block, with the proof that there are no others. */
export interface NamespaceBlock {
  readonly header: Header.Header;
  readonly proof: Proofs.NamespaceProof;
  /** In order; empty for an absent namespace. */
  readonly envelopes: readonly Uint8Array[];
}

/** Why a confirmation is invalid. */
export type ConfirmationFault =
  | FinalizedHeader.FinalizedHeaderFault
  | { readonly code: "not-in-history"; readonly height: Height; readonly head: Height }
  | { readonly code: "not-in-block"; readonly namespace: NamespaceId; readonly height: Height }
  | { readonly code: "not-absent"; readonly namespace: NamespaceId; readonly height: Height }
  | { readonly code: "not-in-namespace"; readonly namespace: NamespaceId; readonly transaction: Hash }
  | { readonly code: "not-whole"; readonly namespace: NamespaceId; readonly height: Height; readonly given: number };

export type ConfirmationVerdict = { readonly ok: true } | { readonly ok: false; readonly fault: ConfirmationFault };

const PROVEN: ConfirmationVerdict = { ok: true };

function refused(fault: ConfirmationFault): ConfirmationVerdict {
  return { ok: false, fault };
}

/**
 * LC-15: verifies that the committee signed the certificate, and that the block is the finalized one or an ancestor of
 * it.
 */
export function verifyBlock(
  confirmed: ConfirmedBlock,
  committee: Committee.Committee,
  verifier: FinalizedHeader.Verifier,
): ConfirmationVerdict {
  const verdict = FinalizedHeader.verify(confirmed.finalized, committee, verifier);
  return verdict.ok ? verifyInHistory(confirmed) : verdict;
}

/** Like `verifyBlock`, for a finalized header that was verified before. */
export function verifyInHistory({ header, finalized, history }: ConfirmedBlock): ConfirmationVerdict {
  if (Proofs.verifyHistory(finalized.header, header, history)) return PROVEN;
  return refused({ code: "not-in-history", height: header.height, head: finalized.header.height });
}

/** LC-16: the transaction is in the namespace, and the namespace in the block. `verifyBlock` checks the block itself. */
export function verifyInclusion(
  header: Header.Header,
  namespace: NamespaceId,
  inclusion: Inclusion,
): ConfirmationVerdict {
  if (!Proofs.verifyPresence(header, namespace, inclusion.namespace)) {
    return refused({ code: "not-in-block", namespace, height: header.height });
  }
  if (Proofs.verifyTransaction(inclusion.namespace.entry, inclusion.envelope, inclusion.transaction)) return PROVEN;
  return refused({ code: "not-in-namespace", namespace, transaction: Transaction.hash(inclusion) });
}

/**
 * LC-17: verifies that the envelopes are the namespace's complete contents in this block, or that the namespace is
 * absent and there are no envelopes.
 */
export function verifyWhole(block: NamespaceBlock, namespace: NamespaceId): ConfirmationVerdict {
  const { header, proof, envelopes } = block;
  const { height } = header;
  const notWhole = { code: "not-whole", namespace, height, given: envelopes.length } as const;
  if (proof.kind === "absent") {
    if (!Proofs.verifyAbsence(header, namespace, proof)) return refused({ code: "not-absent", namespace, height });
    return envelopes.length === 0 ? PROVEN : refused(notWhole);
  }
  if (!Proofs.verifyPresence(header, namespace, proof)) return refused({ code: "not-in-block", namespace, height });
  return Proofs.verifyWhole(proof.entry, envelopes) ? PROVEN : refused(notWhole);
}
