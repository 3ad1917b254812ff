import type { Hash } from "../../base/crypto/hash.ts";
import type * as Committee from "../../protocol/Committee.ts";
import type { Lease } from "../../protocol/Lease.ts";
import type { Resume } from "../../protocol/Resume.ts";
import type { AddedLeases } from "../../protocol/Rules.ts";
import type { CommitteeId, Height } from "../../protocol/scalars.ts";

/** A final L1 block. */
export interface Anchor {
  readonly number: bigint;
  readonly hash: Hash;
}

/** `unknown` means that L1 has not been read yet, and never counts as live by itself (ETH-14). */
export type LightClientState = "live" | "expired" | "frozen" | "unknown";

/** The latest checkpoint of the light client on L1. */
export interface Position {
  readonly height: Height;
  /** 0 until the first committee is installed. */
  readonly committee: CommitteeId;
}

/** A resume that was applied on L1. `committee` is the one that L1 installed, which may be newer than the one that signed. */
export interface AppliedResume extends Resume {
  /** Height of its block. */
  readonly height: Height;
}

/**
 * The engine's synchronous view of L1. All of it comes from final L1 blocks. It is used to vote and to propose, but
 * never to check certificates (docs/spec/consensus.md, rule 3).
 */
export interface L1View {
  /** The newest final block. Undefined until L1 has been read. */
  finalized(): Anchor | undefined;
  /** Whether L1 is reachable. While it is not, leaders repeat the parent's anchor. */
  reachable(): boolean;
  /** The hash of a final L1 block. If it is not known yet, it is fetched, and then the listeners are called. */
  hashAt(number: bigint): Hash | undefined;
  /** The newest committee created up to an L1 block. Undefined if that block is not final yet. */
  newestCommitteeAt(number: bigint): CommitteeId | undefined;
  /** The L1 block in which a committee was created. */
  createdAt(id: CommitteeId): bigint | undefined;
  /** A committee, with its members' current transport keys and addresses. */
  committee(id: CommitteeId): Committee.Committee | undefined;
  /** Nodes vote only while the light client is `live`. */
  lightClient(): LightClientState;
  /** Undefined until L1 has been read. */
  checkpoint(): Position | undefined;
  /** The height at which the deployment ends. Undefined unless a retirement is scheduled or complete. */
  lastHeight?(): Height | undefined;
  /** Whether the light client still trusts a committee. True until L1 has been read. */
  isTrusted(id: CommitteeId): boolean;
  /** The current and future leases of the original contract. */
  leases(): readonly Lease[];
  /** Replaces the list of further `Leases` contracts to follow. A view without this method follows none. */
  followLeases?(contracts: readonly AddedLeases[]): void;
  /** The current and future leases of one of those contracts. */
  leasesOf?(contract: AddedLeases): readonly Lease[];
  /** Applied resumes, the oldest first. */
  resumes(): readonly AppliedResume[];
  /** Calls `listener` whenever the view may have changed. Returns a function that unsubscribes it. */
  onChange(listener: () => void): () => void;
}
