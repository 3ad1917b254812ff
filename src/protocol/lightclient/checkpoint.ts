import type { Hash } from "../../base/crypto/hash.ts";
import { hashStruct, type StructType } from "../../base/crypto/typedData.ts";
import * as Header from "../Header.ts";
import type { Height } from "../scalars.ts";

/** A finalized block as the light client on L1 remembers it. See `contracts/types/Checkpoint.sol`. */
export interface Checkpoint {
  readonly blockHash: Hash;
  /** The header's `history`: the root over the hashes of all earlier blocks. */
  readonly history: Hash;
  readonly height: Height;
}

type Member = Exclude<keyof Checkpoint, "blockHash"> | "block";

export const STRUCT: StructType<Member> = {
  name: "Checkpoint",
  members: [
    { name: "block", type: "bytes32" },
    { name: "history", type: "bytes32" },
    { name: "height", type: "uint64" },
  ],
};

export function of(header: Header.Header): Checkpoint {
  return { blockHash: Header.hash(header), history: header.history, height: header.height };
}

/** The hash that L1 stores. */
export function hash({ blockHash, ...rest }: Checkpoint): Hash {
  return hashStruct(STRUCT, { block: blockHash, ...rest });
}

/** Entries of the light client's ring, at positions 0 to 63. */
export const RING_SIZE = 64;
/** The position of the latest checkpoint. */
export const LATEST_POSITION = BigInt(RING_SIZE);

/** A checkpoint's height and its position in the light client. */
export interface StoredCheckpoint {
  readonly position: bigint;
  readonly height: Height;
}

/**
 * Chooses the checkpoint that a block is proven against. The oldest ring entry at or above the block is best, because
 * it stays the longest. The latest checkpoint is the last resort, because the next `advance` replaces it.
 */
export function choose<T extends StoredCheckpoint>(stored: readonly T[], height: Height): T | undefined {
  const above = stored.filter((each) => each.height >= height);
  const kept = above.filter((each) => each.position !== LATEST_POSITION).sort((a, b) => (a.height < b.height ? -1 : 1));
  return kept[0] ?? above[0];
}
