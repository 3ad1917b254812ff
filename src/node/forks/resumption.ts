import { equalBytes } from "../../base/codec/hex.ts";
import type { Bls } from "../../base/crypto/bls.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { L1View } from "../../l1/follower/l1View.ts";
import type { CertifiedResume, ResumeRefusal, ResumeRequest } from "../../protocol/api/resume.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import * as Committee from "../../protocol/Committee.ts";
import type { Domain } from "../../protocol/Domain.ts";
import * as Epochs from "../../protocol/Epochs.ts";
import * as Evidence from "../../protocol/Evidence.ts";
import * as Resume from "../../protocol/Resume.ts";
import { Epoch, NO_COMMITTEE, ValidatorId, type Height } from "../../protocol/scalars.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Mesh } from "../mesh/mesh.ts";
import type { PeerId } from "../network/transport.ts";
import type { OwnKeys } from "../signer/ownKeys.ts";
import { seatedSigner, type Signer } from "../signer/signer.ts";
import type { EvidenceLog } from "./evidenceLog.ts";

/** How often signed resumes are rebroadcast. */
export const RESUME_REPEAT_MS = 5_000;
/** The maximum number of resumes kept per signer. The ones that L1 prefers take priority. */
export const RESUMES_PER_SIGNER_MAX = 4;
/** The limit across all signers. */
const RESUMES_HELD_MAX = 2_048;

export interface ResumptionPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: ClusterConfig;
  readonly domain: Domain;
  readonly l1: L1View;
  readonly bls: Pick<Bls, "verify" | "aggregate">;
  readonly keys: Pick<OwnKeys, "signers">;
  readonly chain: ChainStore;
  readonly mesh: Mesh;
  /** The current epoch of this node. */
  readonly epoch: () => Epoch;
  /** Called when the result of `forbidsVoting` may have changed. */
  readonly changed: () => void;
  readonly evidence: Pick<EvidenceLog, "save">;
  /** Called when the disk or the signer fails. */
  readonly fail: (error: unknown) => void;
}

interface Held {
  readonly vote: Resume.SignedResume;
  readonly validator: bigint;
}

/**
 * RESUME-3, RESUME-4: collects a newer committee's signed decision to resume the chain. Each operator decides for their
 * own node. The nodes exchange signatures and aggregate them into a certificate, which the relayer submits to L1.
 */
export class ResumeCollector {
  readonly #ports: ResumptionPorts;
  readonly #held = new Map<string, Held>();
  readonly #certificates = new Map<string, CertifiedResume>();
  #pledged: Epoch | undefined;
  #isRenewing = false;
  #timer: CancelTimer | undefined;

  constructor(ports: ResumptionPorts) {
    this.#ports = ports;
  }

  get held(): number {
    return this.#held.size;
  }

  start(): void {
    this.#renew();
    this.#timer = this.#ports.clock.setTimer(RESUME_REPEAT_MS, () => {
      this.#repeat();
      this.start();
    });
  }

  close(): void {
    this.#timer?.();
  }

  /**
   * RESUME-2: returns whether this node must not vote in an epoch, because it has signed a resume of a later one, or is
   * about to.
   */
  forbidsVoting(epoch: Epoch): boolean {
    const isSigned = this.#ports.keys.signers().some((signer) => (signer.resumed()?.epoch ?? 0n) > epoch);
    return isSigned || (this.#pledged ?? 0n) > epoch;
  }

  /** The certified resume that L1 prefers to all others. */
  certificate(): CertifiedResume | undefined {
    const open = [...this.#certificates.values()].filter(({ message }) => message.epoch > this.#appliedEpoch());
    return open.sort((a, b) => (Resume.replaces(a.message, b.message) ? -1 : 1))[0];
  }

  /** RESUME-1: signs the operator's decision, unless L1 would refuse it. */
  async sign(request: ResumeRequest): Promise<ResumeRefusal | undefined> {
    const refused = await this.#refusal(request);
    const committee = this.#ports.l1.committee(request.committee);
    const signer = seatedSigner(this.#ports.keys.signers(), committee?.members ?? []);
    if (refused !== undefined || signer === undefined || committee === undefined)
      return refused ?? { code: "no-signer" };
    // Voting stops before the signature is requested, and restarts only if the signer refuses.
    this.#pledged = request.epoch;
    this.#ports.changed();
    const { epoch, block, committee: id } = request;
    const result = await signer.sign({ kind: "resume", epoch, block, committee: id });
    this.#pledged = undefined;
    this.#ports.changed();
    if (!result.ok) return { code: "signer-refused", refusal: result.refusal.code };
    this.#take({
      resume: { epoch, block, committee: id },
      signer: seatOf(committee, signer.publicKey),
      signature: result.signature,
    });
    this.#repeat();
    return undefined;
  }

  async #refusal({ epoch, block, committee: id }: ResumeRequest): Promise<ResumeRefusal | undefined> {
    const { keys, l1, chain } = this.#ports;
    const client = l1.lightClient();
    if (keys.signers().length === 0) return { code: "no-signer" };
    if (client === "live" || client === "unknown") return { code: "not-halted", lightClient: client };
    const committee = l1.committee(id);
    const checkpoint = l1.checkpoint();
    if (committee === undefined || checkpoint === undefined) return { code: "unknown-committee", committee: id };
    const installed = checkpoint.committee === NO_COMMITTEE ? 1n : checkpoint.committee;
    if (id <= installed) return { code: "committee-not-newer", given: id, installed };
    if (!l1.isTrusted(id)) return { code: "committee-not-trusted", committee: id };
    if (seatedSigner(keys.signers(), committee.members) === undefined) return { code: "not-a-member", committee: id };
    const height = await chain.heightOf(block);
    const header = height === undefined ? undefined : (await chain.blockAt(height))?.header;
    if (header === undefined) return { code: "unknown-block", block };
    if (header.height < checkpoint.height) {
      return { code: "block-below-checkpoint", height: header.height, checkpoint: checkpoint.height };
    }
    const { least, most } = this.#resumable(header.height);
    if (epoch < least || epoch > most) return { code: "epoch-out-of-bounds", given: epoch, least, most };
    // This node may have followed a later epoch than the last one in which it voted.
    const followed = this.#ports.epoch();
    return epoch > followed ? undefined : { code: "epoch-followed", given: epoch, followed };
  }

  /** The epochs that L1 allows for a resume from the block at `height`. */
  #resumable(height: Height): ReturnType<typeof Epochs.resumable> {
    const length = BigInt(this.#ports.config.epochLength);
    const last = this.#ports.l1.resumes().at(-1);
    return Epochs.resumable(height, length, last === undefined ? Epochs.FIRST_SHIFT : Epochs.shiftAfter(last, length));
  }

  /** After a restart, signs the last resume again, because signatures are not stored. */
  #renew(): void {
    for (const signer of this.#ports.keys.signers()) this.#renewOf(signer);
  }

  #renewOf(signer: Signer): void {
    const { l1 } = this.#ports;
    const resume = signer.resumed();
    const committee = resume === undefined ? undefined : l1.committee(resume.committee);
    if (resume === undefined || committee === undefined || this.#isRenewing) return;
    if (resume.epoch <= this.#appliedEpoch() || l1.lightClient() === "live") return;
    const seat = seatOf(committee, signer.publicKey);
    if (seat === -1 || this.#isHeld(resume, seat)) return;
    this.#isRenewing = true;
    const renewal = signer.sign({ kind: "resume", ...resume }).then((result) => {
      this.#isRenewing = false;
      if (result.ok) this.#take({ resume, signer: seat, signature: result.signature });
    });
    renewal.catch((error: unknown) => {
      this.#ports.fail(error);
    });
  }

  /** Accepts signed resumes from any peer. */
  receive(from: PeerId, votes: readonly Resume.SignedResume[]): void {
    for (const vote of votes) {
      this.#ports.mesh.work(from, "bulk", 0, () => {
        if (!this.#isWanted(vote)) return;
        if (!this.#isSigned(vote)) {
          this.#ports.mesh.penalize(from, "invalid-signature", "resume");
          return;
        }
        this.#take(vote);
        this.#send([vote]);
        this.#noticeOwnKey(vote).catch((error: unknown) => {
          this.#ports.fail(error);
        });
      });
    }
  }

  #isSigned({ resume, signer, signature }: Resume.SignedResume): boolean {
    const { l1, bls, domain } = this.#ports;
    const member = l1.committee(resume.committee)?.members[signer];
    if (member === undefined) return false;
    return bls.verify(member.key, Resume.digest(resume, domain), signature);
  }

  /** SIGN-8: a resume with this node's signature must be in the signer's record. */
  async #noticeOwnKey({ resume, signer: seat }: Resume.SignedResume): Promise<void> {
    const { keys, l1, logger } = this.#ports;
    const member = l1.committee(resume.committee)?.members[seat];
    const signer = keys.signers().find(({ publicKey }) => member !== undefined && equalBytes(member.key, publicKey));
    if (signer === undefined) return;
    const isKnown = await signer.observe({ kind: "resume", ...resume });
    if (!isKnown) logger.error("another machine is signing with this voting key", { ...resume });
  }

  /** Returns whether L1 could still apply the resume, and whether there is room for it. */
  #isWanted({ resume, signer }: Resume.SignedResume): boolean {
    const { l1 } = this.#ports;
    const checkpoint = l1.checkpoint();
    const member = l1.committee(resume.committee)?.members[signer];
    if (l1.lightClient() === "live" || checkpoint === undefined || member === undefined) return false;
    if (resume.committee <= checkpoint.committee || this.#isHeld(resume, signer)) return false;
    if (resume.epoch < this.#resumable(checkpoint.height).least) return false;
    const own = this.#of(member.validator);
    const isFull = own.length >= RESUMES_PER_SIGNER_MAX || this.#held.size >= RESUMES_HELD_MAX;
    return !isFull || (own[0] !== undefined && Resume.replaces(resume, own[0].vote.resume));
  }

  /** A validator's resumes, sorted so that the one L1 prefers comes last. */
  #of(validator: bigint): Held[] {
    const own = [...this.#held.values()].filter((held) => held.validator === validator);
    return own.sort((a, b) => (Resume.replaces(a.vote.resume, b.vote.resume) ? 1 : -1));
  }

  #isHeld(resume: Resume.Resume, signer: number): boolean {
    return this.#held.has(keyOf({ resume, signer }));
  }

  /** Adds a verified resume. Two resumes for the same epoch from different blocks are evidence (S5). */
  #take(vote: Resume.SignedResume): void {
    const committee = this.#ports.l1.committee(vote.resume.committee);
    const validator = committee?.members[vote.signer]?.validator;
    if (committee === undefined || validator === undefined) return;
    const own = this.#of(validator);
    for (const { vote: other } of own) {
      const evidence = { first: statement(other, validator), second: statement(vote, validator) };
      const offence = Evidence.offence(evidence.first.message, evidence.second.message);
      if (offence !== undefined) this.#ports.evidence.save(evidence, offence);
    }
    const lowest = own[0];
    const isFull = own.length >= RESUMES_PER_SIGNER_MAX || this.#held.size >= RESUMES_HELD_MAX;
    if (isFull && lowest !== undefined) this.#held.delete(keyOf(lowest.vote));
    this.#held.set(keyOf(vote), { vote, validator });
    this.#certify(vote.resume, committee);
  }

  #certify(resume: Resume.Resume, committee: Committee.Committee): void {
    const hash = Resume.hash(resume);
    const votes = [...this.#held.values()].map(({ vote }) => vote).filter((vote) => Resume.hash(vote.resume) === hash);
    const weight = votes.reduce((sum, { signer }) => sum + Committee.weightOf(committee, signer), 0n);
    if (this.#certificates.has(hash) || weight < Committee.quorum(Committee.totalWeight(committee))) return;
    const { bls } = this.#ports;
    const aggregate = bls.aggregate(votes.map(({ signature }) => signature));
    if (aggregate === undefined) return;
    const absent = Committee.absentBitmap(committee.members.length, new Set(votes.map(({ signer }) => signer)));
    this.#certificates.set(hash, { message: resume, absent, signature: aggregate });
    for (const [oldest, { message }] of this.#certificates) {
      if (message.epoch <= this.#appliedEpoch()) this.#certificates.delete(oldest);
    }
    this.#ports.logger.warn("a committee resumes the chain", { ...resume });
  }

  #appliedEpoch(): Epoch {
    return this.#ports.l1.resumes().at(-1)?.epoch ?? Epoch(0n);
  }

  #repeat(): void {
    const applied = this.#appliedEpoch();
    for (const [key, { vote }] of this.#held) if (vote.resume.epoch <= applied) this.#held.delete(key);
    const votes = [...this.#held.values()].map(({ vote }) => vote);
    votes.sort((a, b) => (Resume.replaces(a.resume, b.resume) ? -1 : 1));
    if (votes.length > 0) this.#send(votes.slice(0, Resume.SIGNED_MAX));
  }

  #send(votes: readonly Resume.SignedResume[]): void {
    const { mesh } = this.#ports;
    mesh.sendToAll(mesh.connected(), { type: "resumes", votes });
  }
}

function seatOf(committee: Committee.Committee, key: Uint8Array): number {
  return committee.members.findIndex((member) => equalBytes(member.key, key));
}

function keyOf({ resume, signer }: Pick<Resume.SignedResume, "resume" | "signer">): string {
  return `${Resume.hash(resume)}/${String(signer)}`;
}

function statement({ resume, signature }: Resume.SignedResume, validator: bigint): Evidence.Statement {
  const signers = { kind: "key" as const, validator: ValidatorId(validator) };
  return { message: { kind: "resume", ...resume }, signers, signature };
}
