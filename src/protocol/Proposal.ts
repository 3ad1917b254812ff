import type { Reader } from "../base/codec/reader.ts";
import type { Writer } from "../base/codec/writer.ts";
import { SIGNATURE_BYTES } from "../base/crypto/bls.ts";
import type { SignatureCheck } from "./Certificate.ts";
import type * as Committee from "./Committee.ts";
import type { Domain } from "./Domain.ts";
import * as Header from "./Header.ts";
import { Epoch, View } from "./scalars.ts";
import * as Vote from "./Vote.ts";

/** The block that a leader proposes in a view, with its own `notarize`. */
export interface Proposal {
  readonly epoch: Epoch;
  /** Later than `header.viewNumber` if a handover is proposed again. */
  readonly view: View;
  readonly header: Header.Header;
  /** The view in which the parent was notarized, 0 for the first block of an epoch. Not signed, and only a hint. */
  readonly parentView: View;
  /** The committee index of the leader. */
  readonly leader: number;
  /** The leader's signature of `notarize(epoch, view, hash(header))`, 96 bytes. */
  readonly signature: Uint8Array;
}

/** The leader's own vote. */
export function vote(proposal: Proposal): Vote.SignedVote {
  return {
    vote: Vote.notarize(proposal.epoch, proposal.view, Header.hash(proposal.header)),
    signer: proposal.leader,
    signature: proposal.signature,
  };
}

/** The check of the leader's signature. Undefined if the committee has no such member. */
export function check(proposal: Proposal, committee: Committee.Committee, domain: Domain): SignatureCheck | undefined {
  const leader = committee.members[proposal.leader];
  if (leader === undefined) return undefined;
  const { vote: statement, signature } = vote(proposal);
  return { keys: [leader.key], digest: Vote.digest(statement, domain), signature };
}

export function write(writer: Writer, proposal: Proposal): void {
  writer.u64(proposal.epoch).u64(proposal.view);
  Header.write(writer, proposal.header);
  writer.u64(proposal.parentView).u16(proposal.leader).fixed(proposal.signature, SIGNATURE_BYTES);
}

export function read(reader: Reader): Proposal {
  return {
    epoch: Epoch(reader.u64()),
    view: View(reader.u64()),
    header: Header.read(reader),
    parentView: View(reader.u64()),
    leader: reader.u16(),
    signature: reader.fixed(SIGNATURE_BYTES),
  };
}
