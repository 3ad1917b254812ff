import type { Hash } from "../../base/crypto/hash.ts";
import type { Batch } from "../Batch.ts";
import type * as Committee from "../Committee.ts";
import type * as Header from "../Header.ts";
import type { Key } from "../lookup/key.ts";
import type { FinalizedHeader } from "../lightclient/finalizedHeader.ts";
import type { NamespaceTable } from "../NamespaceTable.ts";
import type * as Payload from "../Payload.ts";
import type { CommitteeId, Epoch, Height, NamespaceId } from "../scalars.ts";
import type { Transaction } from "../Transaction.ts";
import type { Entry } from "../sealing/Roster.ts";
import type { RecordProof } from "../upgrades/recordProof.ts";
import type { Health, NodeStatus } from "./health.ts";
import type {
  BlockSummary,
  EvidenceEntry,
  Extent,
  FinalizationQuery,
  FinalizedBlock,
  Occurrence,
  Participation,
} from "./history.ts";
import type { PendingResume } from "./resume.ts";
import type { ActivityPeriod, EthereumIndexState } from "./search.ts";
import type { SubmitOutcome, TransactionPlace } from "./submission.ts";
import type { UpgradeStatus } from "./upgrades.ts";
import type { Versions } from "./upgradeViews.ts";

/** What the stream of batches needs. */
export interface BatchQueries {
  /** The transactions that are final, by their position in the packed hashes `leaves`. */
  places(
    namespace: NamespaceId,
    leaves: Uint8Array,
  ): ReadonlyMap<number, { readonly height: Height; readonly index: number }>;
  /** Resolves to one outcome for each envelope. `keys` has their keys. */
  submit(batch: Batch, keys: readonly Key[], sender: string): Promise<readonly SubmitOutcome[]>;
  /** Calls `listener` with every final block, in order. Returns an unsubscribe function. */
  watch(listener: (height: Height, contents: Payload.Contents) => void): () => void;
}

/** What explorers need. */
export interface SearchQueries {
  /** Where Crema's hash or an Ethereum hash occurs, earliest first. It lists pruned blocks only if there are no others. */
  locate(hash: Hash, namespace: NamespaceId | undefined): readonly Occurrence[];
  /** Finds a part of an OP Stack block by the id that the gateway derives from it. */
  locatePart(namespace: NamespaceId, id: Uint8Array): Occurrence | undefined;
  /** This first gives the index a moment to reach the newest block. */
  ethereumIndex(): Promise<EthereumIndexState>;
  /** In ascending order. Some may have been pruned. */
  namespaces(
    after: NamespaceId | undefined,
    limit: number,
  ): { readonly namespaces: readonly NamespaceId[]; readonly hasMore: boolean };
  /** The stored blocks that have transactions for a namespace, newest first. */
  heights(namespace: NamespaceId, before: Height | undefined, limit: number): readonly Height[];
  /** The last `count` periods, oldest first, without those that have no blocks. */
  activity(periodMs: bigint, count: number): readonly ActivityPeriod[];
}

/**
 * The data source behind the HTTP API, which adds proofs, pagination, JSON and limits. All blocks are final.
 * `undefined` means that an item never existed, is not final yet, or was pruned below `NodeStatus.oldestHeight`. A
 * promise rejects only if the node fails.
 */
export interface GatewayQueries {
  /** Offers a transaction from the address `sender`. A caller that knows its `Transaction.hash` may pass it. */
  submit(transaction: Transaction, sender?: string, hash?: Hash): Promise<SubmitOutcome>;
  /** Without these, the API refuses the stream of batches, and clients use the other routes. */
  readonly batches?: BatchQueries;
  readonly search: SearchQueries;
  /** Looks up a transaction by its `Transaction.hash`. */
  transaction(namespace: NamespaceId, hash: Hash): Promise<TransactionPlace>;
  status(): Promise<NodeStatus>;
  health(): Promise<Health>;
  blockAt(height: Height): Promise<FinalizedBlock | undefined>;
  blockByHash(hash: Hash): Promise<FinalizedBlock | undefined>;
  payload(height: Height): Promise<Payload.Payload | undefined>;
  /** The transaction hashes of a recent block, if they are still in memory. */
  contents(height: Height): Payload.Contents | undefined;
  /** The namespace table of a block, if `keepTable` has saved it. */
  table(height: Height): Promise<NamespaceTable | undefined>;
  /** Caches a table, because computing it requires the whole payload. */
  keepTable(header: Header.Header, table: NamespaceTable): void;
  /** Undefined if the payload was pruned before this node could count its transactions. */
  summary(height: Height): Promise<BlockSummary | undefined>;
  /** The recent participation of the current members. */
  participation(): Promise<Participation>;
  /** The first and last blocks that contain transactions for a namespace, among those not yet pruned. */
  extent(namespace: NamespaceId): Promise<Extent | undefined>;
  /** Looks up a stored finalization by height. Not every block has its own finalization. */
  finalization(selector: FinalizationQuery): Promise<FinalizedHeader | undefined>;
  /** The handover block of `epoch` with its finalization; epoch 0 is genesis and has none. */
  handover(epoch: Epoch): Promise<FinalizedHeader | undefined>;
  committee(id: CommitteeId): Promise<Committee.Committee | undefined>;
  /** Returns up to `limit` evidence entries, starting at `from`. Entries are numbered from 0 as they are verified. */
  evidence(from: number, limit: number): Promise<readonly EvidenceEntry[]>;
  resume(): Promise<PendingResume | undefined>;
  /** What the handover at this height says about the rules. */
  recordProof(height: Height): Promise<RecordProof | undefined>;
  /** The sealing keys that the node knows of a committee's members. A dishonest member may have two. */
  sealingKeys(committee: CommitteeId): Promise<readonly Entry[]>;
  upgrades(): Promise<UpgradeStatus>;
  versions(): Promise<Versions>;
  /** Inclusion path of the block hash at `height` in the history tree of `size` leaves (`historyTree.prove`). */
  historyPath(height: Height, size: bigint): Promise<readonly Hash[] | undefined>;
  /** Calls `listener` with the latest final height after each finalization. Returns an unsubscribe function. */
  subscribe(listener: (height: Height) => void): () => void;
}
