import type { Payload } from "../payload.ts";

/** Why a block cannot be judged. These are the values of the label `cause`. */
export const CAUSES = ["reference", "interop", "format", "settings", "l1", "execution", "clock", "other"] as const;
export type Cause = (typeof CAUSES)[number];

/**
 * Derivation would not produce the block, or the execution client rejects it. `rule` is an id such as `DERIVE-4`, or
 * `execution`.
 */
export interface Invalid {
  readonly kind: "invalid";
  readonly rule: string;
  readonly reason: string;
}

/** There is no verdict yet, for example because a node is lagging or unavailable. */
export interface Unknown {
  readonly kind: "unknown";
  readonly reason: string;
  readonly cause?: Cause;
  /** DERIVE-10: the verdict for a reader, if the checkers have confirmed the block and waiting may never help. */
  readonly ifConfirmed?: { readonly kind: "valid" } | Invalid;
}

/** The result of checking a block. */
export type Verdict = { readonly kind: "valid" } | Invalid | Unknown;

/** Checks blocks with this sidecar's own execution client and L1 node. Never throws because of a block's contents. */
export interface BlockCheck {
  check(payload: Payload, signal: AbortSignal): Promise<Verdict>;
}

export const VALID = { kind: "valid" } as const;

export function invalid(rule: string, reason: string): Invalid {
  return { kind: "invalid", rule, reason };
}

export function unknown(reason: string, cause: Cause = "other"): Unknown {
  return { kind: "unknown", reason, cause };
}
