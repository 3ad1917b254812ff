import type { Bls } from "../../../base/crypto/bls.ts";
import * as Committee from "../../../protocol/Committee.ts";
import type { VerifyConflict, VerifyVotes } from "../../../protocol/consensus/output.ts";
import type { Domain } from "../../../protocol/Domain.ts";
import * as Vote from "../../../protocol/Vote.ts";
import type { Mesh } from "../../mesh/mesh.ts";
import type { Driver } from "../driver.ts";
import type { Members } from "../members.ts";

export interface SignatureCheckPorts {
  readonly members: Members;
  readonly domain: Domain;
  readonly bls: Pick<Bls, "verify" | "verifiedSum" | "aggregate">;
  readonly mesh: Pick<Mesh, "self" | "work" | "penalize">;
  readonly driver: Pick<Driver, "feed">;
}

/**
 * VOTE-2: verifies all signatures as one aggregate. If that fails, each is verified separately and charged to its voter
 * (VOTE-3).
 */
export function verifyVotes(ports: SignatureCheckPorts, { vote, votes }: VerifyVotes): void {
  const { members, domain, bls, mesh, driver } = ports;
  const keyOf = (signer: number): Uint8Array => Committee.member(members.committee, signer).key;
  const digest = Vote.digest(vote, domain);
  const keys = votes.map(({ signer }) => keyOf(signer));
  const signatures = votes.map(({ signature }) => signature);
  const sum = bls.verifiedSum(keys, digest, signatures);
  if (sum !== undefined) {
    const valid = votes.map(({ signer }) => signer);
    driver.feed({ type: "votes-verified", vote, valid, invalid: [], aggregate: sum });
    return;
  }
  const invalid = new Set<number>();
  const unchecked = votes.filter(({ isVerified }) => !isVerified);
  let left = unchecked.length;
  const conclude = (): void => {
    const valid = votes.filter(({ signer }) => !invalid.has(signer));
    driver.feed({
      type: "votes-verified",
      vote,
      valid: valid.map(({ signer }) => signer),
      invalid: [...invalid],
      aggregate: bls.aggregate(valid.map(({ signature }) => signature)),
    });
  };
  for (const { signer, signature } of unchecked) {
    const peer = members.peers[signer] ?? mesh.self;
    mesh.work(peer, "check", 0, () => {
      if (!bls.verify(keyOf(signer), digest, signature)) {
        invalid.add(signer);
        mesh.penalize(peer, "invalid-signature", "vote");
      }
      left -= 1;
      if (left === 0) conclude();
    });
  }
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
