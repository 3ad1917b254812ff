import { View } from "../scalars.ts";
import { baseFor } from "./ancestry.ts";
import { repeatVotes } from "./cast.ts";
import { isQuorum, type Context } from "./context.ts";
import { emit, update, type Draft } from "./draft.ts";
import { certificatesOf } from "./evidence.ts";
import { leaderOf } from "./leader.ts";
import {
  certifiedBlock,
  entryCertificate,
  openRecords,
  recordOf,
  REPEAT_VIEWS_MAX,
  type State,
  type ViewRecord,
} from "./state.ts";

/** VIEW-4: whether this node may leave a view. */
function isLeavable(state: State, record: ViewRecord): boolean {
  if (record.nullification !== undefined || record.finalization !== undefined) return true;
  return record.notarization !== undefined && certifiedBlock(state, record.view) === record.notarization.vote.block;
}

/** VIEW-4: enters the view after the highest one that may be left. */
export function advanceView(draft: Draft): void {
  const { state } = draft;
  if (state.phase !== "running") return;
  let next = BigInt(state.view);
  if (state.anchorView >= next) next = state.anchorView + 1n;
  for (const record of openRecords(state)) {
    if (record.view >= next && isLeavable(state, record)) next = record.view + 1n;
  }
  if (state.unlinked !== undefined && state.unlinked.vote.view >= next) next = state.unlinked.vote.view + 1n;
  if (next === state.view) return;
  const left = recordOf(state, state.view);
  judgeLeader(draft, left);
  const hasFailed = left.finalization === undefined && (left.nullification !== undefined || left.own.nullify);
  update(draft, { failures: hasFailed ? state.failures + 1 : state.failures });
  enterView(draft, View(next));
}

/** After a failure, a leader is skipped for `skipTimeoutMs` times this factor. */
const DISTRUST = 4;
/** The pause doubles with each further failure, up to this many times. */
const DOUBLINGS_MAX = 5;

/**
 * VIEW-8: a leader whose view failed is skipped for some time. Otherwise, a member that votes but never proposes would delay
 * every view that it leads.
 */
function judgeLeader(draft: Draft, { view, nullification, notarization, finalization }: ViewRecord): void {
  const { context, state, nowMs } = draft;
  const leader = leaderOf(context, view);
  const before = state.distrusted.get(leader);
  const distrusted = new Map(state.distrusted);
  if (finalization !== undefined || notarization !== undefined) {
    if (!distrusted.delete(leader)) return;
  } else {
    // Do not count a skipped view as the leader's failure.
    if (nullification === undefined || (before !== undefined && nowMs < before.untilMs)) return;
    const failures = (before?.failures ?? 0) + 1;
    const pauseMs = DISTRUST * context.config.skipTimeoutMs * 2 ** Math.min(failures - 1, DOUBLINGS_MAX);
    distrusted.set(leader, { failures, untilMs: nowMs + pauseMs });
  }
  update(draft, { distrusted });
}

/** VIEW-1: sets the timers of a view. They fire at once if the leader is skipped (VIEW-2, VIEW-8). */
export function enterView(draft: Draft, view: View): void {
  update(draft, { view, progressAtMs: draft.nowMs });
  draft.isDirty = true;
  const { context, state } = draft;
  const { epoch } = state;
  const leader = leaderOf(context, view);
  const { leaderMs, advanceMs } = shouldSkipLeader(context, state, draft.nowMs, leader)
    ? { leaderMs: 0, advanceMs: 0 }
    : timeouts(context, state);
  emit(draft, { type: "enter-view", epoch, view, leader });
  emit(draft, { type: "set-timer", timer: { kind: "leader", epoch, view }, delayMs: leaderMs });
  emit(draft, { type: "set-timer", timer: { kind: "advance", epoch, view }, delayMs: advanceMs });
  emit(draft, { type: "set-timer", timer: { kind: "retry", epoch, view }, delayMs: context.tuning.retryMs });
}

/** VIEW-3: timeouts grow with every failed view since the last finalization, up to a limit. */
export function timeouts(context: Context, state: State): { readonly leaderMs: number; readonly advanceMs: number } {
  const { deltaMs, timeoutGrowthPercent, timeoutMaxMs } = context.config;
  const growth = Math.min((timeoutGrowthPercent / 100) ** state.failures, timeoutMaxMs / (3 * deltaMs));
  return { leaderMs: Math.floor(2 * deltaMs * growth), advanceMs: Math.floor(3 * deltaMs * growth) };
}

/**
 * VIEW-2, VIEW-8: returns whether to skip `leader` because it is silent or has recently failed. It is skipped only if
 * the members without that problem form a quorum.
 */
export function shouldSkipLeader(context: Context, state: State, nowMs: number, leader: number): boolean {
  if (leader === context.seat) return false;
  const isHeard = (seat: number): boolean =>
    seat === context.seat || nowMs - (state.lastHeardMs[seat] ?? 0) <= context.config.skipTimeoutMs;
  const isTrusted = (seat: number): boolean => nowMs >= (state.distrusted.get(seat)?.untilMs ?? 0);
  const heard = [...context.committee.members.keys()].filter(isHeard);
  if (!isHeard(leader)) return isQuorum(context, heard);
  return !isTrusted(leader) && isQuorum(context, heard.filter(isTrusted));
}

/** VIEW-2: notes that this node has heard from a member. */
export function hear(draft: Draft, member: number): void {
  if (draft.state.lastHeardMs[member] === draft.nowMs) return;
  update(draft, { lastHeardMs: draft.state.lastHeardMs.with(member, draft.nowMs) });
}

/**
 * VIEW-5: rebroadcasts the certificate that started this view, and this node's votes in three views: the current one,
 * the previous one, and that of the latest certified block. That block is the only one that can become final while the
 * chain is stalled.
 */
export function retry(draft: Draft): void {
  const { state } = draft;
  const certificate = entryCertificate(state, state.view);
  if (certificate !== undefined) emit(draft, { type: "broadcast-certificate", certificate });
  const base = baseFor(state, state.view);
  const views = new Set([state.view - 1n, state.view]);
  const repeated = base.status === "found" ? new Set([base.parentView, ...views]) : views;
  for (const view of repeated) if (view > state.anchorView) repeatVotes(draft, View(view));
}

/** VIEW-6: rebroadcasts the latest finalization, and the votes and certificates of all later views. */
export function repeatEverything(draft: Draft): void {
  const { state } = draft;
  const latest = state.unlinked ?? state.anchor.certificate;
  if (latest?.vote.epoch === state.epoch) emit(draft, { type: "broadcast-certificate", certificate: latest });
  const records = openRecords(state).sort((a, b) => Number(a.view - b.view));
  for (const record of records.slice(-REPEAT_VIEWS_MAX)) {
    for (const certificate of certificatesOf(record)) emit(draft, { type: "broadcast-certificate", certificate });
    repeatVotes(draft, record.view);
  }
}
