import type { Hash } from "../../base/crypto/hash.ts";
import { HISTORY_REMEDY } from "../../l1/rpc/history.ts";
import type * as Checkpoint from "../../protocol/lightclient/checkpoint.ts";
import type { Height } from "../../protocol/scalars.ts";
import { SdkError } from "../errors.ts";

/** A checkpoint as L1's events describe it. */
export interface CheckpointOnL1 extends Checkpoint.StoredCheckpoint {
  readonly blockHash: Hash;
}

/** The latest checkpoint as the light client's state describes it. */
export interface LatestCheckpoint {
  readonly height: Height;
  /** See `Checkpoint.hash`. */
  readonly hash: Hash;
}

/** The light client has checkpoints, but the L1 node has dropped the events that describe them. */
export class CheckpointsUnknownError extends SdkError {
  override readonly name = "CheckpointsUnknownError";
  readonly newest: Height;

  constructor(newest: Height) {
    super(
      `the light client has a checkpoint at height ${String(newest)}, but the Ethereum endpoint no longer has its events: ${HISTORY_REMEDY}`,
    );
    this.newest = newest;
  }
}

/** A source of the light client's checkpoints, such as `lightClientCheckpoints`. */
export interface CheckpointSource {
  /** The stored checkpoints, or at least those that a block at `height` can be proven against. */
  checkpoints(height: Height): Promise<readonly CheckpointOnL1[]>;
  /** Used for proofs if no events are found. Undefined while the light client is frozen. */
  latest?(): Promise<LatestCheckpoint | undefined>;
  /** Tells `waitForProof` how long a checkpoint stays. Without it, the newest one is assumed to be recent. */
  ringTime?(): Promise<Checkpoint.RingTime>;
}
