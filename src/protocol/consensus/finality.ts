import type { Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import type { Finalization } from "../Certificate.ts";
import * as Header from "../Header.ts";
import type { View } from "../scalars.ts";
import type { Verified } from "../Verified.ts";
import { declareFork } from "./certificates.ts";
import { addBlock, emit, forgetViewsBelow, retainBlocks, update, type Draft } from "./draft.ts";
import { historyOf, oldestView, type State, type ViewRecord } from "./state.ts";

/** FIN-1: a finalized block and all its ancestors become final as soon as this node has all their headers. */
export function linkFinalization(draft: Draft): void {
  const { unlinked, phase } = draft.state;
  if (unlinked === undefined || phase !== "running") return;
  const chain = chainTo(draft.state, unlinked.vote.block);
  if (chain === undefined) return;
  if (chain === "contradicts") {
    declareFork(draft, draft.state.anchor.certificate, unlinked);
    return;
  }
  const stray = conflictingFinalization(draft.state, unlinked, chain);
  if (stray !== undefined) {
    declareFork(draft, stray, unlinked);
    return;
  }
  if (chain.length > 0) emit(draft, { type: "finalized", headers: chain, certificate: unlinked });
  moveAnchor(draft, chain.at(-1) ?? draft.state.anchor.header, unlinked);
}

/** Keeps a header that this node needs. If it is final but not above the newest final block, this is a fork (ACC-2). */
export function holdHeader(draft: Draft, header: Header.Header): void {
  const { unlinked, anchor } = draft.state;
  const isLow = header.height <= anchor.header.height && Header.hash(header) !== Header.hash(anchor.header);
  if (isLow && unlinked?.vote.block === Header.hash(header)) declareFork(draft, anchor.certificate, unlinked);
  else addBlock(draft, header);
}

/**
 * FIN-3: makes `header` the latest final block. Everything older is pruned, except for votes, which are kept for
 * `voteWindow` views. A handover ends the epoch (EPOCH-1).
 */
function moveAnchor(draft: Draft, header: Header.Header, certificate: Verified<Finalization>): void {
  const history = expectPresent(historyOf(draft.state, Header.hash(header)), "the history of a final block");
  const anchor = { header, history, certificate };
  const anchorView = certificate.vote.view;
  update(draft, { anchor, anchorView, unlinked: undefined, failures: 0, progressAtMs: draft.nowMs });
  forget(draft);
  draft.isDirty = true;
  if (!Header.isHandover(header)) return;
  update(draft, { phase: "ended" });
  const { epoch } = draft.state;
  emit(draft, { type: "epoch-ended", epoch, nextCommittee: header.nextCommittee, handover: header, certificate });
}

function forget(draft: Draft): void {
  forgetViewsBelow(draft, oldestView(draft.context, draft.state));
  const { anchor, views, anchorView } = draft.state;
  const needed = new Set<Hash>();
  for (const record of views.above(anchorView)) {
    for (const block of blocksNamed(record)) addWithAncestors(draft.state, block, needed);
  }
  retainBlocks(draft, (hash, { header }) => header.height > anchor.header.height && needed.has(hash));
}

function blocksNamed(record: ViewRecord): Hash[] {
  const { notarization, finalization, proposals, proposed } = record;
  const certified = [notarization?.vote.block, finalization?.vote.block].filter((block) => block !== undefined);
  const headers = [
    ...proposals.map((proposal) => proposal.header),
    ...(proposed === undefined ? [] : [proposed.header]),
  ];
  return [...certified, ...headers.map(Header.hash)];
}

/** Adds `block` and its known ancestors to `needed`. */
function addWithAncestors(state: State, block: Hash, needed: Set<Hash>): void {
  let at = block;
  while (!needed.has(at)) {
    needed.add(at);
    const header = state.blocks.get(at)?.header;
    if (header === undefined) return;
    at = header.parent;
  }
}

/**
 * The headers from the newest final block up to `block`. Undefined if one is missing, and "contradicts" if `block` is on
 * another branch.
 */
function chainTo(state: State, block: Hash): Header.Header[] | "contradicts" | undefined {
  const { header: anchor } = state.anchor;
  const anchorHash = Header.hash(anchor);
  const chain: Header.Header[] = [];
  for (let at = block; at !== anchorHash;) {
    const header = state.blocks.get(at)?.header;
    if (header === undefined) return undefined;
    if (header.height <= anchor.height + 1n && header.parent !== anchorHash) return "contradicts";
    chain.push(header);
    at = header.parent;
  }
  return chain.reverse();
}

/** Finds an older finalization of a block outside `chain`, which would prove a fork. */
function conflictingFinalization(
  state: State,
  newest: Finalization,
  chain: readonly Header.Header[],
): Verified<Finalization> | undefined {
  const hashes = new Set(chain.map(Header.hash));
  for (const { view, finalization } of state.views.above(state.anchorView)) {
    if (finalization === undefined || view > newest.vote.view) continue;
    if (!hashes.has(finalization.vote.block)) return finalization;
  }
  return undefined;
}

/** A missing header between the newest final block and a newer one. */
export interface Gap {
  readonly block: Hash;
  readonly height: bigint;
}

/**
 * FETCH-1: finds the newest ancestor of `block` whose header is missing. `walked` contains the blocks that earlier
 * calls visited, so each branch is traversed only once.
 */
export function missingAncestor(state: State, block: Hash, walked = new Set<Hash>()): Gap | undefined {
  const anchorHeight = state.anchor.header.height;
  for (let hash = block; !walked.has(hash);) {
    walked.add(hash);
    const held = state.blocks.get(hash);
    if (held === undefined || held.history !== undefined || held.header.height <= anchorHeight + 1n) return undefined;
    const { parent, height } = held.header;
    if (!state.blocks.has(parent)) return { block: parent, height: height - 1n };
    hash = parent;
  }
  return undefined;
}

/**
 * FETCH-3: every block needs its own view, so since the latest final block there cannot have been more blocks than
 * views. Without this check, a leader could invent an endless chain of ancestors.
 */
export function isInReach({ anchor, anchorView }: State, view: View, header: Header.Header): boolean {
  return header.height - anchor.header.height <= view - anchorView;
}
