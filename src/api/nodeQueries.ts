import type { Hash } from "../crypto/hash.ts";
import type { FinalizedHeader } from "../lightclient/finalizedHeader.ts";
import type * as Committee from "../protocol/Committee.ts";
import type * as Evidence from "../protocol/Evidence.ts";
import type * as Header from "../protocol/Header.ts";
import type { NamespaceTable } from "../protocol/NamespaceTable.ts";
import type * as Payload from "../protocol/Payload.ts";
import type * as Resume from "../protocol/Resume.ts";
import type { CommitteeId, Epoch, Height, NamespaceId, ValidatorId, View } from "../protocol/scalars.ts";
import type { Transaction } from "../protocol/Transaction.ts";

/**
 * The data source behind the HTTP API, which adds proofs, pagination, JSON and limits. All blocks are final.
 * `undefined` means that an item never existed, is not final yet, or was pruned below `NodeStatus.oldestHeight`. A
 * promise rejects only if the node fails.
 */
export interface NodeQueries {
  /** Offers a transaction from the address `sender`. A caller that knows its `Transaction.hash` may pass it. */
  submit(transaction: Transaction, sender?: string, hash?: Hash): Promise<SubmitOutcome>;
  /** Looks up a transaction by its `Transaction.hash`. */
  transaction(namespace: NamespaceId, hash: Hash): Promise<TransactionPlace>;
  status(): Promise<NodeStatus>;
  health(): Promise<Health>;
  blockAt(height: Height): Promise<FinalizedBlock | undefined>;
  blockByHash(hash: Hash): Promise<FinalizedBlock | undefined>;
  payload(height: Height): Promise<Payload.Payload | undefined>;
  /** The transaction hashes of a recent block, if they are still in memory. */
  contents(height: Height): Payload.Contents | undefined;
  /** The namespace table of a block, if `keepTable` has saved it. */
  table(height: Height): Promise<NamespaceTable | undefined>;
  /** Caches a table, because computing it requires the whole payload. */
  keepTable(header: Header.Header, table: NamespaceTable): void;
  /** Undefined if the payload was pruned before this node could count its transactions. */
  summary(height: Height): Promise<BlockSummary | undefined>;
  /** The recent participation of the current members. */
  participation(): Promise<Participation>;
  /** The first and last blocks that contain transactions for a namespace, among those not yet pruned. */
  extent(namespace: NamespaceId): Promise<Extent | undefined>;
  /** Looks up a stored finalization by height. Not every block has its own finalization. */
  finalization(selector: FinalizationQuery): Promise<FinalizedHeader | undefined>;
  /** The handover block of `epoch` with its finalization; epoch 0 is genesis and has none. */
  handover(epoch: Epoch): Promise<FinalizedHeader | undefined>;
  committee(id: CommitteeId): Promise<Committee.Committee | undefined>;
  /** Returns up to `limit` evidence entries, starting at `from`. Entries are numbered from 0 as they are verified. */
  evidence(from: number, limit: number): Promise<readonly EvidenceEntry[]>;
  /** The certified resume that L1 should apply next, with the header of its block. */
  resume(): Promise<(CertifiedResume & { readonly header: Header.Header }) | undefined>;
  /** Inclusion path of the block hash at `height` in the history tree of `size` leaves (`historyTree.prove`). */
  historyPath(height: Height, size: bigint): Promise<readonly Hash[] | undefined>;
  /** Calls `listener` with the latest final height after each finalization. Returns an unsubscribe function. */
  subscribe(listener: (height: Height) => void): () => void;
}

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

export interface Extent {
  readonly first: Height;
  readonly latest: Height;
}

/** The number and size of each namespace's transactions in a block. */
export interface BlockSummary {
  /** The time from the block's timestamp to its finalization on this node. Absent if the block was synced later. */
  readonly finalMs?: number;
  readonly namespaces: readonly NamespaceSummary[];
}

export interface NamespaceSummary {
  readonly namespace: NamespaceId;
  readonly transactions: number;
  /** Total length of its envelopes. */
  readonly bytes: number;
}

/** How many epochs each member was active in, grouped into periods with the same number of epochs, oldest first. */
export interface Participation {
  /** When each period began, in milliseconds. */
  readonly periods: readonly bigint[];
  readonly members: readonly {
    readonly validator: ValidatorId;
    /** Per period: the epochs in which the validator had a seat, and those in which it also signed or proposed. */
    readonly seated: readonly number[];
    readonly active: readonly number[];
  }[];
}

export interface FinalizedBlock {
  readonly hash: Hash;
  readonly header: Header.Header;
  /** Length of the payload's canonical bytes. */
  readonly payloadBytes: number;
}

export type FinalizationQuery =
  | { readonly kind: "latest" }
  | { readonly kind: "at"; readonly height: Height }
  | { readonly kind: "at-or-below"; readonly height: Height }
  | { readonly kind: "at-or-above"; readonly height: Height };

export interface EvidenceEntry {
  readonly number: number;
  readonly evidence: Evidence.Evidence;
}

export interface NodeStatus {
  readonly genesisHash: Hash;
  readonly l1ChainId: bigint;
  /** L1 contract that holds the stake, lower-case 0x address; part of every signing domain. */
  readonly stakeTable: string;
  /** Absent on an observer, which has no key. */
  readonly validator?: ValidatorId;
  /** `height`, `hash` and `timestamp` describe the latest final block. */
  readonly height: Height;
  readonly hash: Hash;
  /** In milliseconds. */
  readonly timestamp: bigint;
  readonly epoch: Epoch;
  readonly view: View;
  readonly committee: CommitteeId;
  /** Oldest height whose payload is still served. */
  readonly oldestHeight: Height;
  readonly l1Number: bigint;
  readonly peers: number;
  readonly mempool: { readonly transactions: number; readonly bytes: number };
  /** Why the node is not ready; absent if it is. */
  readonly notReady?: string;
}

/** A node's role in the network and its current problems. */
export interface Health {
  readonly duty: Duty;
  /** The validator that registered this node's key on L1. */
  readonly validator?: ValidatorId;
  /** Whether the node has voted recently and other nodes accept its votes. */
  readonly isVoting: boolean;
  /** The root cause comes first. A node without problems is ready. */
  readonly problems: readonly HealthProblem[];
}

export const DUTIES = [
  /** The node follows the chain without a key. */
  "observer",
  /** L1 has no active validator with the node's key. */
  "unregistered",
  "without-seat",
  /** Another node is voting for this validator. This node follows the chain, ready to take over. */
  "standby",
  /** The node votes as soon as the next committee takes over. */
  "elected",
  "member",
] as const;
export type Duty = (typeof DUTIES)[number];

export interface HealthProblem {
  /** A machine-readable code whose meaning never changes. */
  readonly code: string;
  /** What is wrong and how the operator can fix it. Both texts are public. */
  readonly message: string;
  readonly remedy: string;
  /** The problem does not go away by itself. */
  readonly isLasting: boolean;
}

/** A resume that a quorum of its committee has signed. */
export interface CertifiedResume {
  readonly message: Resume.Resume;
  /** Bitmap of the members that did not sign. */
  readonly absent: Uint8Array;
  /** Aggregate signature, 96 bytes compressed. */
  readonly signature: Uint8Array;
}

/** An operator's decision (RESUME-1) to continue the chain from `block` in `epoch`, if `committee` certifies it. */
export type ResumeRequest = Resume.Resume;

/** Why a node did not sign a resume. */
export type ResumeRefusal =
  | { readonly code: "no-signer" }
  | { readonly code: "not-running" }
  | { readonly code: "not-halted"; readonly lightClient: "live" | "unknown" }
  | { readonly code: "unknown-committee"; readonly committee: CommitteeId }
  | { readonly code: "committee-not-newer"; readonly given: bigint; readonly installed: bigint }
  | { readonly code: "not-a-member" | "committee-not-trusted"; readonly committee: CommitteeId }
  | { readonly code: "unknown-block"; readonly block: Hash }
  | { readonly code: "block-below-checkpoint"; readonly height: Height; readonly checkpoint: Height }
  | { readonly code: "epoch-out-of-bounds"; readonly given: bigint; readonly least: bigint; readonly most: bigint }
  | { readonly code: "epoch-followed"; readonly given: bigint; readonly followed: bigint }
  | { readonly code: "signer-refused"; readonly refusal: string };
