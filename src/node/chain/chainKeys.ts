import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, type Hash } from "../../base/crypto/hash.ts";
import type { Range } from "../../base/storage/store.ts";
import type { CommitteeId, Epoch, Height, View } from "../../protocol/scalars.ts";
import type { VoteKind } from "../../protocol/Vote.ts";

/** The keys of the block store: one letter for the table, then big-endian integers, so that they sort by number. */

const KINDS: readonly VoteKind[] = ["notarize", "nullify", "finalize"];

function inTable(letter: string): Writer {
  return new Writer(40).u8(letter.charCodeAt(0));
}

/** The newest final block. */
export const tip = inTable("m").finish();
/** A final header and the location of its payload. */
export const block = (at: Height): Uint8Array => inTable("h").u64(at).finish();
/** The height of a final block. */
export const height = (hash: Hash): Uint8Array => inTable("b").fixed(hashBytes(hash), 32).finish();
/** The finalization certificate of the block at a height. */
export const finalization = (at: Height): Uint8Array => inTable("f").u64(at).finish();
export const certificate = (epoch: Epoch, view: View, kind: VoteKind): Uint8Array =>
  inTable("v").u64(epoch).u64(view).oneOf(KINDS, kind).finish();
/** Sorts before all certificates of an epoch. */
export const certificatesFrom = (epoch: Epoch): Uint8Array => inTable("v").u64(epoch).finish();
/** The height of the handover that ended an epoch. */
export const handover = (epoch: Epoch): Uint8Array => inTable("o").u64(epoch).finish();
export const evidence = (number: number): Uint8Array => inTable("e").u64(BigInt(number)).finish();
export const evidenceByHash = (hash: Hash): Uint8Array => inTable("x").fixed(hashBytes(hash), 32).finish();
/** Periodic snapshots of the history frontier, from which a rollback recomputes the one that it needs. */
export const frontier = (at: Height): Uint8Array => inTable("n").u64(at).finish();
/** The greatest height whose payload is in a file. */
export const payloadFile = (number: number): Uint8Array => inTable("p").u64(BigInt(number)).finish();
/** The position in the payload files after which the payloads of unfinalized blocks begin. */
export const unsettled = inTable("u").finish();
export const committee = (id: CommitteeId): Uint8Array => inTable("c").u64(id).finish();
/** A resume that this node has applied, keyed by the epoch that it started. */
export const resume = (epoch: Epoch): Uint8Array => inTable("r").u64(epoch).finish();
/** Two finalizations that contradict each other. Deleted when a resume is applied. */
export const fork = inTable("k").finish();
/** The state of the light client when L1 was last read. */
export const lightClient = inTable("l").finish();
/** What a handover says about the rules. It is keyed by hash, so it stays true if the first release rolls the chain back. */
export const recordProof = (hash: Hash): Uint8Array => inTable("d").fixed(hashBytes(hash), 32).finish();
/** The members' signatures of upgrades. */
export const upgradeSignatures = inTable("g").finish();

/** Everything from `start` to the end of its table. */
export function restOfTable(start: Uint8Array): Range {
  return { start, end: Uint8Array.of((start[0] ?? 0) + 1) };
}

/** The number at the end of a key in a numbered table. */
export function numberOf(key: Uint8Array): bigint {
  return new DataView(key.buffer, key.byteOffset, key.byteLength).getBigUint64(1);
}
