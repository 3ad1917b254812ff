import type { Rules } from "../Rules.ts";
import type { CommitteeId, Height, ValidatorId } from "../scalars.ts";

/** Rules that some members have signed, and that have neither taken effect nor expired. */
export interface SignedRules {
  readonly rules: Rules;
  /** The members of the current committee whose signatures this node holds. */
  readonly signers: readonly ValidatorId[];
  readonly weight: bigint;
}

/** A node's view of the rules. Nothing in it is proven. */
export interface UpgradeStatus {
  /** The newest version that the node can run. */
  readonly versionMax: number;
  /** False while the node lacks the record of its last handover. The other fields may then be out of date. */
  readonly isCurrent: boolean;
  /** The handover from which the node has read the rules, or 0. */
  readonly handover: Height;
  readonly rules: Rules;
  /** The handover after which `rules` took effect, or 0. */
  readonly since: Height;
  /** Every handover above this height has a record with attendance totals. Absent under version 1. */
  readonly recordsAbove?: Height;
  /** Rules that a handover has adopted, and that have not expired. `height` is the newest handover that has them. */
  readonly pending?: { readonly rules: Rules; readonly height: Height };
  /** The number of rules that were pending when they expired. It stays taken, and so do all lower ones. */
  readonly lapsedNumber?: number;
  readonly committee: CommitteeId;
  /** The committee's weight, and five sixths of it. Both are 0 while the committee is unknown. */
  readonly totalWeight: bigint;
  readonly threshold: bigint;
  /** Highest number first. */
  readonly signed: readonly SignedRules[];
}

/** Why a node does not sign rules. */
export type UpgradeRefusal =
  | { readonly code: "not-running" | "rules-unknown" | "no-signer" | "not-a-member" | "bad-signature" }
  /** The key has signed four other rules with higher numbers or later dates, and none of them has expired. */
  | { readonly code: "too-many-signed" }
  | { readonly code: "signer-refused"; readonly refusal: string }
  | { readonly code: "unsupported-version"; readonly version: number; readonly versionMax: number }
  | { readonly code: "invalid-rules"; readonly problems: readonly string[] };
