import type { Reader } from "../base/codec/reader.ts";
import type { Writer } from "../base/codec/writer.ts";
import { SIGNATURE_BYTES } from "../base/crypto/bls.ts";
import { hashBytes, hashFromBytes, type Hash } from "../base/crypto/hash.ts";
import { hashStruct, signingDigest, type StructType } from "../base/crypto/typedData.ts";
import { separator, type Domain } from "./Domain.ts";
import { CommitteeId, Epoch } from "./scalars.ts";

/**
 * The decision to continue the chain from `block` in `epoch`, after the light client on L1 has expired or been frozen.
 */
export interface Resume {
  readonly epoch: Epoch;
  readonly block: Hash;
  /** The committee that signs it. L1 may install a newer one. */
  readonly committee: CommitteeId;
}

export const STRUCT: StructType<keyof Resume> = {
  name: "Resume",
  members: [
    { name: "epoch", type: "uint64" },
    { name: "block", type: "bytes32" },
    { name: "committee", type: "uint64" },
  ],
};

export function hash(resume: Resume): Hash {
  return hashStruct(STRUCT, { ...resume });
}

/** FINAL-4: returns whether a resume replaces another one that is pending on L1. */
export function replaces(resume: Resume, pending: Pick<Resume, "epoch" | "committee">): boolean {
  if (resume.committee === pending.committee) return resume.epoch > pending.epoch;
  return resume.committee > pending.committee;
}

export function digest(resume: Resume, domain: Domain): Uint8Array {
  return signingDigest(separator(domain), hash(resume));
}

export interface SignedResume {
  readonly resume: Resume;
  /** The index in the committee that the resume names. */
  readonly signer: number;
  /** 96 bytes compressed. */
  readonly signature: Uint8Array;
}

/** The maximum number of signed resumes in one message. */
export const SIGNED_MAX = 128;

export function write(writer: Writer, { epoch, block, committee }: Resume): void {
  writer.u64(epoch).fixed(hashBytes(block), 32).u64(committee);
}

export function read(reader: Reader): Resume {
  return { epoch: Epoch(reader.u64()), block: hashFromBytes(reader.fixed(32)), committee: CommitteeId(reader.u64()) };
}

export function writeSigned(writer: Writer, { resume, signer, signature }: SignedResume): void {
  write(writer, resume);
  writer.u16(signer).fixed(signature, SIGNATURE_BYTES);
}

export function readSigned(reader: Reader): SignedResume {
  return { resume: read(reader), signer: reader.u16(), signature: reader.fixed(SIGNATURE_BYTES) };
}
