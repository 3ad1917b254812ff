import type { Registry } from "@prometheus-io/client";

import type { Clock } from "../../base/runtime/clock.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import type { Health, NodeStatus } from "../../protocol/api/health.ts";
import type { Versions } from "../../protocol/api/upgradeViews.ts";
import * as Header from "../../protocol/Header.ts";
import type { Height } from "../../protocol/scalars.ts";
import type { Core } from "../core/core.ts";
import { LONG_POLL_MS, type NodeLink, type Reports } from "../gateway/link.ts";
import type { FinalBlocks } from "../sync/blockWriter.ts";

/** The maximum number of evidence entries per response. */
const EVIDENCE_MAX = 100;
/** How many finalizations stay in memory, so that a busy gateway does not have to read and hash their payloads. */
const RECENT_MAX = 16;
/** While blocks keep coming, reports are repeated for this long. They take more work than a small block does. */
export const REPORTS_MS = 250;

/** The node's side of the channel to its gateway. */
export function createNodeLink(
  core: Core,
  clock: Clock,
  registry: Registry,
  health: (status: NodeStatus) => Health,
  versions: () => Versions,
): NodeLink & { close(): void } {
  let recent: readonly FinalBlocks[] = [];
  let last: { readonly reports: Reports; readonly atMs: number } | undefined;
  const nextBlock = new Notifier();
  const close = core.onFinal((final) => {
    // After a resume, the earlier entries may belong to the abandoned branch.
    const newest = recent.at(-1)?.blocks.at(-1)?.header;
    const isContinued = newest !== undefined && final.blocks[0]?.header.parent === Header.hash(newest);
    recent = isContinued ? [...recent, final].slice(-RECENT_MAX) : [final];
    nextBlock.notify();
  });

  /** The newest blocks are in memory, and may not be stored yet. */
  async function blocksFrom(from: Height): Promise<FinalBlocks> {
    return recent.find(({ blocks }) => blocks.some(({ header }) => header.height === from)) ?? core.finalBlocks(from);
  }

  return {
    poll: async (from, evidence) => {
      let found = await blocksFrom(from);
      if (found.blocks.length === 0) {
        await nextBlock.wait({ timeout: { clock, ms: LONG_POLL_MS } });
        found = await blocksFrom(from);
      }
      const entries = await core.evidence(evidence, EVIDENCE_MAX);
      // Reuse the last reports only if the node was healthy and blocks are still arriving.
      const isFresh = found.blocks.length > 0 && last?.reports.health.problems.length === 0;
      if (last === undefined || !isFresh || clock.monotonicMs() - last.atMs >= REPORTS_MS) {
        const resume = await core.resume();
        const reports = { health: health(core.status()), resume, upgrades: core.upgrades(), versions: versions() };
        last = { reports, atMs: clock.monotonicMs() };
      }
      return { ...found, evidence: entries, status: core.status(), ...last.reports };
    },
    submit: (transaction, sender) => core.submit(transaction, sender),
    submitBatch: (batch, sender) => core.submitBatch(batch, sender),
    committee: (id) => core.committee(id),
    restorePayload: (height) => core.restorePayload(height),
    recordProof: (height) => core.recordProof(height),
    sealingKeys: (committee) => core.sealingKeys(committee),
    metrics: () => registry.metrics(),
    close,
  };
}
