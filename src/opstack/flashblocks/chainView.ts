import type { Hash } from "../../base/crypto/hash.ts";
import type { BlockId } from "../chain/entry.ts";

/** Whose stream counts for the block after the confirmed head. */
export type Turn =
  | { readonly kind: "own" }
  /** `checker` is the name in the chain's settings. */
  | { readonly kind: "other"; readonly checker: string }
  /** This sidecar could not get a block confirmed now, for example because it has halted. */
  | { readonly kind: "none" };

/** What the relay needs to know about the chain. Each session of the sidecar provides one. */
export interface ChainView {
  head(): BlockId;
  hashAt(number: bigint): Hash | undefined;
  turn(): Turn;
  /** Whether the sidecar is trying to get a block of its op-node confirmed. */
  isOffering(): boolean;
  /** Resolves when the confirmed chain or its settings change, or when the signal aborts. */
  changed(signal: AbortSignal): Promise<void>;
}
