import type { Bls } from "../../../base/crypto/bls.ts";
import * as Certificate from "../../../protocol/Certificate.ts";
import { refuseCertificate, refuseProposal, refuseVote } from "../../../protocol/consensus/admission.ts";
import type { Context } from "../../../protocol/consensus/context.ts";
import { isFault, type Rejection } from "../../../protocol/consensus/rejection.ts";
import { headerOf, recordOf } from "../../../protocol/consensus/state.ts";
import type { Domain } from "../../../protocol/Domain.ts";
import * as Header from "../../../protocol/Header.ts";
import * as Proposal from "../../../protocol/Proposal.ts";
import { verified } from "../../../protocol/Verified.ts";
import * as Vote from "../../../protocol/Vote.ts";
import type { ViewAnswer } from "../../chain/question.ts";
import type { ForkGuard } from "../../forks/forkGuard.ts";
import type { Mesh } from "../../mesh/mesh.ts";
import type { Body, EpochMessage, ProposalMessage, VoteMessage } from "../../mesh/message.ts";
import type { PeerId } from "../../network/transport.ts";
import type { OwnKeys } from "../../signer/ownKeys.ts";
import type { Driver } from "../driver.ts";
import type { Members } from "../members.ts";
import type { PayloadKeeper } from "../payloads.ts";

export interface InboxPorts {
  readonly members: Members;
  readonly domain: Domain;
  /** Payloads up to this size are sent whole instead of as shards. */
  readonly inlineBytesMax: number;
  readonly bls: Pick<Bls, "verifyAggregate">;
  readonly mesh: Pick<Mesh, "penalize" | "blame">;
  readonly payloads: PayloadKeeper;
  readonly context: Context;
  readonly driver: Pick<Driver, "state" | "feed">;
  /** Called when a leader has proposed a block. */
  readonly proposed: () => void;
  readonly keys: Pick<OwnKeys, "observe">;
  readonly forks: Pick<ForkGuard, "compare">;
}

/** Validates members' messages before they reach consensus. The work is charged to the sender (LIMIT-1). */
export class Inbox {
  readonly #ports: InboxPorts;

  constructor(ports: InboxPorts) {
    this.#ports = ports;
  }

  /** Handles a message for this epoch. */
  receive(from: PeerId, message: EpochMessage): void {
    switch (message.type) {
      case "proposal":
        this.#onLeadersProposal(from, message);
        return;
      case "vote":
        this.#onVote(from, message);
        return;
      case "certificate":
        this.#onCertificate(from, message.certificate, message.header);
    }
  }

  /** Handles a member's response to a `view` request. */
  takeView(from: PeerId, { certificates, proposal, header }: ViewAnswer): void {
    const { context } = this.#ports;
    for (const certificate of certificates) {
      if (certificate.vote.epoch === context.epoch) this.#onCertificate(from, certificate, header);
    }
    if (proposal?.epoch === context.epoch) this.#onFetchedProposal(from, proposal);
    if (header !== undefined) this.#ports.driver.feed({ type: "headers", from, headers: [header] });
  }

  #penalize(from: PeerId, why: string): void {
    this.#ports.mesh.penalize(from, "invalid-message", why);
  }

  #guard(from: PeerId, work: Promise<void>): void {
    work.catch((error: unknown) => {
      this.#ports.mesh.blame(from, error);
    });
  }

  /**
   * VOTE-1: penalizes a member that sends another member's message. An unrecognized peer is not penalized, because it
   * may be a member whose new transport key is not on L1 yet.
   */
  #refuseOther(from: PeerId, why: string): void {
    if (this.#ports.members.peers.includes(from)) this.#penalize(from, why);
  }

  /** Returns whether to process the message. Penalizes the sender if no honest peer would have sent it. */
  #isWanted(from: PeerId, rejection: Rejection | undefined): boolean {
    if (rejection !== undefined && isFault(rejection)) this.#penalize(from, rejection.code);
    return rejection === undefined;
  }

  #isSigned(from: PeerId, { keys, digest, signature }: Certificate.SignatureCheck): boolean {
    const isValid = this.#ports.bls.verifyAggregate(keys, digest, signature);
    if (!isValid) this.#ports.mesh.penalize(from, "invalid-signature", "aggregate");
    return isValid;
  }

  /**
   * LIMIT-3: only the leader may send its proposal unsolicited, and only the leader may attach a payload. An invalid
   * payload can therefore always be attributed.
   */
  #onLeadersProposal(from: PeerId, { proposal, body }: ProposalMessage): void {
    const { context, members, mesh, driver } = this.#ports;
    if (members.peers[proposal.leader] !== from) {
      this.#refuseOther(from, "proposal-of-another");
      return;
    }
    const rejection = refuseProposal(context, driver.state, proposal);
    if (rejection?.code === "duplicate") this.#takeBody(from, proposal, body);
    if (!this.#isWanted(from, rejection)) return;
    // PROP-8: the connection shows who sent it, so the signature can wait until it is verified with the other votes.
    const isFirst = recordOf(driver.state, proposal.view).proposals.length === 0;
    if (isFirst || this.#verify(from, proposal)) this.#take(from, proposal, body, !isFirst);
    else mesh.penalize(from, "invalid-signature", "proposal");
  }

  /** PROP-8: an invalid signature is not the sender's fault, because the sender may not have verified it. */
  #onFetchedProposal(from: PeerId, proposal: Proposal.Proposal): void {
    const { context, driver } = this.#ports;
    if (!this.#isWanted(from, refuseProposal(context, driver.state, proposal))) return;
    if (this.#verify(from, proposal)) this.#take(from, proposal, { kind: "none" }, true);
  }

  #verify(from: PeerId, proposal: Proposal.Proposal): boolean {
    const { members, domain, bls, keys } = this.#ports;
    const check = Proposal.check(proposal, members.committee, domain);
    if (check === undefined || !bls.verifyAggregate(check.keys, check.digest, check.signature)) return false;
    this.#guard(from, keys.observe(Proposal.vote(proposal).vote, check.keys));
    return true;
  }

  #take(from: PeerId, proposal: Proposal.Proposal, body: Body, isVerified: boolean): void {
    const { payloads, driver, proposed } = this.#ports;
    payloads.learn(proposal.header, proposal.view);
    this.#takeBody(from, proposal, body);
    driver.feed({ type: "proposal", from, proposal, isVerified });
    proposed();
  }

  #takeBody(from: PeerId, proposal: Proposal.Proposal, body: Body): void {
    const { payloads, members, inlineBytesMax } = this.#ports;
    const block = Header.hash(proposal.header);
    if (!payloads.isHeld(block)) return;
    if (body.kind === "whole") {
      // LIMIT-3: an oversized inline payload is rejected unchecked. Checking it would be slow, and no honest leader
      // sends one.
      const isTaken = body.payload.length <= inlineBytesMax && payloads.takeWhole(block, body.payload, true);
      if (!isTaken) this.#penalize(from, "payload");
    }
    if (body.kind !== "shards") return;
    const fault = payloads.takeShards(block, members.seat, body.shards);
    if (fault !== undefined) this.#penalize(from, fault.code);
  }

  #onVote(from: PeerId, { signed, shards }: VoteMessage): void {
    const { context, members, payloads, driver } = this.#ports;
    const { vote, signer } = signed;
    // VOTE-1: a vote must arrive over the voter's own connection. A peer may have several seats (PEERS-2).
    if (members.peers[signer] !== from) {
      this.#refuseOther(from, "vote-of-another");
      return;
    }
    if (!this.#isWanted(from, refuseVote(context, driver.state, signed))) return;
    if (shards !== undefined && vote.kind === "notarize") {
      const fault = payloads.takeShards(vote.block, signer, shards);
      if (fault !== undefined) this.#penalize(from, fault.code);
    }
    driver.feed({ type: "vote", from, vote: signed });
  }

  #onCertificate(from: PeerId, certificate: Certificate.Certificate, header: Header.Header | undefined): void {
    const { context, members, domain, driver, keys, forks } = this.#ports;
    const { vote } = certificate;
    const rejection = refuseCertificate(context, driver.state, certificate);
    const isKnown = rejection?.code === "duplicate";
    // ACC-5: a finalization for an old view may contradict a part of the chain that consensus no longer holds.
    const isPassed = vote.kind === "finalize" && vote.view <= driver.state.anchorView && !isKnown;
    const isOver = rejection?.code === "stale-view" || rejection?.code === "not-running";
    if (isPassed || isOver) forks.compare(from, certificate, header);
    if (isKnown) this.#takeHeader(from, vote, header);
    if (!this.#isWanted(from, rejection)) return;
    const checked = Certificate.checkWeight(certificate, members.committee, domain);
    if (!checked.ok) {
      this.#penalize(from, checked.fault.code);
      return;
    }
    if (!this.#isSigned(from, checked.check)) return;
    this.#guard(from, keys.observe(vote, checked.check.keys));
    driver.feed({ type: "certificate", from, certificate: verified(certificate) });
    this.#takeHeader(from, vote, header);
  }

  /** NOTAR-6: the header may be new even if the certificate is not. */
  #takeHeader(from: PeerId, vote: Vote.Vote, header: Header.Header | undefined): void {
    const block = Vote.block(vote);
    if (header === undefined || block === undefined || headerOf(this.#ports.driver.state, block) !== undefined) return;
    if (Header.hash(header) === block) this.#ports.driver.feed({ type: "headers", from, headers: [header] });
  }
}
