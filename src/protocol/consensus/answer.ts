import type { Certificate } from "../Certificate.ts";
import type { Header } from "../Header.ts";
import type { Proposal } from "../Proposal.ts";
import type { View } from "../scalars.ts";
import { certificatesOf } from "./evidence.ts";
import type { State } from "./state.ts";

/** What this node has in memory about one view. */
export interface ViewAnswer {
  readonly certificates: readonly Certificate[];
  readonly proposals: readonly Proposal[];
  /** The headers of the blocks that the certificates name. */
  readonly headers: readonly Header[];
}

/** FETCH-4: serves a request for a view after the latest final block. Older views are served from the store. */
export function answerView(state: State, view: View): ViewAnswer {
  const record = state.views.get(view);
  if (record === undefined) return { certificates: [], proposals: [], headers: [] };
  const certificates = certificatesOf(record);
  const blocks = new Set([record.notarization?.vote.block, record.finalization?.vote.block]);
  const headers = [...blocks].flatMap((block) => {
    const header = block === undefined ? undefined : state.blocks.get(block)?.header;
    return header === undefined ? [] : [header];
  });
  return { certificates, proposals: record.proposals, headers };
}
