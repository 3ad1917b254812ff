import type { GatewayQueries } from "../../api/gatewayQueries.ts";
import type { NodeStatus } from "../../api/health.ts";
import type { ResumeRefusal, ResumeRequest } from "../../api/resume.ts";
import type { SubmitOutcome } from "../../api/submission.ts";
import { beginningOf } from "../../chain/beginning.ts";
import { ChainStore } from "../../chain/chainStore.ts";
import type { EvidenceAt } from "../../chain/evidenceStore.ts";
import type { PayloadFiles } from "../../chain/payloadFiles.ts";
import type { Answer, Question, ViewAnswer } from "../../chain/question.ts";
import type { FinalBlock, KnownLightClientState } from "../../chain/records.ts";
import { answer, NEXT_BLOCK_MS, type Served } from "../../chain/serve.ts";
import { equalBytes } from "../../codec/hex.ts";
import type { Tuning } from "../../consensus/context.ts";
import type { Bls } from "../../crypto/bls.ts";
import type { Hash } from "../../crypto/hash.ts";
import { BlockBudget } from "../../engine/building/blockBudget.ts";
import { limitsFor } from "../../engine/building/buildBlock.ts";
import { runEpoch, type EngineObserver, type RunningEpoch } from "../../engine/engine.ts";
import { membersOf, type Members } from "../../engine/members.ts";
import { Forwarding } from "../../engine/outbox/forwarding.ts";
import { VoteLog, type Journal } from "../../engine/voteLog.ts";
import { LateEvidence, type Fork } from "../../forks/lateEvidence.ts";
import { ResumeCollector } from "../../forks/resumption.ts";
import type { L1View } from "../../l1/follower/l1View.ts";
import { Bandwidth } from "../../mempool/bandwidth.ts";
import { LeaseBook } from "../../mempool/leases.ts";
import * as Mempool from "../../mempool/mempool.ts";
import { keysOf, openPayload, type OpenedPayload } from "../../mempool/openPayload.ts";
import { CommitteePeers } from "../../mesh/committeePeers.ts";
import { Mesh } from "../../mesh/mesh.ts";
import { epochOf, type EpochMessage } from "../../mesh/message.ts";
import type { PeerId, Transport } from "../../network/transport.ts";
import type * as Certificate from "../../protocol/Certificate.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import type { Committee } from "../../protocol/Committee.ts";
import type { Domain } from "../../protocol/Domain.ts";
import type { Evidence, Offence } from "../../protocol/Evidence.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import * as Header from "../../protocol/Header.ts";
import type { Proposal } from "../../protocol/Proposal.ts";
import { type Epoch, GENESIS_HEIGHT, Height, NO_COMMITTEE, View, type CommitteeId } from "../../protocol/scalars.ts";
import type { Transaction } from "../../protocol/Transaction.ts";
import type * as Vote from "../../protocol/Vote.ts";
import { expectPresent } from "../../runtime/assert.ts";
import { sleep, type Clock } from "../../runtime/clock.ts";
import { toError } from "../../runtime/errors.ts";
import type { Logger } from "../../runtime/logger.ts";
import type { Random } from "../../runtime/random.ts";
import { timeLimit } from "../../runtime/timeLimit.ts";
import type { Thread } from "../../runtime/workQueue.ts";
import { seatedSigner, type Signer, type VotingKeys } from "../../signer/signer.ts";
import type { Store } from "../../storage/store.ts";
import { catchUp, isAhead, store, type Finalized, type SyncPorts } from "../../sync/catchUp.ts";
import { Fetcher, type Source } from "../../sync/fetcher.ts";
import { follow } from "../../sync/follow.ts";
import { Payloads } from "../../sync/payloads.ts";
import { dueResume, takeResume } from "../../sync/resume.ts";
import { EarlyMessages } from "./earlyMessages.ts";
import { runEpochs } from "./epochs.ts";
import { RETRY_AFTER_MS, ROOM_RETRY_MS, submit, acceptForwarded } from "./submissions.ts";

/** The dependencies that differ between production and simulation. The caller is responsible for closing them. */
export interface CorePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly transport: Transport;
  /** Other nodes' gateways. A node outside the committee uses them to fetch blocks and submit transactions. */
  readonly gateways: readonly Source[];
  readonly store: Store;
  readonly payloads: PayloadFiles;
  readonly journal: Journal;
  readonly l1: L1View;
  readonly bls: Bls;
  /** Runs the work triggered by messages from other nodes. */
  readonly thread: Thread;
  /** Absent on an observer, which verifies, stores and serves everything but signs nothing. */
  readonly keys?: VotingKeys;
  /** Called once if the core stops because of a local error, such as a disk failure. */
  readonly onFatal?: (error: Error) => void;
  /** Receives every consensus output before it is executed. Used for metrics. */
  readonly observer?: EngineObserver;
  /** Receives every proposal for the current epoch before it is verified. Used to check the clock. */
  readonly onProposal?: (members: Members, from: PeerId, proposal: Proposal) => void;
}

export interface CoreOptions {
  readonly config: ClusterConfig;
  /** Salted with the genesis hash (`Genesis.hash(config)`). */
  readonly domain: Domain;
  /** How many recent payloads to keep (default: all). Headers and certificates are never deleted. */
  readonly payloadRetentionHeights?: bigint;
  readonly mempool?: Mempool.Limits;
  readonly tuning?: Tuning;
}

export interface FinalBlocks extends Pick<Finalized, "contents"> {
  readonly blocks: readonly FinalBlock[];
  readonly certificates: readonly Certificate.Certificate[];
}

/** The maximum number of evidence entries per response. */
export const EVIDENCE_PAGE_MAX = 1_000;
/** Limits on the blocks and payload bytes per response. The gateway hashes a whole response in one go. */
export const FINAL_BLOCKS_MAX = 256;
export const FINAL_BYTES_MAX = 4 * 1024 * 1024;
/** After a restart, the transactions of this many blocks are read again, so that none is included twice. */
export const REMEMBERED_BLOCKS = 1024n;
const REMEMBERED_BYTES = 64 * 1024 * 1024;
/** How often to try to apply a resume. */
const RESUME_MS = 1_000;
/** After this long without a new block, a member checks whether other nodes are ahead. */
const STALL_MS = 10_000;
/** The timeout for requests to other nodes. */
const REQUEST_TIMEOUT_MS = 5_000;
/** How often a node without a seat resends its pending transactions to a member. */
const RELAY_INTERVAL_MS = 2_000;
/** The minimum interval between two notices to the same member that its epoch is over. */
const HANDOVER_MS = 500;

/** A node's current activity. Only a `running` node accepts transactions into its own mempool. */
export type Stage = "starting" | "stopped" | "catching-up" | "without-committee" | "running";

const NOT_READY = {
  starting: "the store is not open",
  stopped: "the node has stopped",
  "catching-up": "the node is catching up with the chain",
  "without-committee": "the committee has not appeared on L1 yet",
  running: undefined,
} as const satisfies Readonly<Record<Stage, string | undefined>>;

/** The node's logic, independent of files, sockets and keys. It stores the chain, votes, and serves other nodes. */
export class Core {
  readonly #ports: CorePorts;
  readonly #options: CoreOptions;
  readonly #mempool: Mempool.Mempool;
  readonly #leases: LeaseBook;
  readonly #bandwidth: Bandwidth;
  readonly #budget: BlockBudget;
  readonly #mesh: Mesh;
  readonly #fetcher: Fetcher;
  readonly #forwarding: Forwarding;
  readonly #peers: CommitteePeers;
  readonly #early = new EarlyMessages();
  readonly #stopped = new AbortController();
  readonly #listeners = new Set<(height: Height) => void>();
  readonly #finalListeners = new Set<(final: FinalBlocks) => void>();
  readonly #handoverSentAtMs = new Map<PeerId, number>();
  #opened: Opened | undefined;
  #epoch: RunningEpoch | undefined;
  #stage = new AbortController();
  #isFollowing = false;
  #isCatchingUp = false;
  #isForked = false;
  /** Whether the mempool may still contain transactions from blocks that are already stored. */
  #mustRemember = true;
  #fault: Error | undefined;
  #lightClient: KnownLightClientState | undefined;
  #keptLightClient: KnownLightClientState | undefined;
  #previous: Committee | undefined;
  #loop: Promise<void> = Promise.resolve();
  /** Serializes evidence writes so that nothing is saved twice. */
  #evidenceWrites: Promise<void> = Promise.resolve();

  constructor(ports: CorePorts, options: CoreOptions) {
    this.#ports = ports;
    this.#options = options;
    const { clock, random, transport, thread, logger, gateways } = ports;
    const { limits } = options.config;
    this.#mempool = Mempool.createMempool(limitsFor(options.mempool ?? Mempool.DEFAULT_LIMITS, limits));
    this.#leases = new LeaseBook(Genesis.hash(options.config));
    this.#bandwidth = new Bandwidth(clock, options.config.freeBytesPerSecond);
    this.#budget = new BlockBudget(clock, limits.payloadBytesMax);
    this.#peers = new CommitteePeers(transport);
    this.#mesh = new Mesh({
      transport,
      thread,
      limits,
      logger,
      onFailure: (error) => {
        this.#fail(error);
      },
      onFault: (error) => {
        this.#fault = error;
        this.#stage.abort();
      },
    });
    this.#forwarding = new Forwarding({ clock, mempool: this.#mempool, mesh: this.#mesh });
    this.#fetcher = new Fetcher(clock, random, () => [
      ...this.#mesh.connected().map((id) => this.#member(id)),
      ...gateways,
    ]);
  }

  #member(id: PeerId): Source {
    return {
      name: id,
      ask: (question, signal) => this.#mesh.ask(id, question, signal),
      blame: (why) => {
        if (typeof why === "string") this.#mesh.penalize(id, "invalid-message", why);
        else this.#mesh.blame(id, why);
      },
    };
  }

  /** Opens the store and joins consensus once the committee appears on L1. Rejects if the store is corrupt. */
  async start(): Promise<void> {
    const ports = this.#ports;
    const { signal } = this.#stopped;
    const chain = await ChainStore.open(ports.store, ports.payloads, Genesis.header(this.#options.config));
    const voteLog = new VoteLog(ports.journal, chain, ports.logger);
    await voteLog.replay(beginningOf(chain).epoch);
    this.#isForked = voteLog.isForked || (await chain.fork()) !== undefined;
    this.#lightClient = this.#keptLightClient = await chain.lightClient();
    const opened = this.#open(chain, voteLog);
    this.#opened = opened;
    this.#leases.replace(ports.l1.leases());
    this.#readLightClient();
    const forget = ports.l1.onChange(() => {
      this.#onL1Change();
    });
    signal.addEventListener("abort", forget, { once: true });
    ports.keys?.onChange(() => {
      if (signal.aborted) return;
      this.#guard(this.#updatePeers());
      this.#recheck();
    });
    this.#mesh.listen({
      epoch: (from, message, bytes) => {
        this.#onEpochMessage(from, message, bytes);
      },
      transactions: (from, transactions) => {
        this.#onTransactions(from, transactions);
      },
      resumes: (from, votes) => {
        opened.resumption.receive(from, votes);
      },
      answer: (question, from) => this.answer(question, from),
      connected: (peer) => {
        this.#forwarding.connected(peer);
      },
    });
    await this.#updatePeers();
    opened.resumption.start();
    this.#watchForStall(chain.height);
    this.#loop = this.#run().catch((error: unknown) => {
      this.#fail(error);
    });
  }

  /** Stops all work and resolves once everything is on disk. It is idempotent and leaves the ports open. */
  async stop(): Promise<void> {
    this.#halt();
    await Promise.allSettled([this.#loop, this.#evidenceWrites]);
  }

  #halt(): void {
    this.#stopped.abort();
    this.#stage.abort();
    this.#opened?.resumption.close();
    this.#mesh.close();
  }

  #fail(error: unknown): void {
    if (this.#stopped.signal.aborted) return;
    const fault = toError(error);
    this.#ports.logger.error("stopping after a fatal error", { error: fault });
    this.#halt();
    this.#ports.onFatal?.(fault);
  }

  #guard(work: Promise<void>): void {
    work.catch((error: unknown) => {
      this.#fail(error);
    });
  }

  #open(chain: ChainStore, voteLog: VoteLog): Opened {
    const { clock, logger, l1, bls } = this.#ports;
    const { config, domain } = this.#options;
    const retentionHeights = this.#retentionHeights;
    const committee = (id: CommitteeId): Promise<Committee | undefined> => this.#committee(chain, id);
    const mesh = this.#mesh;
    const fetcher = this.#fetcher;
    const save = (evidence: Evidence, offence: Offence): void => {
      this.#saveEvidence(chain, evidence, offence);
    };
    const payloads = new Payloads({ chain, fetcher, config, logger, retentionHeights, committee });
    const late = new LateEvidence({
      chain,
      l1,
      bls,
      domain,
      mesh,
      committee,
      save,
      held: (epoch, view) => (this.#epoch?.members.epoch === epoch ? this.#epoch.view(view).certificates : []),
      forked: (fork) => {
        this.#onFork(fork);
      },
      after: (ms) => timeLimit(clock, ms, this.#stopped.signal).signal,
    });
    const resumption = new ResumeCollector({
      clock,
      logger,
      config,
      domain,
      l1,
      bls,
      chain,
      mesh,
      save,
      signers: () => this.#signers,
      epoch: () => beginningOf(chain).epoch,
      changed: () => {
        this.#recheck();
      },
      fail: (error) => {
        this.#fail(error);
      },
    });
    const sync: SyncPorts = {
      clock,
      config,
      domain,
      bls,
      l1,
      chain,
      fetcher,
      payloads,
      committee,
      signed: (vote, keys) => this.#checkOwnSignature(vote, keys),
      announce: (final) => {
        this.#announce(final);
      },
      stored: (height) => {
        for (const listener of [...this.#listeners]) listener(height);
        if (retentionHeights !== undefined && height > retentionHeights) {
          this.#guard(chain.prunePayloads(Height(height - retentionHeights)));
        }
      },
    };
    return { chain, voteLog, payloads, late, resumption, sync, served: this.#serve(chain, payloads) };
  }

  /** Returns a committee from L1, which has the latest addresses, and falls back to the stored copy. */
  async #committee(chain: ChainStore, id: CommitteeId): Promise<Committee | undefined> {
    const known = this.#ports.l1.committee(id);
    const kept = await chain.committee(id);
    if (known !== undefined && kept === undefined) await chain.saveCommittee(known);
    return known ?? kept;
  }

  get #signers(): readonly Signer[] {
    return this.#ports.keys?.signers() ?? [];
  }

  /** INDEX-5: payloads are kept at least until the next handover has listed them. */
  get #retentionHeights(): bigint | undefined {
    const { config, payloadRetentionHeights: chosen } = this.#options;
    const least = BigInt(config.epochLength);
    return chosen === undefined || chosen > least ? chosen : least;
  }

  #expectOpened(): Opened {
    return expectPresent(this.#opened, "an open store");
  }

  #run(): Promise<void> {
    const { clock, logger, l1 } = this.#ports;
    const { chain, sync } = this.#expectOpened();
    const stages = {
      begin: (): AbortSignal => {
        this.#stage = new AbortController();
        if (this.#stopped.signal.aborted) this.#stage.abort();
        return this.#stage.signal;
      },
      isResumeDue: (): boolean => dueResume(chain, l1) !== undefined,
      catchUp: async (signal: AbortSignal): Promise<void> => {
        this.#isCatchingUp = true;
        await this.#catchUp(signal).finally(() => (this.#isCatchingUp = false));
      },
      nextSeat: (): Promise<Members | undefined> => this.#nextSeat(),
      runEpoch: (members: Members, signal: AbortSignal) => this.#runEpoch(members, signal),
      follow: async (signal: AbortSignal): Promise<void> => {
        this.#isFollowing = true;
        this.#mustRemember = true;
        this.#guard(this.#relayPending(signal));
        const isIdle = this.#isForked || dueResume(chain, l1) !== undefined;
        // After a fork, or before a resume, new blocks may belong to the branch that will be removed.
        await (isIdle ? sleep(clock, RESUME_MS, signal) : follow(sync, signal));
        this.#isFollowing = false;
      },
    };
    return runEpochs(stages, { clock, logger }, this.#stopped.signal);
  }

  async #catchUp(signal: AbortSignal): Promise<void> {
    const { l1 } = this.#ports;
    const { chain, sync } = this.#expectOpened();
    this.#mustRemember = true;
    await this.#updatePeers();
    for (;;) {
      const resume = dueResume(chain, l1);
      // A resume far ahead is reached faster by following finalizations first.
      const isNear = resume !== undefined && (this.#isForked || resume.height <= chain.height + REMEMBERED_BLOCKS);
      if (isNear && !(await this.#takeResume(signal))) return;
      if (isNear) continue;
      if (this.#isForked) return;
      const isEnough = (): boolean => resume !== undefined && resume.height <= chain.height + REMEMBERED_BLOCKS;
      await catchUp(sync, isEnough, signal);
      if (!isEnough() || signal.aborted) return;
    }
  }

  async #takeResume(signal: AbortSignal): Promise<boolean> {
    const { l1, logger } = this.#ports;
    const { chain, sync, voteLog } = this.#expectOpened();
    const resume = dueResume(chain, l1);
    if (resume === undefined) return true;
    // RESUME-8: the transactions of removed blocks may be included again.
    const rolledBack = (): void => {
      Mempool.forgetIncluded(this.#mempool);
      this.#announce({ blocks: [], certificate: undefined });
    };
    if (!(await takeResume({ ...sync, rolledBack }, resume, signal))) return false;
    await voteLog.leaveBehind();
    this.#isForked = false;
    logger.warn("resumed the chain", { ...resume });
    this.#readLightClient();
    return true;
  }

  /** This node's seat in the next epoch; undefined if it has none or must not vote (SAFE-7). */
  async #nextSeat(): Promise<Members | undefined> {
    const { chain } = this.#expectOpened();
    await this.#updatePeers();
    const { epoch, committee: id } = beginningOf(chain);
    const committee = await this.#committee(chain, id);
    if (committee === undefined || !this.#mayVote(epoch)) return undefined;
    const signer = seatedSigner(this.#signers, committee.members);
    return signer && membersOf(epoch, committee, this.#options.config, signer.publicKey);
  }

  async #runEpoch(members: Members, signal: AbortSignal) {
    const { clock, logger, l1, bls, observer } = this.#ports;
    const { config, domain, tuning } = this.#options;
    const { chain, voteLog, sync, late } = this.#expectOpened();
    if (this.#mustRemember) await this.#rememberNewest();
    this.#mustRemember = false;
    this.#bandwidth.shareAmong(members.committee.members.length);
    const ending = await runEpoch(
      {
        clock,
        logger,
        config,
        domain,
        tuning,
        bls,
        l1,
        chain,
        voteLog,
        observer,
        mempool: this.#mempool,
        leases: this.#leases,
        bandwidth: this.#bandwidth,
        budget: this.#budget,
        mesh: this.#mesh,
        fetcher: this.#fetcher,
        forwarding: this.#forwarding,
        signer: expectPresent(seatedSigner(this.#signers, members.committee.members), "the signer of a member"),
        store: (final, stop) => store(sync, final, final.headers.at(-1)?.height ?? chain.height, stop),
        remember: (headers) => this.#rememberLate(headers),
        finalPayload: (block) => this.#finalPayload(block),
        signed: sync.signed,
        late: (from, certificate, header) => {
          late.receive(from, certificate, header);
        },
        saveEvidence: (evidence, offence) => {
          this.#saveEvidence(chain, evidence, offence);
        },
        forked: (fork) => {
          this.#onFork(fork);
        },
        entered: (epoch) => {
          this.#onEntered(epoch);
        },
      },
      members,
      signal,
    );
    this.#epoch = undefined;
    this.#forwarding.enterEpoch(undefined);
    this.#previous = members.committee;
    const fault = this.#fault;
    this.#fault = undefined;
    if (fault !== undefined) throw fault;
    return ending;
  }

  /** Processes the messages that arrived before this epoch started. */
  #onEntered(epoch: RunningEpoch): void {
    this.#epoch = epoch;
    for (const { from, message, bytes } of this.#early.take(epoch.members.epoch)) {
      this.#mesh.work(from, message.type === "proposal" ? "block" : "vote", bytes, () => {
        epoch.receive(from, message);
      });
    }
  }

  #onEpochMessage(from: PeerId, message: EpochMessage, bytes: number): void {
    const { chain, late } = this.#expectOpened();
    const epoch = epochOf(message);
    const current = this.#epoch?.members.epoch ?? beginningOf(chain).epoch;
    if (epoch === this.#epoch?.members.epoch) {
      if (message.type === "proposal") this.#ports.onProposal?.(this.#epoch.members, from, message.proposal);
      this.#epoch.receive(from, message);
    } else if (message.type === "certificate" && (epoch < current || this.#isForked)) {
      late.receive(from, message.certificate, message.header);
    } else if (epoch >= current) this.#early.keep(from, message, bytes);
    else this.#guard(this.#sendHandover(from, epoch));
  }

  /** EPOCH-3: if a member is still voting in an old epoch, sends it the block that ended that epoch. */
  async #sendHandover(to: PeerId, epoch: Epoch): Promise<void> {
    const { chain } = this.#expectOpened();
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs - (this.#handoverSentAtMs.get(to) ?? -Infinity) < HANDOVER_MS) return;
    this.#handoverSentAtMs.set(to, nowMs);
    for (const [peer, atMs] of this.#handoverSentAtMs)
      if (nowMs - atMs > HANDOVER_MS) this.#handoverSentAtMs.delete(peer);
    const height = await chain.handoverHeight(epoch);
    const block = height === undefined ? undefined : await chain.blockAt(height);
    const found = height === undefined ? undefined : await chain.finalization(height, height, false);
    if (block === undefined || found === undefined) return;
    this.#mesh.send(to, { type: "certificate", certificate: found.certificate, header: block.header });
  }

  #onTransactions(from: PeerId, transactions: readonly Transaction[]): void {
    const { clock } = this.#ports;
    const { limits } = this.#options.config;
    const ports = { clock, limits, mempool: this.#mempool, leases: this.#leases };
    for (let at = 0; at < transactions.length; at += TRANSACTION_BATCH_SIZE) {
      const some = transactions.slice(at, at + TRANSACTION_BATCH_SIZE);
      const bytes = some.reduce((sum, { envelope }) => sum + envelope.length, 0);
      this.#mesh.work(from, "bulk", bytes, () => {
        const isNew = acceptForwarded(ports, some, from);
        if (isNew === undefined) this.#mesh.penalize(from, "invalid-message", "transaction");
        if (isNew === true) this.#epoch?.wake();
      });
    }
  }

  #onL1Change(): void {
    this.#leases.replace(this.#ports.l1.leases());
    this.#readLightClient();
    this.#guard(this.#updatePeers());
    this.#recheck();
  }

  /** Aborts the current stage if this node should start or stop voting. */
  #recheck(): void {
    const { l1 } = this.#ports;
    const { chain } = this.#expectOpened();
    const { epoch, committee: id } = beginningOf(chain);
    const mayVote = this.#mayVote(epoch);
    if (this.#epoch !== undefined && !mayVote) this.#stage.abort();
    if (!this.#isFollowing) return;
    const hasSeat = seatedSigner(this.#signers, l1.committee(id)?.members ?? []) !== undefined;
    if ((hasSeat && mayVote) || dueResume(chain, l1) !== undefined) this.#stage.abort();
  }

  /**
   * SAFE-7: a node votes only while the light client on L1 is live. Until it has read L1, it uses the last stored state
   * (ETH-14). It does not vote in epochs before a resume that it signed (RESUME-2), while a resume is due, or after a
   * fork (ACC-3).
   */
  #mayVote(epoch: Epoch): boolean {
    const { chain, resumption } = this.#expectOpened();
    const isDue = dueResume(chain, this.#ports.l1) !== undefined;
    if (this.#ports.keys?.isStandby() === true) return false;
    return this.#lightClient === "live" && !resumption.forbidsVoting(epoch) && !isDue && !this.#isForked;
  }

  #readLightClient(): void {
    const { chain } = this.#expectOpened();
    const known = this.#ports.l1.lightClient();
    if (known === "unknown") return;
    this.#lightClient = known;
    // If the node restarts and cannot reach L1, it will not know that a resume is due. "expired" stops it from voting.
    const kept = dueResume(chain, this.#ports.l1) !== undefined ? "expired" : known;
    if (kept !== this.#keptLightClient) this.#guard(chain.saveLightClient(kept));
    this.#keptLightClient = kept;
  }

  /**
   * PEERS-1: connects to the previous, current and newest committees. PEERS-4: a standby opens no connections, because
   * it shares its transport key with the active node.
   */
  async #updatePeers(): Promise<void> {
    const { l1, keys } = this.#ports;
    if (keys?.isStandby() === true) {
      this.#peers.update([]);
      return;
    }
    const { chain } = this.#expectOpened();
    const present = await this.#committee(chain, beginningOf(chain).committee);
    const newest = l1.newestCommitteeAt(l1.finalized()?.number ?? 0n);
    const tip = chain.tip?.header.committee;
    const before = this.#previous ?? (tip === undefined ? undefined : await this.#committee(chain, tip));
    const previous = before === undefined ? undefined : (l1.committee(before.id) ?? before);
    this.#peers.update([present, previous, newest === undefined ? undefined : l1.committee(newest)]);
  }

  /** A member that receives no new blocks may be stuck in an epoch that the other members have already left. */
  #watchForStall(before: Height): void {
    const { clock } = this.#ports;
    const { chain, sync } = this.#expectOpened();
    const cancel = clock.setTimer(STALL_MS, () => {
      this.#stopped.signal.removeEventListener("abort", cancel);
      const { height } = chain;
      this.#watchForStall(height);
      if (height > before || this.#epoch === undefined) return;
      const stage = this.#stage;
      this.#guard(
        isAhead(sync, stage.signal).then((isBehind) => {
          if (isBehind) stage.abort();
        }),
      );
    });
    this.#stopped.signal.addEventListener("abort", cancel, { once: true });
  }

  /** Handles conflicting finalizations: stops voting, saves both (ACC-3), and looks for evidence (ACC-6). */
  #onFork(fork: Fork): void {
    const { chain, voteLog, late } = this.#expectOpened();
    const { epoch, view } = fork.theirs.vote;
    if (this.#isForked) return;
    this.#isForked = true;
    this.#ports.logger.error("conflicting finalizations: this node has stopped voting", { epoch, view });
    this.#stage.abort();
    const keep = async (): Promise<void> => {
      await Promise.all([chain.saveFork(fork), voteLog.noteFork()]);
      // The store holds only one finalization per view, but the fork record contains both.
      if (fork.mine?.vote.view !== fork.theirs.vote.view) await chain.saveCertificates([fork.theirs], true);
      await late.inquire(fork);
    };
    this.#guard(keep());
  }

  #saveEvidence(chain: ChainStore, evidence: Evidence, offence: Offence): void {
    this.#evidenceWrites = this.#evidenceWrites.then(async () => {
      const isNew = await chain.evidenceStore.save(evidence);
      if (isNew) this.#ports.logger.warn("found evidence of an offence", { offence });
    });
    this.#guard(this.#evidenceWrites);
  }

  /**
   * SIGN-8: a vote with this node's signature that comes from another node must be in the signer's record. If it is not,
   * another machine has the same key, or this machine was restored from a backup. The signer then stops signing.
   */
  async #checkOwnSignature(vote: Vote.Vote, keys: readonly Uint8Array[]): Promise<void> {
    const signer = this.#signers.find(({ publicKey }) => keys.some((key) => equalBytes(key, publicKey)));
    if (signer === undefined || (await signer.observe(vote))) return;
    this.#ports.logger.error("another machine is signing with this voting key", { epoch: vote.epoch, view: vote.view });
  }

  /** MEM-2: reads the latest blocks above `known` so that the mempool does not accept their transactions again. */
  async #rememberNewest(known = GENESIS_HEIGHT): Promise<void> {
    const { chain } = this.#expectOpened();
    let bytes = 0;
    for (let at = chain.height; at > known && at + REMEMBERED_BLOCKS > chain.height; at = Height(at - 1n)) {
      const block = await chain.blockAt(at);
      bytes += block?.place.length ?? 0;
      if (block === undefined || bytes > REMEMBERED_BYTES) return;
      await this.#remember(block.header);
    }
  }

  /** Handles blocks that became final before this node had their payloads. */
  async #rememberLate(headers: readonly Header.Header[]): Promise<void> {
    for (const header of headers) {
      const opened = await this.#remember(header);
      if (opened === undefined) continue;
      const paid = opened.leased.filter((transaction) => this.#leases.covers(transaction, header.timestamp));
      this.#bandwidth.finalized(opened, paid);
    }
  }

  async #remember(header: Header.Header): Promise<OpenedPayload | undefined> {
    // Without a payload, this node might include the same transactions again (GOSSIP-3).
    const bytes = await this.#finalPayload(Header.hash(header));
    const opened = bytes && openPayload(bytes, header.namespaces, this.#options.config.limits);
    if (opened !== undefined) Mempool.markIncluded(this.#mempool, keysOf(opened));
    return opened;
  }

  /** Returns the payload of a stored block, fetching it again if the copy on disk is corrupt. */
  async #finalPayload(block: Hash): Promise<Uint8Array | undefined> {
    const { chain, payloads } = this.#expectOpened();
    const bytes = await chain.payload(block);
    if (bytes !== undefined) return bytes;
    const limit = timeLimit(this.#ports.clock, REQUEST_TIMEOUT_MS, this.#stopped.signal);
    await payloads.restore(block, limit.signal);
    limit.end();
    return chain.payload(block);
  }

  #serve(chain: ChainStore, payloads: Payloads): Served {
    const stored = async (block: Hash): Promise<Header.Header | undefined> => {
      const height = await chain.heightOf(block);
      return height === undefined ? undefined : (await chain.blockAt(height))?.header;
    };
    return {
      height: () => Promise.resolve(chain.height),
      reached: (height) => this.#reached(chain, height),
      headers: async function* (from, to) {
        for await (const { header } of chain.blocks(from, to)) yield header;
      },
      finalization: (from, to, highest) => chain.finalization(from, to, highest),
      header: async (block) => this.#epoch?.state.blocks.get(block)?.header ?? (await stored(block)),
      payload: async (block) => {
        const payload = this.#epoch?.payload(block) ?? (await chain.payload(block));
        // The requester has to try another node this time. Restore the payload for future requests.
        if (payload === undefined) void payloads.restore(block, this.#stopped.signal).catch(() => undefined);
        return payload;
      },
      view: (epoch, view) => this.#view(chain, epoch, view, stored),
      submit: (transaction) => this.#submitLocally(transaction),
    };
  }

  #reached(chain: ChainStore, height: Height): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        cancel();
        forget();
        resolve();
      };
      const cancel = this.#ports.clock.setTimer(NEXT_BLOCK_MS, done);
      const forget = this.subscribe((newest) => {
        if (newest >= height) done();
      });
      if (chain.height >= height) done();
    });
  }

  /** FETCH-4: returns a view's certificates, proposal and header, from memory or from the store. */
  async #view(
    chain: ChainStore,
    epoch: Epoch,
    view: View,
    headerOf: (block: Hash) => Promise<Header.Header | undefined>,
  ): Promise<ViewAnswer | undefined> {
    const held = this.#epoch?.members.epoch === epoch ? this.#epoch.view(view) : undefined;
    if (held !== undefined && held.certificates.length > 0) return held;
    const kinds = ["notarize", "nullify", "finalize"] as const;
    const found = await Promise.all(kinds.map((kind) => chain.certificate(epoch, view, kind)));
    const certificates = found.filter((certificate) => certificate !== undefined);
    if (certificates.length === 0) return held?.proposal === undefined ? undefined : held;
    const named = certificates.flatMap(({ vote }) => (vote.kind === "nullify" ? [] : [vote.block]));
    const headers = await Promise.all(named.map(headerOf));
    const header = headers.find((one) => one !== undefined);
    return {
      kind: "view",
      certificates,
      ...(held?.proposal && { proposal: held.proposal }),
      ...(header && { header }),
    };
  }

  #announce({ blocks, certificate, contents }: Finalized): void {
    const final = { blocks, contents, certificates: certificate === undefined ? [] : [certificate] };
    for (const listener of [...this.#finalListeners]) listener(final);
  }

  /**
   * Calls `listener` with newly finalized blocks before they are stored, and with no blocks after a rollback. Returns an
   * unsubscribe function.
   */
  onFinal(listener: (final: FinalBlocks) => void): () => void {
    this.#finalListeners.add(listener);
    return () => void this.#finalListeners.delete(listener);
  }

  /** Calls `listener` with the latest stored height after each finalization. Returns an unsubscribe function. */
  subscribe(listener: (height: Height) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** The final blocks. Undefined before `start`. */
  get chain(): ChainStore | undefined {
    return this.#opened?.chain;
  }

  /** Handles a request from another node. Submitted transactions count against that node's quota, not the users'. */
  async answer(question: Question, from = this.#mesh.self): Promise<Answer> {
    if (this.#opened === undefined) return { kind: "nothing" };
    if (question.kind !== "submit") return answer(this.#opened.served, question);
    return { kind: "submitted", outcome: await this.#submitLocally(question.transaction, from) };
  }

  /** Submits a transaction from the user at the address `sender`. All users share one quota (GATE-3). */
  async submit(transaction: Transaction, sender?: string): Promise<SubmitOutcome> {
    const { self } = this.#mesh;
    // Catching up can take hours, and a transaction queued here would not be included in the meantime.
    if (!this.#isFollowing && !this.#isCatchingUp) return this.#submitLocally(transaction, self, sender);
    const outcome = await this.#relay(transaction);
    if (outcome.kind !== "accepted") return outcome;
    // The member that accepted the transaction has already charged for it.
    const kept = this.#addToMempool(transaction, self, { find: () => () => undefined });
    return kept.kind === "accepted" ? kept : outcome;
  }

  #submitLocally(transaction: Transaction, payer = this.#mesh.self, sender?: string): Promise<SubmitOutcome> {
    const reason = this.#isFollowing ? "this node is not in the committee" : NOT_READY[this.stage()];
    if (reason !== undefined) return Promise.resolve({ kind: "not-ready", reason, retryAfterMs: RETRY_AFTER_MS });
    return new Promise((resolve) => {
      // Use the "block" class, because "bulk" work can be dropped silently.
      const isTaken = this.#mesh.work(payer, "block", transaction.envelope.length, () => {
        const outcome = this.#addToMempool(transaction, payer, this.#bandwidth, sender);
        if (outcome.kind === "accepted") this.#epoch?.wake();
        resolve(outcome);
      });
      if (!isTaken) resolve({ kind: "overloaded", retryAfterMs: ROOM_RETRY_MS });
    });
  }

  /** Adds a transaction to the mempool and forwards it to leaders until one includes it. */
  #addToMempool(
    transaction: Transaction,
    payer: PeerId,
    bandwidth: Pick<Bandwidth, "find">,
    sender?: string,
  ): SubmitOutcome {
    const { clock } = this.#ports;
    const { limits } = this.#options.config;
    const ports = { clock, limits, mempool: this.#mempool, leases: this.#leases, budget: this.#budget, bandwidth };
    const outcome = submit(ports, transaction, payer, sender);
    if (outcome.kind !== "accepted") return outcome;
    const { transaction: hashed, ...accepted } = outcome;
    this.#forwarding.submitted(hashed);
    return accepted;
  }

  /** Sends a transaction to a node that is in the committee. */
  async #relay(transaction: Transaction, signal = this.#stopped.signal): Promise<SubmitOutcome> {
    const limit = timeLimit(this.#ports.clock, REQUEST_TIMEOUT_MS, signal);
    const outcome = await this.#fetcher.get<SubmitOutcome>({
      question: { kind: "submit", transaction },
      judge: (given) => {
        const isOutcome = given.kind === "submitted" && given.outcome.kind !== "not-ready";
        return isOutcome ? { value: given.outcome } : "useless";
      },
      signal: limit.signal,
      patienceMs: RETRY_AFTER_MS,
    });
    limit.end();
    const reason = "no committee member is reachable";
    return outcome ?? { kind: "not-ready", reason, retryAfterMs: RETRY_AFTER_MS };
  }

  /**
   * GOSSIP-4: while this node has no seat, it keeps resending its users' transactions to members until they are final.
   * The first member to accept a transaction may be dishonest or may leave the committee.
   */
  async #relayPending(signal: AbortSignal): Promise<void> {
    const { clock } = this.#ports;
    const { chain } = this.#expectOpened();
    for (let known = GENESIS_HEIGHT; !signal.aborted;) {
      const { height } = chain;
      if (this.#forwarding.waiting().length > 0) await this.#rememberNewest(known);
      known = height;
      const waiting = this.#forwarding.waiting();
      for (let at = 0; at < waiting.length; at += TRANSACTION_BATCH_SIZE) {
        await Promise.all(waiting.slice(at, at + TRANSACTION_BATCH_SIZE).map((one) => this.#relay(one, signal)));
      }
      Mempool.expire(this.#mempool, clock.monotonicMs());
      await sleep(clock, RELAY_INTERVAL_MS, signal);
    }
  }

  /** Signs and broadcasts the operator's decision to resume an expired or frozen chain, or returns a refusal. */
  signResume(request: ResumeRequest): Promise<ResumeRefusal | undefined> {
    const opened = this.#stopped.signal.aborted ? undefined : this.#opened;
    return opened?.resumption.sign(request) ?? Promise.resolve({ code: "not-running" });
  }

  /** The certified resume that L1 should apply next, with the header of its block. */
  async resume(): ReturnType<GatewayQueries["resume"]> {
    const certified = this.#opened?.resumption.certificate();
    const chain = this.#opened?.chain;
    const height = certified && (await chain?.heightOf(certified.message.block));
    const block = height === undefined ? undefined : await chain?.blockAt(height);
    return certified === undefined || block === undefined ? undefined : { ...certified, header: block.header };
  }

  async committee(id: CommitteeId): Promise<Committee | undefined> {
    return this.#opened && this.#committee(this.#opened.chain, id);
  }

  async evidence(from: number, limit: number): Promise<readonly EvidenceAt[]> {
    return (await this.#opened?.chain.evidenceStore.read(from, Math.min(limit, EVIDENCE_PAGE_MAX))) ?? [];
  }

  /** Returns as many final blocks as fit in one response, starting at `from`, with their finalizations. */
  async finalBlocks(from: Height): Promise<FinalBlocks> {
    const blocks: FinalBlock[] = [];
    const certificates: Certificate.Certificate[] = [];
    const chain = this.#opened?.chain;
    if (chain === undefined || from > chain.height) return { blocks, certificates };
    let bytes = 0;
    for await (const block of chain.blocks(from, Height(from + BigInt(FINAL_BLOCKS_MAX) - 1n))) {
      bytes += block.place.length;
      if (bytes > FINAL_BYTES_MAX && blocks.length > 0) break;
      blocks.push(block);
    }
    const to = blocks.at(-1)?.header.height ?? from;
    for await (const certificate of chain.finalizations(from, to)) certificates.push(certificate);
    return { blocks, certificates };
  }

  /** HEAL-1: refetches a corrupt payload. On success, resolves to the block with the payload's new location. */
  async restorePayload(height: Height): Promise<FinalBlock | undefined> {
    const { chain, payloads } = this.#expectOpened();
    const block = await chain.blockAt(height);
    const isHere = block !== undefined && (await payloads.restore(Header.hash(block.header), this.#stopped.signal));
    return isHere ? chain.blockAt(height) : undefined;
  }

  stage(): Stage {
    if (this.#opened === undefined) return "starting";
    if (this.#stopped.signal.aborted) return "stopped";
    if (this.#isCatchingUp) return "catching-up";
    const id = beginningOf(this.#opened.chain).committee;
    return this.#epoch === undefined && this.#ports.l1.committee(id) === undefined ? "without-committee" : "running";
  }

  /** Whether this node has seen conflicting finalizations. If so, it does not vote until a resume (ACC-3). */
  get isForked(): boolean {
    return this.#isForked;
  }

  status(): NodeStatus {
    const { config, domain } = this.#options;
    const { l1 } = this.#ports;
    const chain = this.#opened?.chain;
    const header = chain?.tip?.header ?? Genesis.header(config);
    const members = this.#epoch?.members;
    const own = members?.committee.members[members.seat];
    const kept = this.#retentionHeights;
    const beginning = chain && beginningOf(chain);
    return {
      genesisHash: Genesis.hash(config),
      l1ChainId: domain.chainId,
      stakeTable: domain.stakeTable,
      ...(own && { validator: own.validator }),
      height: header.height,
      hash: Header.hash(header),
      timestamp: header.timestamp,
      epoch: beginning?.epoch ?? header.epoch,
      view: this.#epoch?.state.view ?? View(0n),
      committee: beginning?.committee ?? (header.committee === NO_COMMITTEE ? header.nextCommittee : header.committee),
      oldestHeight: kept === undefined || header.height <= kept ? GENESIS_HEIGHT : Height(header.height - kept),
      l1Number: l1.finalized()?.number ?? header.l1Number,
      peers: this.#mesh.connected().length,
      mempool: { transactions: this.#mempool.entries.size, bytes: this.#mempool.bytes },
    };
  }

  /** Returns the size of every collection that can grow, for metrics and the simulation's memory check. */
  sizes(): Readonly<Record<string, number>> {
    return {
      mempoolTransactions: this.#mempool.entries.size,
      mempoolBytes: this.#mempool.bytes,
      earlyMessages: this.#early.count,
      inquiries: this.#fetcher.underWay,
      ...this.#mesh.sizes,
      ...this.#epoch?.sizes,
      ...(this.#opened && {
        voteLogMarks: this.#opened.voteLog.marks,
        restoredPayloads: this.#opened.payloads.restoring,
        resumes: this.#opened.resumption.held,
      }),
    };
  }
}

/** Transactions are processed in batches of this size so that other work can run in between. */
const TRANSACTION_BATCH_SIZE = 16;

/** The parts that need an open store. */
interface Opened {
  readonly chain: ChainStore;
  readonly voteLog: VoteLog;
  readonly payloads: Payloads;
  readonly late: LateEvidence;
  readonly resumption: ResumeCollector;
  readonly sync: SyncPorts;
  readonly served: Served;
}
