import { bytesToNumberBE, numberToBytesBE } from "@noble/curves/utils.js";

import { keyHash } from "../base/crypto/bls.ts";
import { hashBytes, hashFromBytes, keccakHash, type Hash } from "../base/crypto/hash.ts";
import { wordOf } from "../base/crypto/typedData.ts";
import { AssertionError } from "../base/runtime/assert.ts";
import { ValidatorId, type CommitteeId } from "./scalars.ts";

/** With more seats, a block could need more than 255 shards. */
export const SEATS_MAX = 100;

/** A voting seat. Its position in `Committee.members` is the committee index, and its bit in every bitmap. */
export interface Member {
  readonly validator: ValidatorId;
  /** BLS public key, 96 bytes. */
  readonly key: Uint8Array;
  /** floor(stake · 65535 / largest seated stake), and never zero. */
  readonly weight: bigint;
  /** ed25519 public key, 32 bytes. */
  readonly transportKey: Uint8Array;
  /** Multiaddr text. */
  readonly address: string;
}

/** The validators that vote in an epoch, as `StakeTable.rotate()` chose them. */
export interface Committee {
  readonly id: CommitteeId;
  /** Ordered by seat number. Seats with zero weight are omitted. */
  readonly members: readonly Member[];
  /** The prevrandao of the L1 block in which `rotate()` was called. It seeds leader election. */
  readonly randomness: Hash;
  /** The number of the L1 block that created it. */
  readonly createdNumber: bigint;
  /** The time of that block, in seconds. */
  readonly createdAt: bigint;
}

/** A member as L1 stores it. */
export interface ListedMember {
  readonly validator: ValidatorId;
  readonly weight: bigint;
  readonly keyHash: Hash;
}

export const MEMBER_BYTES = 38;
const WORD_BYTES = 32;
const COMMITMENT_BITS = 208n;

/** The member list that L1 stores: uint32 id, uint16 weight and key hash of each member. */
export function encodeMembers({ members }: Pick<Committee, "members">): Uint8Array {
  const list = new Uint8Array(members.length * MEMBER_BYTES);
  for (const [index, { validator, weight, key }] of members.entries()) {
    const at = index * MEMBER_BYTES;
    list.set(numberToBytesBE(validator, 4), at);
    list.set(numberToBytesBE(weight, 2), at + 4);
    list.set(hashBytes(keyHash(key)), at + 6);
  }
  return list;
}

/** Returns undefined if the list is empty, too long or truncated. */
export function decodeMembers(list: Uint8Array): readonly ListedMember[] | undefined {
  const size = list.length / MEMBER_BYTES;
  if (!Number.isInteger(size) || size === 0 || size > SEATS_MAX) return undefined;
  return Array.from({ length: size }, (_, index) => {
    const member = list.subarray(index * MEMBER_BYTES, (index + 1) * MEMBER_BYTES);
    return {
      validator: ValidatorId(bytesToNumberBE(member.subarray(0, 4))),
      weight: bytesToNumberBE(member.subarray(4, 6)),
      keyHash: hashFromBytes(member.subarray(6)),
    };
  });
}

/** The commitment that L1 stores: the low 208 bits of keccak256(abi.encode(createdAt, encodeMembers(committee))). */
export function commitment(committee: Pick<Committee, "createdAt" | "members">): bigint {
  const members = encodeMembers(committee);
  const encoded = new Uint8Array(3 * WORD_BYTES + Math.ceil(members.length / WORD_BYTES) * WORD_BYTES);
  for (const [index, value] of [committee.createdAt, BigInt(2 * WORD_BYTES), BigInt(members.length)].entries()) {
    encoded.set(wordOf(value), index * WORD_BYTES);
  }
  encoded.set(members, 3 * WORD_BYTES);
  return BigInt(keccakHash(encoded)) & ((1n << COMMITMENT_BITS) - 1n);
}

export function totalWeight(committee: Committee): bigint {
  return committee.members.reduce((sum, member) => sum + member.weight, 0n);
}

/** q = floor(2W/3) + 1. */
export function quorum(total: bigint): bigint {
  return (2n * total) / 3n + 1n;
}

export function weightOf(committee: Committee, index: number): bigint {
  return member(committee, index).weight;
}

export function member(committee: Committee, index: number): Member {
  const found = committee.members[index];
  if (found === undefined) throw new AssertionError(`committee ${String(committee.id)} has no index ${String(index)}`);
  return found;
}

export function bitmapBytes(size: number): number {
  return Math.ceil(size / 8);
}

/** A bitmap of the members that are not in `signers`. Bit i is in byte i/8, with the mask 1 << (i mod 8). */
export function absentBitmap(size: number, signers: ReadonlySet<number>): Uint8Array {
  const bitmap = new Uint8Array(bitmapBytes(size));
  for (let index = 0; index < size; index++) {
    if (!signers.has(index)) bitmap[index >> 3] = (bitmap[index >> 3] ?? 0) | (1 << (index & 7));
  }
  return bitmap;
}

/** The members whose bit is not set. Undefined if the bitmap has the wrong length, or a bit beyond `size`. */
export function presentMembers(size: number, absent: Uint8Array): number[] | undefined {
  if (absent.length !== bitmapBytes(size)) return undefined;
  const isSet = (index: number): boolean => ((absent[index >> 3] ?? 0) & (1 << (index & 7))) !== 0;
  for (let index = size; index < absent.length * 8; index++) if (isSet(index)) return undefined;
  return Array.from({ length: size }, (_, index) => index).filter((index) => !isSet(index));
}
