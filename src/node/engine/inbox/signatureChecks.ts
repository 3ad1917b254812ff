import type { Bls } from "../../../base/crypto/bls.ts";
import * as Committee from "../../../protocol/Committee.ts";
import type { BufferedVote, VerifyConflict, VerifyVotes } from "../../../protocol/consensus/output.ts";
import type { Domain } from "../../../protocol/Domain.ts";
import * as Vote from "../../../protocol/Vote.ts";
import type { Mesh } from "../../mesh/mesh.ts";
import type { PeerId } from "../../network/transport.ts";
import type { Driver } from "../driver.ts";
import type { Members } from "../members.ts";

export interface SignatureCheckPorts {
  readonly members: Members;
  readonly domain: Domain;
  readonly bls: Pick<Bls, "verify" | "verifiedSum">;
  readonly mesh: Pick<Mesh, "self" | "work" | "penalize">;
  readonly driver: Pick<Driver, "feed">;
}

/**
 * VOTE-2: verifies all signatures as one aggregate. VOTE-3: if that fails, the invalid ones are found by halving.
 */
export function verifyVotes(ports: SignatureCheckPorts, { vote, votes }: VerifyVotes): void {
  const { members, domain, bls, mesh, driver } = ports;
  const keyOf = ({ signer }: BufferedVote): Uint8Array => Committee.member(members.committee, signer).key;
  const peerOf = ({ signer }: BufferedVote): PeerId => members.peers[signer] ?? mesh.self;
  const digest = Vote.digest(vote, domain);
  const sumOf = (group: readonly BufferedVote[]): Uint8Array | undefined => {
    const keys = group.map(keyOf);
    const signatures = group.map(({ point, signature }) => point ?? signature);
    return bls.verifiedSum(keys, digest, signatures);
  };
  const conclude = (valid: readonly BufferedVote[], aggregate: Uint8Array | undefined): void => {
    const invalid = votes.filter((each) => !valid.includes(each));
    driver.feed({ type: "votes-verified", vote, valid: signersOf(valid), invalid: signersOf(invalid), aggregate });
  };
  const all = sumOf(votes);
  if (all !== undefined) {
    conclude(votes, all);
    return;
  }
  const invalid = new Set<BufferedVote>();
  let pending = 0;
  /** Each check waits for its turn, and is charged to the first voter in it. */
  const check = (group: readonly BufferedVote[]): void => {
    const [first] = group;
    if (first === undefined) return;
    pending += 1;
    mesh.work(peerOf(first), "check", 0, () => {
      if (sumOf(group) === undefined) {
        if (group.length > 1) halve(group);
        else {
          invalid.add(first);
          mesh.penalize(peerOf(first), "invalid-signature", "vote");
        }
      }
      pending -= 1;
      if (pending > 0) return;
      const valid = votes.filter((each) => !invalid.has(each));
      conclude(valid, valid.length === 0 ? undefined : sumOf(valid));
    });
  };
  const halve = (group: readonly BufferedVote[]): void => {
    const middle = Math.ceil(group.length / 2);
    check(group.slice(0, middle));
    check(group.slice(middle));
  };
  // Votes that have passed before get one check of their own. They may have passed only because errors cancelled out.
  const passed = votes.filter(({ isVerified }) => isVerified);
  if (passed.length <= 1) halve(votes);
  else for (const group of [passed, votes.filter(({ isVerified }) => !isVerified)]) check(group);
}

function signersOf(votes: readonly BufferedVote[]): number[] {
  return votes.map(({ signer }) => signer);
}

/** VOTE-4: checks two votes that contradict each other. */
export function verifyConflict(ports: SignatureCheckPorts, { vote, against }: VerifyConflict): void {
  const { members, domain, bls, mesh, driver } = ports;
  const peer = members.peers[vote.signer] ?? mesh.self;
  const isSigned = (signed: Vote.SignedVote): boolean => {
    const { key } = Committee.member(members.committee, signed.signer);
    return bls.verify(key, Vote.digest(signed.vote, domain), signed.signature);
  };
  mesh.work(peer, "check", 0, () => {
    const isVoteValid = isSigned(vote);
    const isAgainstValid = against.type === "certificate" || isSigned(against.vote);
    // Both votes came over the connection of this peer, so it is to blame for an invalid one.
    if (!isVoteValid || !isAgainstValid) mesh.penalize(peer, "invalid-signature", "conflicting votes");
    driver.feed({ type: "conflict-verified", vote, against, isVoteValid, isAgainstValid });
  });
}
