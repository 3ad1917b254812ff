import { unreachable } from "../../../base/runtime/assert.ts";
import { castNullify } from "../cast.ts";
import { emit, update, type Draft } from "../draft.ts";
import type { Timer, TimerFired } from "../input.ts";
import { repeatEverything, retry } from "../pacemaker.ts";
import { recordOf } from "../state.ts";

/** Consensus never cancels a timer, so each function checks first whether its timer still matters. */
export function onTimer(draft: Draft, input: TimerFired): void {
  const { timer } = input;
  if (timer.epoch !== draft.state.epoch || draft.state.phase !== "running") return;
  switch (timer.kind) {
    case "leader":
      onLeaderTimer(draft, timer);
      return;
    case "advance":
      if (timer.view === draft.state.view) castNullify(draft, timer.view);
      return;
    case "retry":
      onRetryTimer(draft, timer);
      return;
    case "standstill":
      onStandstillTimer(draft, timer);
      return;
    default:
      unreachable(timer, "timer");
  }
}

type ViewTimer = Extract<Timer, { kind: "leader" | "retry" | "advance" }>;

/** VIEW-1: nullifies the view if no proposal has arrived. */
function onLeaderTimer(draft: Draft, timer: ViewTimer): void {
  const { view } = draft.state;
  const { proposals, proposed } = recordOf(draft.state, view);
  if (timer.view === view && proposals.length === 0 && proposed === undefined) castNullify(draft, view);
}

/** VIEW-5: rebroadcasts votes until the view ends. */
function onRetryTimer(draft: Draft, timer: ViewTimer): void {
  if (timer.view !== draft.state.view) return;
  retry(draft);
  emit(draft, { type: "set-timer", timer, delayMs: draft.context.tuning.retryMs });
}

/** VIEW-6: rebroadcasts everything after each `standstillMs` without progress. */
function onStandstillTimer(draft: Draft, timer: Timer): void {
  const { standstillMs } = draft.context.tuning;
  const idleMs = draft.nowMs - draft.state.progressAtMs;
  const isIdle = idleMs >= standstillMs;
  if (isIdle) {
    repeatEverything(draft);
    update(draft, { progressAtMs: draft.nowMs });
  }
  emit(draft, { type: "set-timer", timer, delayMs: Math.ceil(isIdle ? standstillMs : standstillMs - idleMs) });
}
