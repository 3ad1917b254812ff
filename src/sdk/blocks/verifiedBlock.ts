import type { Hash } from "../../base/crypto/hash.ts";
import type * as Header from "../../protocol/Header.ts";
import type { FinalizedHeader } from "../../protocol/lightclient/finalizedHeader.ts";
import type { NamespaceProof } from "../../protocol/lightclient/proofs.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";

/** A verified final block. */
export interface VerifiedBlock {
  readonly hash: Hash;
  readonly header: Header.Header;
  /** The finalization that proves it: its own, or that of a later block. */
  readonly finalized: FinalizedHeader;
}

/** All of a namespace's transactions in one block, verified to be complete. */
export interface NamespaceContent extends VerifiedBlock {
  readonly namespace: NamespaceId;
  readonly transactions: readonly NamespaceTransaction[];
  readonly proof: NamespaceProof;
  /** Whether the reader has caught up, because the endpoint had no later block. Not verified. */
  readonly isNewest: boolean;
}

export interface NamespaceTransaction {
  readonly hash: Hash;
  /** Position among the namespace's transactions in this block. */
  readonly index: number;
  readonly envelope: Uint8Array;
  /** The bytes that were submitted. */
  readonly data: Uint8Array;
}
