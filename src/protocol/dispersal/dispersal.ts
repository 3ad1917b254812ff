import { HASH_BYTES, hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import * as Merkle from "../../base/crypto/merkle.ts";
import { assert } from "../../base/runtime/assert.ts";
import { completeShards, encodeParity } from "./reedSolomon.ts";
import { shardsOfSeat, type ShardLayout } from "./shardLayout.ts";

/** A payload that was split into shards, with the tree that commits to them. */
export interface Dispersal {
  readonly layout: ShardLayout;
  /** The `payload` field of the header. */
  readonly commitment: Hash;
  readonly payloadLengthBytes: number;
  /** All shards in one array: data shards first, then parity shards. */
  readonly shards: Uint8Array;
  readonly tree: Merkle.Tree;
}

export interface Shard {
  readonly index: number;
  readonly bytes: Uint8Array;
  /** Inclusion proof under the commitment, from the leaf upwards. */
  readonly proof: readonly Uint8Array[];
}

/**
 * Shards of one block, as sent on the wire. The commitment covers the payload length, so a wrong length fails every
 * proof.
 */
export interface ShardSet {
  readonly payloadLengthBytes: number;
  readonly shards: readonly Shard[];
}

/** Why a shard does not belong to a block. */
export type ShardFault =
  | { readonly code: "payload-too-large"; readonly given: number; readonly maximum: number }
  | { readonly code: "shard-number"; readonly given: number; readonly total: number }
  | { readonly code: "shard-length"; readonly given: number; readonly expected: number }
  | { readonly code: "shard-proof"; readonly index: number };

/** A tree over at most 255 shards has eight levels. */
export const SHARD_PROOF_LENGTH_MAX = 8;

/** DA-2: ceil(max(length, 1) / k), so that even an empty payload has shards. */
export function shardLength(payloadLengthBytes: number, needed: number): number {
  return Math.ceil(Math.max(payloadLengthBytes, 1) / needed);
}

/** DA-2: splits a payload into k zero-padded data shards, adds parity shards, and commits to them and the length. */
export function disperse(payload: Uint8Array, layout: ShardLayout): Dispersal {
  const shards = new Uint8Array(shardLength(payload.length, layout.needed) * layout.total);
  shards.set(payload);
  encodeParity(shards, layout.needed, layout.total);
  return commitTo(shards, payload.length, layout, new Map());
}

/** `known` contains leaf hashes that have already been computed. */
function commitTo(
  shards: Uint8Array,
  payloadLengthBytes: number,
  layout: ShardLayout,
  known: ReadonlyMap<number, Uint8Array>,
): Dispersal {
  const all = Array.from({ length: layout.total }, (_, index) => index);
  const unknown = all.filter((index) => !known.has(index));
  const computed = Merkle.leafHashes(unknown.map((index) => bytesOf(shards, layout, index)));
  let at = 0;
  const leafHashes = all.map((index) => known.get(index) ?? computed.slice(at, (at += HASH_BYTES)));
  const tree = Merkle.tree(leafHashes);
  const commitment = commitmentOf(payloadLengthBytes, Merkle.rootOf(tree));
  return { layout, commitment, payloadLengthBytes, shards, tree };
}

function commitmentOf(payloadLengthBytes: number, root: Uint8Array): Hash {
  return hashFromBytes(Merkle.sizedRoot(BigInt(payloadLengthBytes), root));
}

function bytesOf(shards: Uint8Array, { total }: ShardLayout, index: number): Uint8Array {
  const length = shards.length / total;
  return shards.subarray(index * length, (index + 1) * length);
}

/** The payload of a dispersal, without a copy. */
export function payloadOf({ shards, payloadLengthBytes }: Dispersal): Uint8Array {
  return shards.subarray(0, payloadLengthBytes);
}

/** One shard with its proof, without a copy. */
export function shardAt({ shards, layout, tree }: Dispersal, index: number): Shard {
  assert(index >= 0 && index < layout.total, "the shard must exist");
  return { index, bytes: bytesOf(shards, layout, index), proof: Merkle.proof(tree, index) };
}

/** The shards that a seat receives, and sends to everyone with its `notarize`. */
export function shardsFor(dispersal: Dispersal, seat: number): ShardSet {
  return {
    payloadLengthBytes: dispersal.payloadLengthBytes,
    shards: shardsOfSeat(dispersal.layout, seat).map((index) => shardAt(dispersal, index)),
  };
}

/** The shards of one block, from which its payload will be rebuilt. */
export interface Collection {
  readonly commitment: Hash;
  readonly layout: ShardLayout;
  payloadLengthBytes: number;
  /** The shards whose proofs have been verified. */
  readonly shards: Map<number, { readonly shard: Shard; readonly leafHash: Uint8Array }>;
  /** The shards that wait for `checkDeferred`, with at most one set for each seat that sent them. */
  readonly deferred: Map<number, ShardSet>;
}

export function createCollection(commitment: Hash, layout: ShardLayout): Collection {
  return { commitment, layout, payloadLengthBytes: 0, shards: new Map(), deferred: new Map() };
}

/** DA-3: adds a shard if it has the right length and its proof matches the commitment. Otherwise, returns the fault. */
export function addShard(collection: Collection, payloadLengthBytes: number, shard: Shard): ShardFault | undefined {
  if (collection.shards.has(shard.index)) return undefined;
  return (
    shapeFault(collection.layout, payloadLengthBytes, shard) ??
    addHashed(collection, payloadLengthBytes, shard, Merkle.leafHash(shard.bytes))
  );
}

function shapeFault(layout: ShardLayout, payloadLengthBytes: number, { index, bytes }: Shard): ShardFault | undefined {
  if (index >= layout.total) return { code: "shard-number", given: index, total: layout.total };
  const expected = shardLength(payloadLengthBytes, layout.needed);
  return bytes.length === expected ? undefined : { code: "shard-length", given: bytes.length, expected };
}

function addHashed(
  collection: Collection,
  payloadLengthBytes: number,
  shard: Shard,
  leafHash: Uint8Array,
): ShardFault | undefined {
  const { commitment, layout, shards } = collection;
  const { index, proof } = shard;
  const root = Merkle.rootFromProof(leafHash, BigInt(index), BigInt(layout.total), proof);
  if (root === undefined || commitmentOf(payloadLengthBytes, root) !== commitment)
    return { code: "shard-proof", index };
  collection.payloadLengthBytes = payloadLengthBytes;
  shards.set(index, { shard, leafHash });
  return undefined;
}

/**
 * Keeps a seat's shards for `checkDeferred`, which hashes many shards at once and so takes less time. A set that is
 * not the seat's own, that follows another one, or that claims another length than verified shards do, is checked now.
 * Returns the first fault that is already known.
 */
export function deferShards(collection: Collection, seat: number, set: ShardSet): ShardFault | undefined {
  const { layout, deferred } = collection;
  const own = shardsOfSeat(layout, seat);
  const isUsual =
    (collection.shards.size === 0 || set.payloadLengthBytes === collection.payloadLengthBytes) &&
    set.shards.length === own.length &&
    set.shards.every((shard, at) => shard.index === own[at] && !shapeFault(layout, set.payloadLengthBytes, shard));
  if (isUsual && !deferred.has(seat)) {
    deferred.set(seat, set);
    return undefined;
  }
  for (const shard of set.shards) {
    const fault = addShard(collection, set.payloadLengthBytes, shard);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

/** How many different shards a collection has if all deferred ones turn out to be right. */
export function shardCount({ shards, deferred }: Collection): number {
  let count = shards.size;
  for (const set of deferred.values()) for (const { index } of set.shards) if (!shards.has(index)) count += 1;
  return count;
}

/**
 * DA-4: rebuilds the payload from the deferred shards without reading their proofs, which hashes every shard in one pass. If the
 * commitment matches, the shards were right. Undefined otherwise, and `checkDeferred` then shows whether a sender is to blame.
 */
export function rebuildUnchecked({
  layout,
  shards,
  deferred,
  commitment,
  ...verified
}: Collection): Dispersal | undefined {
  const sets = [...deferred.values()];
  const payloadLengthBytes = shards.size > 0 ? verified.payloadLengthBytes : sets[0]?.payloadLengthBytes;
  const held = new Map<number, Held>(shards);
  for (const set of sets.filter((each) => each.payloadLengthBytes === payloadLengthBytes)) {
    for (const shard of set.shards) if (!held.has(shard.index)) held.set(shard.index, { shard });
  }
  if (payloadLengthBytes === undefined || held.size < layout.needed) return undefined;
  const dispersal = dispersalFrom([...held.values()].slice(0, layout.needed), payloadLengthBytes, layout);
  return dispersal.commitment === commitment ? dispersal : undefined;
}

/** A seat that sent a false shard. */
export interface FalseShard {
  readonly seat: number;
  readonly fault: ShardFault;
}

/** DA-3: adds the deferred shards whose proofs match the commitment, and returns the first fault of each seat that has one. */
export function checkDeferred(collection: Collection): FalseShard[] {
  const waiting = [...collection.deferred].flatMap(([seat, { payloadLengthBytes, shards }]) =>
    shards.filter(({ index }) => !collection.shards.has(index)).map((shard) => ({ seat, payloadLengthBytes, shard })),
  );
  collection.deferred.clear();
  const leaves = Merkle.leafHashes(waiting.map(({ shard }) => shard.bytes));
  const faults: FalseShard[] = [];
  for (const [at, { seat, payloadLengthBytes, shard }] of waiting.entries()) {
    if (faults.at(-1)?.seat === seat) continue;
    const leafHash = leaves.subarray(HASH_BYTES * at, HASH_BYTES * (at + 1));
    const fault = addHashed(collection, payloadLengthBytes, shard, leafHash);
    if (fault !== undefined) faults.push({ seat, fault });
  }
  return faults;
}

/** `bad-encoding` means that the leader committed to shards that do not encode any payload. */
export type Rebuilt =
  | { readonly outcome: "payload"; readonly dispersal: Dispersal }
  | { readonly outcome: "bad-encoding"; readonly rebuilt: Hash; readonly committed: Hash }
  | { readonly outcome: "pending"; readonly held: number; readonly needed: number };

/**
 * DA-4: rebuilds the payload from any k shards. The commitment covers every shard, so either they form one codeword and
 * any k of them yield the same payload, or no choice of k matches the commitment.
 */
export function rebuild({ layout, shards, payloadLengthBytes, commitment }: Collection): Rebuilt {
  const { needed } = layout;
  if (shards.size < needed) return { outcome: "pending", held: shards.size, needed };
  const lowest = [...shards.values()].sort((a, b) => a.shard.index - b.shard.index).slice(0, needed);
  const dispersal = dispersalFrom(lowest, payloadLengthBytes, layout);
  if (dispersal.commitment === commitment) return { outcome: "payload", dispersal };
  return { outcome: "bad-encoding", rebuilt: dispersal.commitment, committed: commitment };
}

/** A shard of the right length, with its leaf hash if that has been computed. */
interface Held {
  readonly shard: Shard;
  readonly leafHash?: Uint8Array;
}

/** The dispersal of the payload that k different shards encode. */
function dispersalFrom(held: readonly Held[], payloadLengthBytes: number, layout: ShardLayout): Dispersal {
  const { needed, total } = layout;
  const length = shardLength(payloadLengthBytes, needed);
  const all = new Uint8Array(length * total);
  const known = new Map<number, Uint8Array>();
  for (const { shard, leafHash } of held) {
    all.set(shard.bytes, shard.index * length);
    if (leafHash !== undefined) known.set(shard.index, leafHash);
  }
  const present = new Set(held.map(({ shard }) => shard.index));
  completeShards(all, needed, total, (index) => present.has(index));
  const hasPadding = all.subarray(payloadLengthBytes, needed * length).every((byte) => byte === 0);
  // DA-2: the padding must be zero. If it is not, re-encoding the payload yields a different commitment.
  return hasPadding
    ? commitTo(all, payloadLengthBytes, layout, known)
    : disperse(all.subarray(0, payloadLengthBytes), layout);
}
