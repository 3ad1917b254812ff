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

/** When the ring was last written, and when it is read, by the clock of the light client's chain. All in seconds. */
export interface RingTime {
  /** The minimum time between two entries. */
  readonly interval: bigint;
  readonly keptAt: bigint;
  readonly now: bigint;
}

const RING = BigInt(RING_SIZE);
/** An entry is preferred if it stays for this many intervals. */
const INTERVALS_PREFERRED = RING / 2n;
/** An entry that may be replaced sooner than this does not count as lasting. */
export const INTERVALS_MIN = RING / 8n;

/** LC-33: the time alone decides which position is written, so this is the earliest time at which an entry is replaced. */
export function keptUntil(position: bigint, { interval, keptAt, now }: RingTime): bigint {
  const next = (now > keptAt + interval ? now : keptAt + interval) / interval;
  return (next + ((position + RING - (next % RING)) % RING)) * interval;
}

/** How long it is at least until the ring gets its next entry. */
export function secondsToNextKept({ interval, keptAt, now }: RingTime): bigint {
  return keptAt + interval > now ? keptAt + interval - now : 0n;
}

/**
 * Chooses a ring entry at or above the block that will stay. The oldest entries are the next to be replaced, but the newest one
 * changes all the time. So this takes the oldest that has half of its life left, which gives everybody the same proof for a long
 * time. Without `time`, it assumes that the newest entry has just been written.
 */
export function chooseLasting<T extends StoredCheckpoint>(
  stored: readonly T[],
  height: Height,
  time?: RingTime,
): T | undefined {
  const kept = stored
    .filter((each) => each.height >= height && each.position !== LATEST_POSITION)
    .sort((a, b) => (a.height < b.height ? -1 : 1));
  const newest = kept.at(-1);
  if (newest === undefined) return undefined;
  const ring = time ?? { interval: 1n, keptAt: newest.position, now: newest.position };
  // An endpoint's events can lag behind its state, and then they still show the entry that the last write replaced.
  const isReplaced = (each: T): boolean => each !== newest && each.position === (ring.keptAt / ring.interval) % RING;
  const staying = (intervals: bigint) => (each: T) =>
    !isReplaced(each) && keptUntil(each.position, ring) - ring.now >= intervals * ring.interval;
  return kept.find(staying(INTERVALS_PREFERRED)) ?? kept.findLast(staying(INTERVALS_MIN));
}

/** Chooses the checkpoint that a block is proven against. The latest is the last resort, because the next `advance` replaces it. */
export function choose<T extends StoredCheckpoint>(stored: readonly T[], height: Height): T | undefined {
  return chooseLasting(stored, height) ?? stored.find((each) => each.height >= height);
}
