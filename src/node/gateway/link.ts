import type { Hash } from "../../base/crypto/hash.ts";
import type { LogLevel } from "../../base/runtime/logger.ts";
import type { GatewayQueries } from "../../protocol/api/gatewayQueries.ts";
import type { Health, NodeStatus } from "../../protocol/api/health.ts";
import type { SubmitOutcome } from "../../protocol/api/submission.ts";
import type { UpgradeStatus } from "../../protocol/api/upgrades.ts";
import type { Versions } from "../../protocol/api/upgradeViews.ts";
import type { Batch } from "../../protocol/Batch.ts";
import type * as Certificate from "../../protocol/Certificate.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import type * as Committee from "../../protocol/Committee.ts";
import type { Contents } from "../../protocol/Payload.ts";
import type { CommitteeId, Height } from "../../protocol/scalars.ts";
import type { Entry } from "../../protocol/sealing/Roster.ts";
import type { Transaction } from "../../protocol/Transaction.ts";
import type { RecordProof } from "../../protocol/upgrades/recordProof.ts";
import type { EvidenceAt } from "../chain/evidenceStore.ts";
import type { FinalBlock } from "../chain/records.ts";
import type { PublicNetwork } from "./http/routes/handlers.ts";

/** Everything that is new since the gateway's last request. */
export interface NodeUpdate {
  /** Consecutive final blocks, whose payloads can be read. */
  readonly blocks: readonly FinalBlock[];
  /** The finalizations for those blocks that have their own. */
  readonly certificates: readonly Certificate.Certificate[];
  /** By block hash, for the payloads that the node has hashed already. */
  readonly contents?: ReadonlyMap<Hash, Contents> | undefined;
  readonly evidence: readonly EvidenceAt[];
  readonly status: NodeStatus;
  readonly health: Health;
  readonly resume: Awaited<ReturnType<GatewayQueries["resume"]>>;
  readonly upgrades: UpgradeStatus;
  readonly versions: Versions;
}

/** The parts of an update that rarely change. */
export type Reports = Pick<NodeUpdate, "health" | "resume" | "upgrades" | "versions">;

/** The gateway's requests to its node. Each gets exactly one response, so neither side can flood the other. */
export interface NodeLink {
  /** Long-polls for blocks at or above `from`, for at most `LONG_POLL_MS`. */
  poll(from: Height, evidence: number): Promise<NodeUpdate>;
  /** `sender` is the user's address. */
  submit(transaction: Transaction, sender: string): Promise<SubmitOutcome>;
  /** Resolves to one outcome for each envelope. */
  submitBatch(batch: Batch, sender: string): Promise<readonly SubmitOutcome[]>;
  committee(id: CommitteeId): Promise<Committee.Committee | undefined>;
  /** Fetches a missing or corrupt payload from other nodes. Resolves to the block with the payload's new location. */
  restorePayload(height: Height): Promise<FinalBlock | undefined>;
  /** What a handover says about the rules. The node keeps this after it has pruned the payload. */
  recordProof(height: Height): Promise<RecordProof | undefined>;
  /** The sealing keys that the node knows. Undefined if it is too busy to say. */
  sealingKeys(committee: CommitteeId): Promise<readonly Entry[] | undefined>;
  /** Returns the node's metrics in Prometheus format. */
  metrics(): Promise<string>;
}

/** The gateway's settings, which it gets from its node. */
export interface GatewaySettings {
  readonly config: ClusterConfig;
  readonly network: PublicNetwork;
  /** The node's payload files, which the gateway only reads. */
  readonly payloadDirectory: string;
  readonly indexFile: string;
  /** Whether transactions can also be found by their Ethereum hashes. */
  readonly indexesEthereum: boolean;
  /** False once the index has been replaced so often that the disk is probably failing. */
  readonly mayReplaceIndex: boolean;
  readonly host: string;
  readonly port: number;
  /** Proxies on other machines whose `X-Forwarded-For` header is trusted. */
  readonly proxies: readonly string[];
  readonly logLevel: LogLevel;
}

/** Extends `NodeLink` with the requests that the gateway process sends when it starts or fails. */
export interface GatewayHost extends NodeLink {
  settings(): Promise<GatewaySettings>;
  /** Reports the URL that the gateway is listening on. */
  listening(url: string): Promise<void>;
  /** Reports why the gateway cannot listen, if only the operator can change that. */
  notListening(reason: string): Promise<void>;
  /** Reports why the gateway is about to exit, and whether its index is damaged. */
  failed(reason: string, isDamage: boolean): Promise<void>;
}

/** The long-poll timeout: the node responds after this long even if there is no new block. */
export const LONG_POLL_MS = 1_000;
/** The gateway is not ready while its index lags by more blocks than this, because it cannot report finality promptly. */
export const GAP_MAX = 16n;
