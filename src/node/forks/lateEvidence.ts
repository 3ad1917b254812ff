import type { Bls } from "../../base/crypto/bls.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import type { L1View } from "../../l1/follower/l1View.ts";
import * as Certificate from "../../protocol/Certificate.ts";
import type { Committee } from "../../protocol/Committee.ts";
import type { ReportFork } from "../../protocol/consensus/output.ts";
import type { Domain } from "../../protocol/Domain.ts";
import * as Evidence from "../../protocol/Evidence.ts";
import * as Header from "../../protocol/Header.ts";
import { CommitteeId, Epoch, FIRST_EPOCH, type View } from "../../protocol/scalars.ts";
import * as Vote from "../../protocol/Vote.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Committees } from "../chain/committees.ts";
import type { Answer } from "../chain/question.ts";
import type { Mesh } from "../mesh/mesh.ts";
import type { PeerId } from "../network/transport.ts";
import type { EvidenceLog } from "./evidenceLog.ts";

/** How many late certificates are checked concurrently, per member and in total. */
export const LATE_PER_PEER_MAX = 4;
export const LATE_CHECKS_MAX = 64;
/** How long it takes to read the certificates of a view from the archive. */
const LOOKUP_MS = 0.15;
/** How many already relayed certificates are remembered. */
const LATE_PASSED_MAX = 1_024;
/** How long to wait for members to send a view's certificates. */
const INQUIRY_MS = 5_000;

/** `mine` is this node's finalization. Undefined if a resume made its block final. */
export type Fork = Pick<ReportFork, "mine" | "theirs">;

export interface LateEvidencePorts {
  readonly chain: ChainStore;
  readonly l1: L1View;
  readonly bls: Pick<Bls, "verifyAggregate">;
  readonly domain: Domain;
  readonly mesh: Mesh;
  readonly committees: Pick<Committees, "get">;
  /** The certificates of a view that are only in memory. */
  readonly held: (epoch: Epoch, view: View) => readonly Certificate.Certificate[];
  readonly evidence: Pick<EvidenceLog, "save">;
  /** Called when two finalizations conflict. */
  readonly forked: (fork: Fork) => void;
  readonly after: (ms: number) => AbortSignal;
}

/**
 * ACC-5: compares certificates from past views and epochs with the archive. Two conflicting certificates are evidence.
 * A finalization for a block other than the final one is a fork, as long as L1 trusts the committee. After that, its
 * members may have withdrawn their stake and sold their keys, so the finalization is ignored.
 */
export class LateEvidence {
  readonly #ports: LateEvidencePorts;
  readonly #checking = new Map<string, PeerId>();
  readonly #passed = new Set<string>();

  constructor(ports: LateEvidencePorts) {
    this.#ports = ports;
  }

  receive(from: PeerId, certificate: Certificate.Certificate, header: Header.Header | undefined): void {
    // Checks are per sender. Otherwise a forged or incomplete copy could displace the genuine certificate.
    const key = `${from}/${Vote.key(certificate.vote)}`;
    const own = [...this.#checking.values()].filter((peer) => peer === from).length;
    if (this.#checking.has(key)) return;
    if (own >= LATE_PER_PEER_MAX || this.#checking.size >= LATE_CHECKS_MAX) return;
    this.#checking.set(key, from);
    this.#ports.mesh.charge(from, LOOKUP_MS);
    this.#compare(from, certificate, header)
      .catch((error: unknown) => {
        this.#ports.mesh.blame(from, error);
      })
      .finally(() => this.#checking.delete(key));
  }

  async #compare(from: PeerId, certificate: Certificate.Certificate, header: Header.Header | undefined): Promise<void> {
    const held = (await this.#held(certificate)).filter(({ vote }) => Vote.contradict(vote, certificate.vote));
    const fork = await this.#forkOf(certificate, header, held);
    if (held.length === 0 && fork === undefined) return;
    const committee = await this.#committeeOf(certificate.vote.epoch);
    // A copy that adds the header, or that reveals a fork, is worth processing even if the certificate is known.
    const finding = [Vote.key(certificate.vote), isHeaderOf(certificate, header), fork !== undefined].join();
    if (committee === undefined || this.#passed.has(finding) || !this.#verify(from, certificate, committee)) return;
    const statement = (one: Certificate.Certificate): Evidence.Statement => ({
      message: one.vote,
      signers: { kind: "committee", committee: committee.id, absent: one.absent },
      signature: one.signature,
    });
    for (const other of held) {
      const offence = Evidence.offence(other.vote, certificate.vote);
      const evidence = { first: statement(other), second: statement(certificate) };
      if (offence !== undefined) this.#ports.evidence.save(evidence, offence);
    }
    this.#passOn(finding, certificate, header);
    // Checked again, because a resume may have been applied during the verification.
    if (fork !== undefined && this.#ports.l1.isTrusted(committee.id) && !this.#isEnded(certificate)) {
      this.#ports.forked(fork);
    }
  }

  /** The certificates of the same view, from the archive and from memory. */
  async #held({ vote }: Certificate.Certificate): Promise<Certificate.Certificate[]> {
    const { chain, held } = this.#ports;
    const inMemory = held(vote.epoch, vote.view);
    const kinds = ["notarize", "nullify", "finalize"] as const;
    const archived = await Promise.all(kinds.map((kind) => chain.certificate(vote.epoch, vote.view, kind)));
    return kinds.flatMap((kind, index) => archived[index] ?? inMemory.find((one) => one.vote.kind === kind) ?? []);
  }

  /** The fork that a late finalization reveals. */
  async #forkOf(
    certificate: Certificate.Certificate,
    header: Header.Header | undefined,
    held: readonly Certificate.Certificate[],
  ): Promise<Fork | undefined> {
    const { chain } = this.#ports;
    if (this.#isEnded(certificate) || !Certificate.isFinalization(certificate)) return undefined;
    const same = held.find((other) => Certificate.isFinalization(other));
    if (same !== undefined && Certificate.isFinalization(same)) return { mine: same, theirs: certificate };
    if (!isHeaderOf(certificate, header) || header.height > chain.height) return undefined;
    const own = await chain.blockAt(header.height);
    if (own === undefined || Header.hash(own.header) === certificate.vote.block) return undefined;
    const found = await chain.finalization(header.height, chain.height, false);
    const mine = found?.certificate;
    return { mine: mine !== undefined && Certificate.isFinalization(mine) ? mine : undefined, theirs: certificate };
  }

  /** A branch that a resume has abandoned is not a fork. */
  #isEnded({ vote }: Certificate.Certificate): boolean {
    return this.#ports.chain.resumes.some(({ epoch }) => epoch > vote.epoch);
  }

  async #committeeOf(epoch: Epoch): Promise<Committee | undefined> {
    const { chain, committees } = this.#ports;
    const resumed = chain.resumes.find((taken) => taken.epoch === epoch);
    if (resumed !== undefined) return committees.get(resumed.committee);
    if (epoch === FIRST_EPOCH) return committees.get(CommitteeId(1n));
    // The epoch of genesis has no committee.
    if (epoch < FIRST_EPOCH) return undefined;
    const height = await chain.handoverHeight(Epoch(epoch - 1n));
    const handover = height === undefined ? undefined : await chain.blockAt(height);
    return handover === undefined ? undefined : committees.get(handover.header.nextCommittee);
  }

  #verify(from: PeerId, certificate: Certificate.Certificate, committee: Committee): boolean {
    const { bls, domain, mesh } = this.#ports;
    const isValid = Certificate.findFault(certificate, committee, domain, bls) === undefined;
    if (!isValid) mesh.penalize(from, "invalid-signature", "late certificate");
    return isValid;
  }

  /** Relays the certificate, because other members may hold conflicting ones that this node has never seen. */
  #passOn(finding: string, certificate: Certificate.Certificate, header: Header.Header | undefined): void {
    this.#passed.add(finding);
    keepNewest(this.#passed, LATE_PASSED_MAX);
    this.#sendToAll(certificate, header);
  }

  /**
   * ACC-6: after a fork, the evidence is in the lower of the two views, so this requests that view's certificates from
   * all members. It also sends them both finalizations with their headers, so that they detect the fork themselves.
   */
  async inquire({ mine, theirs }: Fork): Promise<void> {
    const { mesh, after } = this.#ports;
    for (const certificate of mine === undefined ? [theirs] : [theirs, mine]) {
      this.#sendToAll(certificate, await this.#headerOf(certificate));
    }
    const views: View[] = [theirs.vote.view];
    if (mine?.vote.epoch === theirs.vote.epoch) views.push(mine.vote.view);
    const view = views.reduce((least, other) => (other < least ? other : least));
    const signal = after(INQUIRY_MS);
    for (const peer of mesh.connected()) {
      void mesh.ask(peer, { kind: "view", epoch: theirs.vote.epoch, view }, signal).then((answer) => {
        this.#take(peer, answer);
      });
    }
  }

  #take(from: PeerId, answer: Answer | undefined): void {
    if (answer?.kind !== "view") return;
    for (const certificate of answer.certificates) this.receive(from, certificate, answer.header);
  }

  async #headerOf({ vote }: Certificate.Finalization): Promise<Header.Header | undefined> {
    const { chain } = this.#ports;
    const height = await chain.heightOf(vote.block);
    return height === undefined ? undefined : (await chain.blockAt(height))?.header;
  }

  #sendToAll(certificate: Certificate.Certificate, header: Header.Header | undefined): void {
    const { mesh } = this.#ports;
    mesh.sendToAll(mesh.connected(), { type: "certificate", certificate, ...(header && { header }) });
  }
}

function isHeaderOf({ vote }: Certificate.Certificate, header: Header.Header | undefined): header is Header.Header {
  return header !== undefined && Header.hash(header) === Vote.block(vote);
}
