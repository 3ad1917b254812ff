import type { Hash } from "../../base/crypto/hash.ts";
import type * as Header from "../Header.ts";
import type * as Resume from "../Resume.ts";
import type { CommitteeId, Height } from "../scalars.ts";

/** A resume that a quorum of its committee has signed. */
export interface CertifiedResume {
  readonly message: Resume.Resume;
  /** Bitmap of the members that did not sign. */
  readonly absent: Uint8Array;
  /** Aggregate signature, 96 bytes compressed. */
  readonly signature: Uint8Array;
}

/** The certified resume that L1 should apply next, with the header of its block. */
export interface PendingResume extends CertifiedResume {
  readonly header: Header.Header;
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
