import { FIRST_VIEW, type View } from "../scalars.ts";
import { verified } from "../Verified.ts";
import type { Vote } from "../Vote.ts";
import { refuseCertificate } from "./admission.ts";
import { admitCertificate } from "./certificates.ts";
import type { Context } from "./context.ts";
import { addBlock, draftOf, noteOwnVote, update, updateBlock, updateView, type Draft } from "./draft.ts";
import { isInReach } from "./finality.ts";
import type { Anchor } from "./input.ts";
import type { JournalRecord } from "./output.ts";
import { initial, PROPOSALS_MAX, recordOf, type State } from "./state.ts";

/**
 * REC-1: rebuilds the state in which an epoch starts or continues. `anchor` is the latest stored block, and `records`
 * is this epoch's journal. The journal contains every vote that this node may have signed, so the node never
 * contradicts one.
 */
export function recover(context: Context, anchor: Anchor, records: readonly JournalRecord[]): State {
  const draft = draftOf(context, initial(context, anchor), 0);
  for (const record of records) replay(draft, record);
  const { state } = draft;
  // Certificates will advance the node to the right view, but it must never start below a view in which it has voted.
  const votedIn = state.views.sorted.filter(({ own }) => own.notarize !== undefined || own.nullify);
  const view = votedIn.reduce((highest, record) => (record.view > highest ? record.view : highest), state.view);
  return { ...state, view };
}

function replay(draft: Draft, record: JournalRecord): void {
  switch (record.type) {
    case "vote":
      replayVote(draft, record.vote);
      return;
    case "certificate":
      if (refuseCertificate(draft.context, draft.state, record.certificate) === undefined) {
        admitCertificate(draft, verified(record.certificate));
      }
      return;
    case "proposal": {
      const { epoch, view, header } = record.proposal;
      const { proposals } = recordOf(draft.state, view);
      if (!isOpen(draft, epoch, view) || proposals.length >= PROPOSALS_MAX) return;
      updateView(draft, view, { proposals: [...proposals, record.proposal] });
      if (isInReach(draft.state, view, header)) addBlock(draft, header);
      return;
    }
    case "proposed": {
      const { epoch, view, header, parentView } = record;
      if (!isOpen(draft, epoch, view)) return;
      updateView(draft, view, { proposed: { header, parentView }, build: "answered" });
      addBlock(draft, header);
      return;
    }
    case "header":
      if (record.header.epoch === draft.state.epoch) addBlock(draft, record.header);
      return;
    case "verdict":
      if (record.epoch === draft.state.epoch) updateBlock(draft, record.block, { verdict: record.verdict });
  }
}

function replayVote(draft: Draft, vote: Vote): void {
  if (!isOpen(draft, vote.epoch, vote.view)) return;
  noteOwnVote(draft, vote);
  update(draft, { view: vote.kind !== "finalize" && vote.view > draft.state.view ? vote.view : draft.state.view });
}

function isOpen(draft: Draft, epoch: bigint, view: View): boolean {
  return epoch === draft.state.epoch && view >= FIRST_VIEW && view > draft.state.anchorView;
}
