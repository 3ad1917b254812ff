import type * as z from "zod";

import type { Hash } from "../../src/base/crypto/hash.ts";
import type * as Wire from "../../src/protocol/api/wire.ts";
import type { ClusterConfig } from "../../src/protocol/ClusterConfig.ts";
import type * as Evidence from "../../src/protocol/Evidence.ts";
import type { Header } from "../../src/protocol/Header.ts";
import type { NamespaceBlock } from "../../src/protocol/lightclient/confirmation.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import type { Path } from "../../src/protocol/lightclient/proofs.ts";
import type { CommitteeId, Epoch, Height, NamespaceId } from "../../src/protocol/scalars.ts";

/** A resume with a quorum's signature, and the header of its block. */
export type CertifiedResume = z.output<typeof Wire.resume>;

export interface EvidenceItem {
  readonly number: number;
  readonly evidence: Evidence.Evidence;
}

/** A block and its inclusion proof in the history of a head block. The proof is empty for the head itself. */
export interface Ancestor {
  readonly header: Header;
  readonly path: Path;
}

/**
 * The network's nodes. Each method rejects if no node responds. The relayer need not trust them, as L1 checks
 * everything.
 */
export interface Nodes {
  /** The nodes' newest final blocks, without duplicates, the highest first. */
  newest(): Promise<readonly FinalizedHeader[]>;
  /**
   * Handovers from `committee` to another one, in `epoch` or later. There is at most one, unless the committee was dishonest.
   */
  changes(committee: CommitteeId, epoch: Epoch): Promise<readonly FinalizedHeader[]>;
  /** Each node's first handover to another committee, in `epoch` or later, that is above both values. The lowest first. */
  nextChanges(after: Pick<Header, "committee" | "height">, epoch: Epoch): Promise<readonly FinalizedHeader[]>;
  /** The blocks at this height that have a certificate of their own, as every handover does. */
  finalizedAt(height: Height): Promise<readonly FinalizedHeader[]>;
  /** A whole namespace of a block, with a valid proof; undefined if no node has it. */
  namespaceIn(header: Header, namespace: NamespaceId): Promise<NamespaceBlock | undefined>;
  /** The cluster config with this genesis hash; undefined if no node serves it. */
  cluster(genesisHash: Hash): Promise<ClusterConfig | undefined>;
  /** Resumes that L1 has not applied. The first one supersedes the others. */
  resumes(): Promise<readonly CertifiedResume[]>;
  /** The block at `height` in the history of `head`, with a valid proof; undefined if no node has it. */
  inHistory(height: Height, head: Header): Promise<Ancestor | undefined>;
  /** Fetches each node's evidence, starting at that node's cursor in `from`. */
  evidence(from: ReadonlyMap<string, number>): Promise<readonly (EvidenceItem & { readonly node: string })[]>;
}

/** Returns the ancestor of `head` at `height`, or undefined if `head` is lower or no node has the block. */
export async function ancestorOf(
  head: Header,
  height: Height,
  nodes: Pick<Nodes, "inHistory">,
): Promise<Ancestor | undefined> {
  if (head.height === height) return { header: head, path: [] };
  return head.height > height ? nodes.inHistory(height, head) : undefined;
}
