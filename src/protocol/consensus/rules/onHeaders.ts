import type { Hash } from "../../../base/crypto/hash.ts";
import * as Header from "../../Header.ts";
import { persist, reject, type Draft } from "../draft.ts";
import { holdHeader, missingAncestor } from "../finality.ts";
import type { HeadersReceived } from "../input.ts";
import { headerOf, HEADERS_MAX, recordOf, type State } from "../state.ts";

/** FETCH-3: keeps the missing headers and their ancestors, and refuses all others. */
export function onHeaders(draft: Draft, input: HeadersReceived): void {
  const wanted = wantedHeaders(draft.state);
  const { height: anchorHeight } = draft.state.anchor.header;
  const descending = [...input.headers].sort((a, b) => Number(b.height - a.height));
  for (const header of descending) {
    const hash = Header.hash(header);
    const isWithin = header.height - anchorHeight <= HEADERS_MAX;
    const height = wanted.get(hash);
    if (height === undefined || (height !== "any" && height !== header.height) || !isWithin) {
      reject(draft, input.from, { code: "unwanted", what: `header ${String(header.height)}` });
      continue;
    }
    persist(draft, { type: "header", header }, false);
    holdHeader(draft, header);
    wanted.delete(hash);
    const isLinked = header.height <= anchorHeight + 1n || draft.state.blocks.has(header.parent);
    if (!isLinked) wanted.set(header.parent, header.height - 1n);
  }
}

/** The missing headers of blocks with a certificate, and of the ancestors of these blocks and of the current proposal. */
function wantedHeaders(state: State): Map<Hash, bigint | "any"> {
  const wanted = new Map<Hash, bigint | "any">();
  const walked = new Set<Hash>();
  const [current] = recordOf(state, state.view).proposals;
  const tips = current === undefined ? [] : [Header.hash(current.header)];
  for (const { notarization, finalization } of state.views.above(state.anchorView)) {
    for (const certificate of [notarization, finalization]) {
      if (certificate === undefined) continue;
      const { block } = certificate.vote;
      if (headerOf(state, block) === undefined) wanted.set(block, "any");
      tips.push(block);
    }
  }
  for (const tip of tips) {
    const gap = missingAncestor(state, tip, walked);
    if (gap !== undefined) wanted.set(gap.block, gap.height);
  }
  return wanted;
}
