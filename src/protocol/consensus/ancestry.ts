import type { Hash } from "../../base/crypto/hash.ts";
import * as Header from "../Header.ts";
import type { History } from "../History.ts";
import { View } from "../scalars.ts";
import type { Context } from "./context.ts";
import { chainFault, formFault, isHandoverOf, isReproposal, type HeaderFault } from "./headerRules.ts";
import type { Want } from "./output.ts";
import {
  certifiedBlock,
  FETCHES_MAX,
  headerOf,
  HEADERS_MAX,
  historyOf,
  isNullified,
  recordOf,
  type State,
  type ViewRecord,
} from "./state.ts";

/**
 * SAFE-5: whether `header` may be the block of `view`. Its parent must be certified or finalized in an earlier view u, and
 * every view between u and `view` must be nullified. This node must have stored the certificates that prove it.
 */
export type Judgement =
  /** `parentView` is u. For a handover that is proposed again, `parent` is the handover itself. */
  | { readonly status: "valid"; readonly parentView: View; readonly parent: Header.Header }
  | { readonly status: "invalid"; readonly fault: HeaderFault }
  /** Data is missing. `wants` lists what to fetch, and is empty if the node can only wait. */
  | { readonly status: "missing"; readonly wants: readonly Want[] };

/** `parentHint` is the parent view from the proposal. It is unsigned, and only narrows the search for missing data. */
export function judge(
  context: Context,
  state: State,
  view: View,
  header: Header.Header,
  parentHint: View | undefined,
): Judgement {
  const form = formFault(context, view, header);
  if (form !== undefined) return { status: "invalid", fault: form };
  // BOUND-4: a member that rejoins must be able to hold all headers up to this block.
  if (header.height - state.anchor.header.height > HEADERS_MAX) return { status: "missing", wants: [] };
  const again = isReproposal(context, view, header);
  const parentHash = again ? Header.hash(header) : header.parent;
  const chain = again ? undefined : judgeChain(context, state, header);
  if (chain?.status === "invalid") return chain;
  const gap = findParentView(state, view, parentHash, parentHint);
  if (gap.status === "missing") return gap;
  const parent = headerOf(state, parentHash);
  if (parent === undefined || chain?.status === "missing") return { status: "missing", wants: [] };
  return { status: "valid", parentView: gap.parentView, parent };
}

/** PROP-5 and HAND-1. Undefined if `header` follows its parent correctly. */
function judgeChain(context: Context, state: State, header: Header.Header): Judgement | undefined {
  const parent = headerOf(state, header.parent);
  const history: History | undefined = historyOf(state, header.parent);
  if (parent === undefined || history === undefined) return { status: "missing", wants: [] };
  if (isHandoverOf(context, parent)) {
    return { status: "invalid", fault: { code: "beyond-handover", given: header.height, handover: parent.height } };
  }
  const fault = chainFault(header, parent, history);
  return fault === undefined ? undefined : { status: "invalid", fault };
}

type ParentSearch =
  | { readonly status: "found"; readonly parentView: View }
  | { readonly status: "missing"; readonly wants: readonly Want[] };

/**
 * Walks back from `view` across nullified views to the one in which `block` is certified or finalized. A view can have
 * both a nullification and a notarization, so a nullified view may still be the parent's. Its notarization is fetched
 * if `parentHint` names that view or is undefined.
 */
function findParentView(state: State, view: View, block: Hash, parentHint: View | undefined): ParentSearch {
  const wants: Want[] = [];
  const doubtful: Want[] = [];
  for (let at = view - 1n; at >= state.anchorView && wants.length < FETCHES_MAX; at--) {
    const below = View(at);
    if (certifiedBlock(state, below) === block) {
      return wants.length === 0 ? { status: "found", parentView: below } : { status: "missing", wants };
    }
    // The parent cannot be below the newest final block.
    if (below === state.anchorView) break;
    const { notarization } = recordOf(state, below);
    if (notarization?.vote.block === block) return { status: "missing", wants };
    const want: Want = { type: "view", epoch: state.epoch, view: below };
    if (!isNullified(state, below)) wants.push(want);
    else if (notarization === undefined && (parentHint === undefined || below === parentHint)) doubtful.push(want);
    if (wants.length > 0 && (parentHint === undefined || below <= parentHint)) break;
  }
  return { status: "missing", wants: [...wants, ...doubtful].slice(0, FETCHES_MAX) };
}

/** PROP-1: the block on which the leader of a view builds. */
export type Base =
  | { readonly status: "found"; readonly parentView: View; readonly parent: Header.Header; readonly history: History }
  | { readonly status: "missing"; readonly wants: readonly Want[] };

/** Finds the highest certified or finalized view below `view`. All views between the two must be nullified. */
export function baseFor(state: State, view: View): Base {
  for (let at = view - 1n; at >= state.anchorView; at--) {
    const below = View(at);
    const block = certifiedBlock(state, below);
    if (block !== undefined) {
      const parent = headerOf(state, block);
      const history = historyOf(state, block);
      if (parent === undefined || history === undefined) return { status: "missing", wants: [] };
      return { status: "found", parentView: below, parent, history };
    }
    if (!isNullified(state, below)) {
      return { status: "missing", wants: [{ type: "view", epoch: state.epoch, view: below }] };
    }
  }
  return { status: "missing", wants: [] };
}

/** The parent view that the proposal of `block` names, if there is one. */
export function parentHintFor(record: ViewRecord, block: Hash): View | undefined {
  return record.proposals.find(({ header }) => Header.hash(header) === block)?.parentView;
}
