import { assert } from "../../../base/runtime/assert.ts";
import * as Header from "../../Header.ts";
import { judge } from "../ancestry.ts";
import { castNullify, castProposal } from "../cast.ts";
import { addBlock, persist, reject, updateBlock, updateView, type Draft } from "../draft.ts";
import type { Built, BuildFailed, Certified, Checked } from "../input.ts";
import { leaderOf } from "../leader.ts";
import { openRecords, recordOf } from "../state.ts";

/** PROP-1: proposes the new block, if the view has not ended. */
export function onBuilt(draft: Draft, input: Built): void {
  const { view, header } = input;
  if (!awaitsBuild(draft, input)) return;
  updateView(draft, view, { build: "answered" });
  const judgement = judge(draft.context, draft.state, view, header, view);
  if (judgement.status === "invalid") assert(false, `this node built an invalid block: ${judgement.fault.code}`);
  addBlock(draft, header);
  if (judgement.status === "valid") castProposal(draft, view, header, judgement.parentView);
}

/** VIEW-7: a leader that cannot build a block nullifies its view immediately. */
export function onBuildFailed(draft: Draft, input: BuildFailed): void {
  if (!awaitsBuild(draft, input)) return;
  updateView(draft, input.view, { build: "answered" });
  castNullify(draft, input.view);
}

function awaitsBuild(draft: Draft, { epoch, view }: BuildFailed | Built): boolean {
  const { state } = draft;
  if (epoch !== state.epoch || state.phase !== "running" || view !== state.view) return false;
  return recordOf(state, view).build === "asked";
}

/** PROP-6: this node may now vote for the proposal. */
export function onChecked(draft: Draft, input: Checked): void {
  const { epoch, view, block } = input;
  if (epoch !== draft.state.epoch) return;
  const { proposals, check } = recordOf(draft.state, view);
  const [first] = proposals;
  if (check !== "asked" || first === undefined || Header.hash(first.header) !== block) return;
  updateView(draft, view, { check: "passed" });
  draft.isDirty = true;
}

/** NOTAR-3: a block's verdict never changes. */
export function onCertified(draft: Draft, input: Certified): void {
  const { epoch, block: hash, verdict } = input;
  const block = draft.state.blocks.get(hash);
  if (epoch !== draft.state.epoch || block === undefined || block.verdict !== undefined) return;
  persist(draft, { type: "verdict", epoch, block: hash, verdict }, false);
  updateBlock(draft, hash, { verdict });
  draft.isDirty = true;
  if (verdict === "valid") return;
  for (const { view, notarization } of openRecords(draft.state)) {
    if (notarization?.vote.block !== hash) continue;
    reject(draft, undefined, { code: "invalid-block", view, leader: leaderOf(draft.context, view) });
  }
}
