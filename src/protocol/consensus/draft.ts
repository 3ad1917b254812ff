import type { Hash } from "../../base/crypto/hash.ts";
import * as Header from "../Header.ts";
import * as History from "../History.ts";
import type { View } from "../scalars.ts";
import type { Vote } from "../Vote.ts";
import type { Context } from "./context.ts";
import type { Peer } from "./input.ts";
import type { JournalRecord, Output } from "./output.ts";
import type { Rejection } from "./rejection.ts";
import { historyOf, recordOf, type Block, type Slot, type State, type ViewRecord } from "./state.ts";
import type { ViewRecords } from "./viewRecords.ts";

/** Accumulates the new state and the outputs during one `step`. The old state's maps are copied on first write. */
export interface Draft {
  readonly context: Context;
  readonly nowMs: number;
  readonly outputs: Output[];
  state: State;
  /** Set when the state changes, so that `settle` makes another pass. */
  isDirty: boolean;
  views: ViewRecords<ViewRecord> | undefined;
  blocks: Map<Hash, Block> | undefined;
  /** The vote slots that this draft copied last. No earlier state has them, so it may change them. */
  slots: Map<number, Slot> | undefined;
}

export function draftOf(context: Context, state: State, nowMs: number): Draft {
  return { context, nowMs, outputs: [], state, isDirty: false, views: undefined, blocks: undefined, slots: undefined };
}

export function emit(draft: Draft, output: Output): void {
  draft.outputs.push(output);
}

export function persist(draft: Draft, record: JournalRecord, sync: boolean): void {
  draft.outputs.push({ type: "persist", record, sync });
}

export function reject(draft: Draft, from: Peer | undefined, rejection: Rejection): void {
  draft.outputs.push({ type: "reject", from, rejection });
}

/** Changes the state, except for the views and the blocks, which have their own functions below. */
export function update(draft: Draft, change: Partial<Omit<State, "views" | "blocks">>): void {
  draft.state = { ...draft.state, ...change };
}

export function updateView(draft: Draft, view: View, change: Partial<Omit<ViewRecord, "view">>): void {
  const views = draft.views ?? ownViews(draft, draft.state.views.copy());
  views.set({ ...recordOf(draft.state, view), ...change });
}

/** Records that this node has cast a vote. */
export function noteOwnVote(draft: Draft, vote: Vote): void {
  const { own } = recordOf(draft.state, vote.view);
  const change = vote.kind === "nullify" ? { nullify: true } : { [vote.kind]: vote.block };
  updateView(draft, vote.view, { own: { ...own, ...change } });
}

export function forgetViewsBelow(draft: Draft, oldest: View): void {
  ownViews(draft, draft.state.views.from(oldest));
}

/** Adds a header, and computes the history of any descendants that were waiting for it. */
export function addBlock(draft: Draft, header: Header.Header): void {
  const hash = Header.hash(header);
  if (draft.state.blocks.has(hash) || header.height <= draft.state.anchor.header.height) return;
  const history = extend(draft, header);
  ownBlocks(draft).set(hash, { header, history, verdict: undefined, isCertifying: false });
  if (history !== undefined) completeHistories(draft);
  draft.isDirty = true;
}

export function updateBlock(draft: Draft, hash: Hash, change: Partial<Omit<Block, "header">>): void {
  const block = draft.state.blocks.get(hash);
  if (block !== undefined) ownBlocks(draft).set(hash, { ...block, ...change });
}

/** Forgets the blocks for which `keep` returns false. */
export function retainBlocks(draft: Draft, keep: (hash: Hash, block: Block) => boolean): void {
  const blocks = ownBlocks(draft);
  for (const [hash, block] of blocks) if (!keep(hash, block)) blocks.delete(hash);
}

function extend(draft: Draft, header: Header.Header): History.History | undefined {
  const below = historyOf(draft.state, header.parent);
  return below === undefined ? undefined : History.append(below, Header.hash(header));
}

/** Computes the history of blocks whose missing ancestor has arrived. */
function completeHistories(draft: Draft): void {
  const waiting = [...draft.state.blocks.values()].filter((block) => block.history === undefined);
  waiting.sort((a, b) => Number(a.header.height - b.header.height));
  for (const { header } of waiting) {
    const history = extend(draft, header);
    if (history !== undefined) updateBlock(draft, Header.hash(header), { history });
  }
}

function ownViews(draft: Draft, views: ViewRecords<ViewRecord>): ViewRecords<ViewRecord> {
  draft.views = views;
  draft.state = { ...draft.state, views };
  return views;
}

function ownBlocks(draft: Draft): Map<Hash, Block> {
  if (draft.blocks === undefined) {
    draft.blocks = new Map(draft.state.blocks);
    draft.state = { ...draft.state, blocks: draft.blocks };
  }
  return draft.blocks;
}
