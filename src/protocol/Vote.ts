import type { Reader } from "../base/codec/reader.ts";
import type { Writer } from "../base/codec/writer.ts";
import { SIGNATURE_BYTES } from "../base/crypto/bls.ts";
import { hashBytes, hashFromBytes, type Hash } from "../base/crypto/hash.ts";
import { hashStruct, signingDigest, type StructType } from "../base/crypto/typedData.ts";
import { separator, type Domain } from "./Domain.ts";
import { Epoch, View } from "./scalars.ts";

export type VoteKind = "notarize" | "nullify" | "finalize";

/** The votes of Simplex (ePrint 2023/463), except that `finalize` also names the block. */
export type Vote =
  | { readonly kind: "notarize"; readonly epoch: Epoch; readonly view: View; readonly block: Hash }
  | { readonly kind: "nullify"; readonly epoch: Epoch; readonly view: View }
  | { readonly kind: "finalize"; readonly epoch: Epoch; readonly view: View; readonly block: Hash };

/** A vote with a signature that may be invalid. */
export interface SignedVote {
  readonly vote: Vote;
  /** The committee index of the voter. */
  readonly signer: number;
  /** 96 bytes. */
  readonly signature: Uint8Array;
  /** VOTE-6: the same signature uncompressed, which is faster to aggregate. It is never stored, and never evidence. */
  readonly point?: Uint8Array;
}

type BlockMember = "epoch" | "viewNumber" | "block";

export const NOTARIZE: StructType<BlockMember> = {
  name: "Notarize",
  members: [
    { name: "epoch", type: "uint64" },
    { name: "viewNumber", type: "uint64" },
    { name: "block", type: "bytes32" },
  ],
};
export const NULLIFY: StructType<"epoch" | "viewNumber"> = {
  name: "Nullify",
  members: [
    { name: "epoch", type: "uint64" },
    { name: "viewNumber", type: "uint64" },
  ],
};
export const FINALIZE: StructType<BlockMember> = { name: "Finalize", members: NOTARIZE.members };

export function notarize(epoch: Epoch, view: View, block: Hash): Vote {
  return { kind: "notarize", epoch, view, block };
}

export function nullify(epoch: Epoch, view: View): Vote {
  return { kind: "nullify", epoch, view };
}

export function finalize(epoch: Epoch, view: View, block: Hash): Vote {
  return { kind: "finalize", epoch, view, block };
}

export function hash(vote: Vote): Hash {
  const { epoch, view: viewNumber } = vote;
  if (vote.kind === "nullify") return hashStruct(NULLIFY, { epoch, viewNumber });
  return hashStruct(vote.kind === "notarize" ? NOTARIZE : FINALIZE, { epoch, viewNumber, block: vote.block });
}

export function digest(vote: Vote, domain: Domain): Uint8Array {
  return signingDigest(separator(domain), hash(vote));
}

/** Undefined for `nullify`. */
export function block(vote: Vote): Hash | undefined {
  return vote.kind === "nullify" ? undefined : vote.block;
}

/** Identifies a vote in maps and logs. */
export function key(vote: Vote): string {
  return `${String(vote.epoch)}/${String(vote.view)}/${vote.kind}/${block(vote) ?? ""}`;
}

export function equals(a: Vote, b: Vote): boolean {
  return a.kind === b.kind && a.epoch === b.epoch && a.view === b.view && block(a) === block(b);
}

/**
 * Returns whether signing both votes is an offence. Within one view, the offences are `notarize` for two different
 * blocks (S1), `finalize` for two different blocks (S2), `nullify` with `finalize` (S3), and `notarize` for one block
 * with `finalize` for another (S4). An honest validator may sign both `notarize` and `nullify`.
 */
export function contradict(a: Vote, b: Vote): boolean {
  if (a.epoch !== b.epoch || a.view !== b.view) return false;
  if (a.kind === "nullify" || b.kind === "nullify") return a.kind === "finalize" || b.kind === "finalize";
  return a.block !== b.block;
}

const KINDS: readonly VoteKind[] = ["notarize", "nullify", "finalize"];

export function write(writer: Writer, vote: Vote): void {
  writer.oneOf(KINDS, vote.kind).u64(vote.epoch).u64(vote.view);
  if (vote.kind !== "nullify") writer.fixed(hashBytes(vote.block), 32);
}

export function read(reader: Reader): Vote {
  const kind = reader.oneOf(KINDS);
  const epoch = Epoch(reader.u64());
  const view = View(reader.u64());
  return kind === "nullify" ? { kind, epoch, view } : { kind, epoch, view, block: hashFromBytes(reader.fixed(32)) };
}

export function writeSigned(writer: Writer, signed: SignedVote): void {
  write(writer, signed.vote);
  writer.u16(signed.signer).fixed(signed.signature, SIGNATURE_BYTES);
}

export function readSigned(reader: Reader): SignedVote {
  return { vote: read(reader), signer: reader.u16(), signature: reader.fixed(SIGNATURE_BYTES) };
}
