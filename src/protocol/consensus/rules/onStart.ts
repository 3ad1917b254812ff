import { emit, update, type Draft } from "../draft.ts";
import type { Start } from "../input.ts";
import { enterView, repeatEverything } from "../pacemaker.ts";

/** REC-1: enters the view recovered from the journal, and rebroadcasts this node's votes. */
export function onStart(draft: Draft, { unreachable = [] }: Start): void {
  const { context, nowMs } = draft;
  // VIEW-2: otherwise, a member that is down would cost a leader timeout in every epoch.
  const longAgoMs = nowMs - context.config.skipTimeoutMs - 1;
  const lastHeardMs = context.committee.members.map((_, seat) => (unreachable.includes(seat) ? longAgoMs : nowMs));
  update(draft, { lastHeardMs });
  enterView(draft, draft.state.view);
  repeatEverything(draft);
  const timer = { kind: "standstill", epoch: context.epoch } as const;
  emit(draft, { type: "set-timer", timer, delayMs: context.tuning.standstillMs });
}
