import type { Hash } from "../../base/crypto/hash.ts";
import type { Height } from "../scalars.ts";

/** The result of a submission, with the offending values if it was refused. */
export type SubmitOutcome =
  /** `lease` is the lease whose submitter has signed the transaction. Other nodes are not told. */
  | { readonly kind: "accepted"; readonly lease?: bigint }
  /** The transaction is already pending, or was finalized within the deduplication window. */
  | { readonly kind: "duplicate"; readonly hash: Hash }
  | { readonly kind: "too-large"; readonly bytes: number; readonly maximum: number }
  | { readonly kind: "invalid"; readonly reason: string }
  /** There are more transactions than the chain can carry, or than it carries for free. */
  | { readonly kind: "overloaded"; readonly retryAfterMs: number }
  /** The node is not accepting transactions because it is starting, catching up or stopping. */
  | { readonly kind: "not-ready"; readonly reason: string; readonly retryAfterMs: number };

export type TransactionPlace =
  | { readonly kind: "unknown" }
  | { readonly kind: "pending" }
  /** `index` is the position among the namespace's transactions in that block. */
  | { readonly kind: "finalized"; readonly height: Height; readonly index: number };
