import type { Bls } from "../../../base/crypto/bls.ts";
import type { Hash } from "../../../base/crypto/hash.ts";
import { assert } from "../../../base/runtime/assert.ts";
import type { Clock } from "../../../base/runtime/clock.ts";
import { keepNewest } from "../../../base/runtime/keepNewest.ts";
import type { Logger } from "../../../base/runtime/logger.ts";
import { Serial } from "../../../base/runtime/serial.ts";
import { SELF } from "../../../protocol/consensus/input.ts";
import type { Propose } from "../../../protocol/consensus/output.ts";
import * as Header from "../../../protocol/Header.ts";
import * as Vote from "../../../protocol/Vote.ts";
import type { Mesh } from "../../mesh/mesh.ts";
import type { Body } from "../../mesh/message.ts";
import type { Signer } from "../../signer/signer.ts";
import type { Driver } from "../driver.ts";
import type { Members } from "../members.ts";
import type { PayloadKeeper } from "../payloads.ts";
import type { VoteLog } from "../voteLog.ts";

/** How many signed votes are cached for rebroadcasting. */
export const OWN_VOTES_MAX = 192;
/** The maximum number of votes waiting for the disk or the signer. */
export const SIGNING_MAX = 256;

export interface VotesPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly members: Members;
  readonly bls: Pick<Bls, "expand">;
  readonly signer: Pick<Signer, "sign">;
  readonly voteLog: Pick<VoteLog, "sync">;
  readonly mesh: Pick<Mesh, "send" | "sendToAll">;
  readonly payloads: PayloadKeeper;
  readonly driver: Pick<Driver, "isRunning" | "feed" | "fail">;
}

/**
 * Sends this member's votes and proposals. Votes are signed in the order requested, and sent only once
 * the vote log is on disk (SAFE-1).
 */
export class Votes {
  readonly #ports: VotesPorts;
  readonly #own = new Map<string, Vote.SignedVote>();
  readonly #signing = new Set<string>();
  readonly #turns = new Serial();
  #refused = "";

  constructor(ports: VotesPorts) {
    this.#ports = ports;
  }

  /** Signs and broadcasts a vote. A vote that is already signed is only rebroadcast. */
  sign(vote: Vote.Vote): void {
    this.#afterSigning(vote, (signed) => {
      this.#broadcastVote(signed);
    });
  }

  /** Like `sign`, but sends the vote as part of the proposal. */
  propose(output: Propose): void {
    const { epoch, view, header } = output;
    assert(header.viewNumber <= view, "a block is proposed in its own view, or again in a later one");
    this.#afterSigning(Vote.notarize(epoch, view, Header.hash(header)), async (signed) => {
      await this.#ports.payloads.restore(header, view);
      if (this.#ports.driver.isRunning()) this.#broadcastProposal(output, signed);
    });
  }

  /** Resolves once all votes requested so far have been signed and sent. */
  settled(): Promise<void> {
    return this.#turns.idle();
  }

  #afterSigning(vote: Vote.Vote, send: (signed: Vote.SignedVote) => void | Promise<void>): void {
    const key = Vote.key(vote);
    const { signer, voteLog, members, logger, driver } = this.#ports;
    assert(vote.epoch === members.epoch, "a member signs only in the epoch of its seat");
    if (this.#signing.has(key) || this.#signing.size >= SIGNING_MAX) return;
    this.#signing.add(key);
    // Start the sync now, outside the signing queue. It only has to cover the records logged up to this vote.
    const durable = voteLog.sync();
    const work = async (): Promise<void> => {
      const known = this.#own.get(key);
      if (!driver.isRunning()) return;
      if (known !== undefined) {
        await durable;
        if (driver.isRunning()) await send(known);
        return;
      }
      // Once it has signed `finalize`, the signer refuses `nullify`. The certificate must therefore be on disk first,
      // or this node could not help to end the view after a crash.
      if (vote.kind === "finalize") await durable;
      // The signer syncs its own record in parallel.
      const [result] = await Promise.all([signer.sign(vote), durable]);
      if (!driver.isRunning()) return;
      if (!result.ok) {
        const { refusal } = result;
        // The reason is often the same for a whole epoch, and is logged only once.
        if (refusal.code !== this.#refused) logger.warn("signer refused", { vote: key, refusal });
        this.#refused = refusal.code;
        return;
      }
      const { signature } = result;
      const point = this.#ports.bls.expand?.(signature);
      const signed = { vote, signer: members.seat, signature, ...(point && { point }) };
      this.#remember(key, signed);
      await send(signed);
      driver.feed({ type: "vote", from: SELF, vote: signed });
    };
    durable.catch(() => undefined);
    void this.#turns.run(async () => {
      await work().catch((error: unknown) => driver.fail(error));
      this.#signing.delete(key);
    });
  }

  #remember(key: string, signed: Vote.SignedVote): void {
    this.#own.set(key, signed);
    keepNewest(this.#own, OWN_VOTES_MAX);
  }

  #broadcastVote(signed: Vote.SignedVote): void {
    const { mesh, members, payloads, clock } = this.#ports;
    const { vote, signer } = signed;
    const shards = vote.kind === "notarize" ? payloads.shardsOf(vote.block, signer) : undefined;
    const seat =
      vote.kind === "notarize" && shards !== undefined ? payloads.builderIn(vote.block, vote.view) : undefined;
    const builder = seat === undefined || seat === signer ? undefined : members.peers[seat];
    if (builder !== undefined) mesh.sendToAll([builder], { type: "vote", signed });
    const others = members.peers.filter((peer) => peer !== builder);
    mesh.sendToAll(others, { type: "vote", signed, ...(shards && { shards }) });
    // Defer the payload check, so that the vote goes out first.
    if (vote.kind === "notarize") clock.setTimer(0, () => this.#prepare(vote.block));
  }

  #prepare(block: Hash): void {
    if (this.#ports.driver.isRunning()) this.#ports.payloads.prepare(block);
  }

  #broadcastProposal({ epoch, view, parentView, header }: Propose, signed: Vote.SignedVote): void {
    const { mesh, members, payloads } = this.#ports;
    const leader = signed.signer;
    const proposal = { epoch, view, header, parentView, leader, signature: signed.signature };
    const repeats = header.viewNumber !== view;
    const whole = repeats ? { kind: "none" as const } : payloads.wholeBody(Header.hash(header));
    if (whole !== undefined) {
      mesh.sendToAll(members.peers, { type: "proposal", proposal, body: whole });
      return;
    }
    for (const [seat, peer] of members.peers.entries()) {
      if (seat === leader) continue;
      const shards = payloads.shardsOf(Header.hash(header), seat);
      const body: Body = shards === undefined ? { kind: "none" } : { kind: "shards", shards };
      mesh.send(peer, { type: "proposal", proposal, body });
    }
    // DA-8: like every member, the leader sends its own shards with its vote.
    this.#broadcastVote(signed);
  }
}
