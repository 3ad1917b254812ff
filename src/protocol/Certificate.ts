import type { Reader } from "../base/codec/reader.ts";
import type { Writer } from "../base/codec/writer.ts";
import { SIGNATURE_BYTES, type Bls } from "../base/crypto/bls.ts";
import * as Committee from "./Committee.ts";
import type { Domain } from "./Domain.ts";
import * as Vote from "./Vote.ts";

/** The aggregate signature of a vote by members with at least a quorum of the weight. */
export interface Certificate {
  readonly vote: Vote.Vote;
  /** A bitmap of the members that did not sign, ceil(n/8) bytes. */
  readonly absent: Uint8Array;
  /** 96 bytes, compressed. */
  readonly signature: Uint8Array;
}

export type Notarization = Certificate & { readonly vote: Extract<Vote.Vote, { kind: "notarize" }> };
export type Nullification = Certificate & { readonly vote: Extract<Vote.Vote, { kind: "nullify" }> };
export type Finalization = Certificate & { readonly vote: Extract<Vote.Vote, { kind: "finalize" }> };

/** Why a certificate is invalid. */
export type CertificateFault =
  | { readonly code: "malformed-bitmap"; readonly bytes: number; readonly members: number }
  | { readonly code: "below-quorum"; readonly weight: bigint; readonly quorum: bigint }
  | { readonly code: "bad-signature" };

/** A signature that remains to be verified, against all `keys` together. */
export interface SignatureCheck {
  readonly keys: readonly Uint8Array[];
  readonly digest: Uint8Array;
  readonly signature: Uint8Array;
}

export type WeightResult =
  { readonly ok: true; readonly check: SignatureCheck } | { readonly ok: false; readonly fault: CertificateFault };

export function isNotarization(certificate: Certificate): certificate is Notarization {
  return certificate.vote.kind === "notarize";
}

export function isNullification(certificate: Certificate): certificate is Nullification {
  return certificate.vote.kind === "nullify";
}

export function isFinalization(certificate: Certificate): certificate is Finalization {
  return certificate.vote.kind === "finalize";
}

/** Checks everything but the signature, which is the expensive part. */
export function checkWeight(certificate: Certificate, committee: Committee.Committee, domain: Domain): WeightResult {
  const size = committee.members.length;
  const present = Committee.presentMembers(size, certificate.absent);
  if (present === undefined) {
    return { ok: false, fault: { code: "malformed-bitmap", bytes: certificate.absent.length, members: size } };
  }
  const signers = present.map((index) => Committee.member(committee, index));
  const weight = signers.reduce((sum, signer) => sum + signer.weight, 0n);
  const quorum = Committee.quorum(Committee.totalWeight(committee));
  if (weight < quorum) return { ok: false, fault: { code: "below-quorum", weight, quorum } };
  const check = {
    keys: signers.map((signer) => signer.key),
    digest: Vote.digest(certificate.vote, domain),
    signature: certificate.signature,
  };
  return { ok: true, check };
}

/** Verifies a certificate, which takes about 2 ms with the native library. Returns undefined if it is valid. */
export function findFault(
  certificate: Certificate,
  committee: Committee.Committee,
  domain: Domain,
  bls: Pick<Bls, "verifyAggregate">,
): CertificateFault | undefined {
  const checked = checkWeight(certificate, committee, domain);
  if (!checked.ok) return checked.fault;
  const { keys, digest, signature } = checked.check;
  return bls.verifyAggregate(keys, digest, signature) ? undefined : { code: "bad-signature" };
}

export function write(writer: Writer, certificate: Certificate): void {
  Vote.write(writer, certificate.vote);
  writer.bytes(certificate.absent).fixed(certificate.signature, SIGNATURE_BYTES);
}

export function read(reader: Reader): Certificate {
  return {
    vote: Vote.read(reader),
    absent: reader.bytes(Committee.bitmapBytes(Committee.SEATS_MAX)),
    signature: reader.fixed(SIGNATURE_BYTES),
  };
}
