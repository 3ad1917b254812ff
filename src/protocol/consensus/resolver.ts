import type { Hash } from "../../base/crypto/hash.ts";
import * as Header from "../Header.ts";
import { Height, type View } from "../scalars.ts";
import { parentHintFor, baseFor, judge } from "./ancestry.ts";
import type { Context } from "./context.ts";
import { emit, update, type Draft } from "./draft.ts";
import { missingAncestor } from "./finality.ts";
import { leaderOf } from "./leader.ts";
import type { Want, FetchRequest } from "./output.ts";
import { FETCHES_MAX, openRecords, recordOf, type State } from "./state.ts";

/** FETCH-1: lists all missing data, most urgent first. The list is recomputed after every state change. */
function missingData(context: Context, state: State): ReadonlyMap<string, FetchRequest> {
  const found = new Map<string, FetchRequest>();
  const add = (want: Want, view: View): void => {
    const key = keyOf(want);
    if (found.size < FETCHES_MAX && !found.has(key)) found.set(key, { want, first: leaderOf(context, view) });
  };
  if (state.phase !== "running") return found;
  needsOfFinality(state, add);
  needsOfCurrentView(context, state, add);
  needsOfNotarized(context, state, add);
  return found;
}

type Add = (want: Want, view: View) => void;

function needsOfFinality(state: State, add: Add): void {
  const { unlinked } = state;
  if (unlinked === undefined) return;
  const { view, block } = unlinked.vote;
  if (!state.blocks.has(block)) add({ type: "view", epoch: state.epoch, view }, view);
  else addAncestors(state, block, view, add);
}

function addAncestors(state: State, block: Hash, view: View, add: Add, walked?: Set<Hash>): void {
  const gap = missingAncestor(state, block, walked);
  if (gap === undefined) return;
  const above = state.anchor.header.height;
  add({ type: "ancestors", block: gap.block, height: Height(gap.height), above }, view);
}

function needsOfCurrentView(context: Context, state: State, add: Add): void {
  const { view } = state;
  const [first] = recordOf(state, view).proposals;
  if (first !== undefined && recordOf(state, view).own.notarize === undefined) {
    const judgement = judge(context, state, view, first.header, first.parentView);
    if (judgement.status === "missing") {
      for (const want of judgement.wants) add(want, view);
      addAncestors(state, Header.hash(first.header), view, add);
    }
  }
  // Fetch this even if another member leads. If the node waited for its own turn, the view would end before it could
  // try a second peer.
  const base = baseFor(state, view);
  if (base.status === "missing") for (const want of base.wants) add(want, view);
}

/** The headers of notarized blocks, and everything that this node needs before it can finalize them. */
function needsOfNotarized(context: Context, state: State, add: Add): void {
  const walked = new Set<Hash>();
  for (const record of openRecords(state)) {
    const { view, notarization } = record;
    if (notarization === undefined) continue;
    const { block: hash } = notarization.vote;
    const block = state.blocks.get(hash);
    if (block === undefined) {
      add({ type: "view", epoch: state.epoch, view }, view);
      continue;
    }
    addAncestors(state, hash, view, add, walked);
    if (block.verdict !== "valid" || record.own.finalize !== undefined || record.own.nullify) continue;
    const judgement = judge(context, state, view, block.header, parentHintFor(record, hash));
    if (judgement.status === "missing") for (const want of judgement.wants) add(want, view);
  }
}

/** FETCH-2: emits `fetch` whenever the list of missing data changes. */
export function reconcileWants(draft: Draft): void {
  const known = draft.state.wants;
  const wants = missingData(draft.context, draft.state);
  if (wants.size === known.size && [...wants.keys()].every((key) => known.has(key))) return;
  update(draft, { wants });
  emit(draft, { type: "fetch", wants: [...wants.values()] });
}

/** Identifies a missing item, for deduplication. */
export function keyOf(want: Want): string {
  switch (want.type) {
    case "view":
      return `view ${String(want.view)}`;
    case "ancestors":
      return `ancestors ${want.block}`;
  }
}
