import { expectPresent } from "../base/runtime/assert.ts";
import type { EndCall } from "./nextSteps.ts";

/** One way to prove a swap's outcome to an escrow. */
export interface Strategy {
  readonly name: string;
  /** Proves the whole epoch instead of the secret alone. That works even if no node returns a usable confirmation of the secret. */
  readonly prefersClose: boolean;
  /** Proves the block from a checkpoint instead of its certificate. That works even if the light client has moved on to another committee. */
  readonly isByCheckpoint: boolean;
  /** If this fails too, the epoch is downloaded again, in case a resume has replaced its blocks. */
  readonly isLastResort: boolean;
}

/** A failure does not say which part of a proof was at fault, so attempts go through these in order, and then start again. */
export const STRATEGIES: readonly Strategy[] = [
  { name: "secret by certificate", prefersClose: false, isByCheckpoint: false, isLastResort: false },
  { name: "secret by checkpoint", prefersClose: false, isByCheckpoint: true, isLastResort: false },
  { name: "epoch by certificate", prefersClose: true, isByCheckpoint: false, isLastResort: false },
  { name: "epoch by checkpoint", prefersClose: true, isByCheckpoint: true, isLastResort: true },
];

export function strategyAfter(failures: number): Strategy {
  return expectPresent(STRATEGIES[failures % STRATEGIES.length], "a strategy");
}

/** The escrow call that a strategy makes for a step. `close` can replace `release` only once the whole epoch has been read. */
export function callUnder({ prefersClose }: Strategy, wanted: EndCall, isEpochWhole: boolean): EndCall {
  return wanted === "release" && prefersClose && isEpochWhole ? "close" : wanted;
}
