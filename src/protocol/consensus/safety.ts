import type { Hash } from "../../base/crypto/hash.ts";
import type { View } from "../scalars.ts";
import type { Judgement } from "./ancestry.ts";
import { certifiedBlock, finalizedView, recordOf, type State } from "./state.ts";

/**
 * These three functions decide whether this node may vote. `cast.ts` calls them before every vote.
 *
 * A validator is slashed if it signs one of these pairs in the same view: `notarize` for two blocks (S1), `finalize`
 * for two blocks (S2), `nullify` and `finalize` (S3), or `notarize` for one block and `finalize` for another (S4).
 * `own` is restored from the journal, so it contains all of this node's votes even after a restart.
 */

/** SAFE-7: a node signs nothing in a final view, after the epoch has ended, or after a fork. */
function isOpen(state: State, view: View): boolean {
  return state.phase === "running" && view > finalizedView(state);
}

/**
 * SAFE-2: only in the current view, at most once (S1), and never after `finalize` (S4).
 * SAFE-5: the parent is certified or finalized, and all views between are nullified.
 */
export function mayNotarize(state: State, view: View, judgement: Judgement): boolean {
  const { own } = recordOf(state, view);
  return (
    isOpen(state, view) &&
    view === state.view &&
    own.notarize === undefined &&
    own.finalize === undefined &&
    judgement.status === "valid"
  );
}

/**
 * SAFE-3: at most once per view (S2), and only for a certified block. Never after `nullify` (S3), after notarizing
 * another block (S4), or after seeing two proposals from the leader.
 * SAFE-5: this node has checked the block's ancestry itself, and stored the certificates that prove it.
 * SAFE-6: a block is certified if it has a notarization and this node has found its payload valid.
 */
export function mayFinalize(state: State, view: View, block: Hash, judgement: Judgement): boolean {
  const { own, notarization, proposals } = recordOf(state, view);
  return (
    isOpen(state, view) &&
    notarization?.vote.block === block &&
    certifiedBlock(state, view) === block &&
    own.finalize === undefined &&
    !own.nullify &&
    (own.notarize === undefined || own.notarize === block) &&
    proposals.length < 2 &&
    judgement.status === "valid"
  );
}

/** SAFE-4: never after `finalize` in the same view (S3). `nullify` after `notarize` is allowed. */
export function mayNullify(state: State, view: View): boolean {
  const { own } = recordOf(state, view);
  return isOpen(state, view) && view <= state.view && own.finalize === undefined && !own.nullify;
}
