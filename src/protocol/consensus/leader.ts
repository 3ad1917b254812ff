import { numberToBytesBE } from "@noble/curves/utils.js";

import { hashBytes, keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { AssertionError } from "../../base/runtime/assert.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import type { Member } from "../Committee.ts";
import type { Epoch, View } from "../scalars.ts";

/** LEAD-1: seed = keccak256(randomness ‖ uint64 epoch). */
export function epochSeed(randomness: Hash, epoch: Epoch): Hash {
  return keccakHash(hashBytes(randomness), uint64(epoch));
}

interface Electorate {
  readonly seed: Hash;
  readonly totalWeight: bigint;
  readonly committee: { readonly members: readonly Pick<Member, "weight">[] };
}

/** Consensus asks for the same few leaders in every step, and each election costs a hash. */
const elected = new WeakMap<Electorate, Map<View, number>>();
const ELECTED_MAX = 128;

/** LEAD-2: the leader of view v is the first i with w_0+…+w_i > uint256(keccak256(seed ‖ uint64 v)) mod W. */
export function leaderOf(electorate: Electorate, view: View): number {
  const leaders = elected.get(electorate) ?? new Map<View, number>();
  const known = leaders.get(view);
  if (known !== undefined) return known;
  const leader = elect(electorate, view);
  elected.set(electorate, leaders.set(view, leader));
  keepNewest(leaders, ELECTED_MAX);
  return leader;
}

function elect(electorate: Electorate, view: View): number {
  const { seed, totalWeight, committee } = electorate;
  let ticket = BigInt(keccakHash(hashBytes(seed), uint64(view))) % totalWeight;
  for (const [index, member] of committee.members.entries()) {
    if (ticket < member.weight) return index;
    ticket -= member.weight;
  }
  throw new AssertionError("a ticket below the total weight must select a member");
}

function uint64(value: bigint): Uint8Array {
  return numberToBytesBE(value, 8);
}
