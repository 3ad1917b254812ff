import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import type { Header } from "../../protocol/Header.ts";
import type { Key } from "../../protocol/lookup/key.ts";
import type { CommitteeId } from "../../protocol/scalars.ts";
import type { Transaction } from "../../protocol/Transaction.ts";
import type { HashedTransaction } from "../mempool/mempool.ts";
import type { OpenedPayload } from "../mempool/openPayload.ts";

/** The engine's calls to `src/node/sealing`. */
export interface SealingHooks {
  /** Called in order for each block that consensus finalizes, before the block is stored. */
  finalized(header: Header, opened: OpenedPayload | undefined): void;
  /** Undefined if no seal is waiting for a block or an opening. */
  plan(block: NextBlock): SealingPlan | undefined;
}

/** A block that this node is about to build. */
export interface NextBlock {
  readonly committee: CommitteeId;
  /** The earliest timestamp that it can have. */
  readonly timestamp: bigint;
  readonly limits: BlockLimits;
  /** Its ancestors that are not final, oldest first. */
  readonly above: readonly { readonly header: Header; readonly opened: OpenedPayload }[];
  /** The transactions of a handover's record. */
  readonly recorded: readonly Transaction[];
}

export interface SealingPlan {
  /** The mempool keys of the seals that must stay out of the block. */
  readonly withheld: readonly Key[];
  /** The limits that are left for transactions from the mempool. */
  readonly limits: BlockLimits;
  /** Adds the openings, and the rosters that the chosen seals name. */
  complete(chosen: readonly HashedTransaction[]): HashedTransaction[];
}
