import { historyOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Answer, Question, ViewAnswer } from "../chain/question.ts";
import { answerView } from "../consensus/answer.ts";
import { createContext, DEFAULT_TUNING, type Context, type Tuning } from "../consensus/context.ts";
import { holdersOf } from "../consensus/holders.ts";
import type { Anchor, Event, Timer } from "../consensus/input.ts";
import { leaderOf } from "../consensus/leader.ts";
import type { Finalized, Output, ReportFork, SetTimer, FetchRequest } from "../consensus/output.ts";
import { shouldSkipLeader } from "../consensus/pacemaker.ts";
import { recover } from "../consensus/recover.ts";
import { keyOf } from "../consensus/resolver.ts";
import { recordOf, type State } from "../consensus/state.ts";
import { step, type Transition } from "../consensus/step.ts";
import type { Bls } from "../crypto/bls.ts";
import type { Hash } from "../crypto/hash.ts";
import type { L1View } from "../l1/follower/l1View.ts";
import type { Bandwidth } from "../mempool/bandwidth.ts";
import type { LeaseBook } from "../mempool/leases.ts";
import * as Mempool from "../mempool/mempool.ts";
import { keysOf } from "../mempool/openPayload.ts";
import type { Mesh } from "../mesh/mesh.ts";
import type { EpochMessage } from "../mesh/message.ts";
import { isPeerId, type PeerId } from "../network/transport.ts";
import * as Certificate from "../protocol/Certificate.ts";
import type { ClusterConfig } from "../protocol/ClusterConfig.ts";
import type { Domain } from "../protocol/Domain.ts";
import type { Evidence, Offence } from "../protocol/Evidence.ts";
import * as Header from "../protocol/Header.ts";
import type { Contents } from "../protocol/Payload.ts";
import { View } from "../protocol/scalars.ts";
import * as Transaction from "../protocol/Transaction.ts";
import { verified } from "../protocol/Verified.ts";
import * as Vote from "../protocol/Vote.ts";
import { assert, unreachable } from "../runtime/assert.ts";
import type { CancelTimer, Clock } from "../runtime/clock.ts";
import { toError } from "../runtime/errors.ts";
import type { Logger } from "../runtime/logger.ts";
import type { Signer } from "../signer/signer.ts";
import { NEAR_BLOCKS } from "../sync/catchUp.ts";
import type { Fetcher, Judged, Source } from "../sync/fetcher.ts";
import { isCrowded, type BlockBudget } from "./building/blockBudget.ts";
import { Builder } from "./building/builder.ts";
import { Inbox } from "./inbox/inbox.ts";
import { ProposalChecks } from "./inbox/proposalChecks.ts";
import { verifyConflict, verifyVotes, type SignatureCheckPorts } from "./inbox/signatureChecks.ts";
import { Indexer } from "./indexer.ts";
import { updatePeers, type Members } from "./members.ts";
import { Certificates } from "./outbox/certificates.ts";
import type { Forwarding, Leader } from "./outbox/forwarding.ts";
import { Votes } from "./outbox/votes.ts";
import { inlineBytesMax, PayloadKeeper } from "./payloads.ts";
import type { VoteLog } from "./voteLog.ts";

/** Why an epoch ended for this member. */
export type Ending =
  /** The last block of the epoch is final and stored. */
  | "handover"
  /** This node is more than `NEAR_BLOCKS` behind the newest final block. */
  | "behind"
  /** Two finalizations contradict each other. */
  | "forked"
  /** The caller aborted it. */
  | "stopped";

/** `seat` is this node's committee index. The function must not throw. */
export type EngineObserver = (output: Output, seat: number) => void;

interface FinalWithContents extends Pick<Finalized, "headers" | "certificate"> {
  /** By block hash. Blocks whose payload this node has not opened are missing. */
  readonly contents: ReadonlyMap<Hash, Contents>;
}

export interface EnginePorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: ClusterConfig;
  readonly domain: Domain;
  readonly tuning: Tuning | undefined;
  readonly bls: Bls;
  readonly l1: L1View;
  readonly signer: Pick<Signer, "sign" | "confirmEpoch">;
  readonly chain: ChainStore;
  readonly voteLog: VoteLog;
  readonly mempool: Mempool.Mempool;
  readonly leases: LeaseBook;
  readonly bandwidth: Pick<Bandwidth, "finalized">;
  readonly budget: BlockBudget;
  readonly mesh: Mesh;
  readonly fetcher: Fetcher;
  readonly forwarding: Forwarding;
  /** Called with every output before it is executed, for metrics. */
  readonly observer: EngineObserver | undefined;
  /** Writes final blocks and their payloads to disk. Resolves to false if `signal` aborts first. */
  readonly store: (final: FinalWithContents, signal: AbortSignal) => Promise<boolean>;
  /** Removes the transactions of these blocks from the pool. */
  readonly remember: (headers: readonly Header.Header[]) => Promise<void>;
  /** Reads a stored block's payload, and refetches it if it is damaged. */
  readonly finalPayload: (block: Hash) => Promise<Uint8Array | undefined>;
  /** SIGN-8: called with a vote and the keys that signed it. */
  readonly signed: (vote: Vote.Vote, keys: readonly Uint8Array[]) => Promise<void>;
  readonly late: (from: PeerId, certificate: Certificate.Certificate, header: Header.Header | undefined) => void;
  readonly saveEvidence: (evidence: Evidence, offence: Offence) => void;
  readonly forked: (fork: Pick<ReportFork, "mine" | "theirs">) => void;
  /** Called once `epoch` is ready to receive messages and serve requests. */
  readonly entered: (epoch: RunningEpoch) => void;
}

/** The maximum number of inputs that may queue up while outputs are executed. */
export const INPUTS_MAX = 65_536;
/** How many views ahead to look for leaders. */
const VIEWS_AHEAD = 32;
/** If the newest block is older than this, the node has probably not caught up yet. */
export const CURRENT_BLOCK_AGE_MS = 60_000;

/** Takes part in one epoch until it ends. Starts from the newest stored block and the vote log (REC-1). */
export async function runEpoch(ports: EnginePorts, members: Members, signal: AbortSignal): Promise<Ending> {
  const records = await ports.voteLog.replay(members.epoch);
  if (signal.aborted) return "stopped";
  const { config, tuning = DEFAULT_TUNING, chain } = ports;
  const { epoch, committee, seat } = members;
  const context = createContext({ epoch, above: chain.height, committee, seat, config, tuning });
  const running = new RunningEpoch(ports, members, context, recover(context, anchorOf(chain), records));
  try {
    return await running.run(signal);
  } finally {
    await running.close();
  }
}

/** The newest stored block. */
function anchorOf(chain: ChainStore): Anchor {
  const header = chain.tip?.header ?? chain.genesis;
  const certificate = chain.tip?.certificate;
  const history = historyOf(chain);
  if (certificate === undefined) return { header, history, certificate };
  const trusted = verified(certificate);
  assert(Certificate.isFinalization(trusted), "the stored tip's certificate must be a finalization");
  return { header, history, certificate: trusted };
}

/** The main loop. It passes each input to `step`, and executes the outputs in order. */
export class RunningEpoch {
  readonly members: Members;
  readonly #ports: EnginePorts;
  readonly #context: Context;
  readonly #payloads: PayloadKeeper;
  readonly #indexer: Indexer;
  readonly #checks: ProposalChecks;
  readonly #inbox: Inbox;
  readonly #votes: Votes;
  readonly #certificates: Certificates;
  readonly #builder: Builder;
  readonly #signatures: SignatureCheckPorts;
  /** Consensus ignores the timers of past views, so only the newest of each kind is kept. */
  readonly #timers = new Map<Timer["kind"], CancelTimer>();
  readonly #inputs: Event[] = [];
  /** Fetches in flight, keyed by `keyOf`. */
  readonly #searches = new Map<string, AbortController>();
  readonly #stopped = new AbortController();
  #state: State;
  #isStepping = false;
  #end: ((ending: Ending) => void) | undefined;
  #fail: (error: unknown) => void = () => undefined;
  #storing: Promise<void> = Promise.resolve();
  /** How many final blocks have transactions that this node does not know yet. */
  #unknown = 0;

  constructor(ports: EnginePorts, members: Members, context: Context, state: State) {
    this.#ports = ports;
    this.members = members;
    this.#context = context;
    this.#state = state;
    const { clock, logger, l1, config, domain, bls, mesh, signer, voteLog, forwarding, mempool, leases, budget } =
      ports;
    const feed = (event: Event): void => {
      this.#feed(event);
    };
    const current = (): State => this.#state;
    const fail = (error: unknown): void => {
      this.#fail(error);
    };
    const payloads = this.#createPayloads(feed, fail);
    this.#payloads = payloads;
    const indexer = this.#createIndexer(payloads, fail);
    this.#indexer = indexer;
    this.#checks = new ProposalChecks({
      clock,
      l1,
      config,
      holdsOwnShards: (block) => payloads.holdsOwnShards(block),
      passed: (epoch, view, block) => {
        feed({ type: "checked", epoch, view, block });
      },
    });
    this.#inbox = new Inbox({
      members,
      domain,
      bls,
      mesh,
      payloads,
      context,
      state: current,
      feed,
      inlineBytesMax: inlineBytesMax(config, this.members),
      signed: ports.signed,
      late: ports.late,
      proposed: () => {
        forwarding.proposed();
        this.#builder.proposed();
      },
    });
    const isRunning = (): boolean => this.#isRunning;
    this.#votes = new Votes({
      clock,
      logger,
      members,
      signer,
      voteLog,
      mesh,
      payloads,
      isRunning,
      feed,
      fail,
    });
    this.#certificates = new Certificates({
      clock,
      deltaMs: config.deltaMs,
      members,
      mesh,
      state: current,
      leaderOf: (view) => leaderOf(context, view),
    });
    this.#builder = new Builder({
      clock,
      l1,
      config,
      members,
      mempool,
      leases,
      budget,
      payloads,
      state: current,
      feed,
      knowsAllPayloads: () => this.#unknown === 0,
      indexOn: (parent, listed) => indexer.indexOn(parent, listed),
    });
    this.#signatures = { members, domain, bls, mesh, feed };
  }

  #createPayloads(feed: (event: Event) => void, failed: (error: unknown) => void): PayloadKeeper {
    const { clock, chain, config, mempool } = this.#ports;
    return new PayloadKeeper(
      {
        clock,
        chain,
        failed,
        limits: config.limits,
        inlineBytesMax: inlineBytesMax(config, this.members),
        hashOf: (envelope) => Mempool.hashOf(mempool, envelope),
        search: (block, take, signal) => {
          this.#searchPayload(block, take, signal);
        },
        certified: (epoch, block, verdict) => {
          feed({ type: "certified", epoch, block, verdict });
          this.#indexer.resolvePending();
        },
        isIndexed: (header, opened) => this.#indexer.check(header, opened),
        arrived: (block) => {
          this.#checks.again(block);
        },
      },
      this.members,
    );
  }

  #createIndexer(payloads: PayloadKeeper, failed: (error: unknown) => void): Indexer {
    const { clock, logger, chain, config, finalPayload } = this.#ports;
    return new Indexer(
      {
        clock,
        logger,
        chain,
        config,
        finalPayload,
        failed,
        state: () => this.#state,
        opened: (block) => payloads.opened(block),
        changed: () => {
          this.wake();
        },
      },
      this.#stopped.signal,
    );
  }

  get #isRunning(): boolean {
    return this.#end !== undefined;
  }

  get state(): State {
    return this.#state;
  }

  get sizes(): Readonly<Record<string, number>> {
    return {
      inputs: this.#inputs.length,
      heldBlocks: this.#payloads.heldBlocks,
      pendingChecks: this.#checks.pendingChecks,
      views: this.#state.views.size,
      blocks: this.#state.blocks.size,
      searches: this.#searches.size,
      ...this.#indexer.sizes,
    };
  }

  /** Resolves when the epoch has ended. Rejects on a local failure. */
  async run(signal: AbortSignal): Promise<Ending> {
    const { l1, forwarding, entered } = this.#ports;
    const ended = new Promise<Ending>((resolve, reject) => {
      this.#end = (ending) => {
        this.#end = undefined;
        resolve(ending);
      };
      this.#fail = (error) => {
        this.#end = undefined;
        reject(toError(error));
      };
    });
    const stop = (): void => this.#end?.("stopped");
    signal.addEventListener("abort", stop, { once: true });
    const forget = l1.onChange(() => {
      this.#onL1Change();
    });
    const { seat, peers } = this.members;
    const currentView = (): bigint => this.#state.view;
    forwarding.enterEpoch({
      seat,
      peers,
      upcoming: () => this.#upcomingLeaders(),
      get view() {
        return currentView();
      },
    });
    this.#onL1Change();
    this.#indexer.read();
    entered(this);
    const connected = new Set([this.#ports.mesh.self, ...this.#ports.mesh.connected()]);
    const unreachable = this.members.peers.flatMap((peer, seat) => (connected.has(peer) ? [] : [seat]));
    this.#feed({ type: "start", unreachable });
    try {
      return await ended;
    } finally {
      signal.removeEventListener("abort", stop);
      forget();
    }
  }

  /** Stops all work. Resolves when everything is on disk. */
  async close(): Promise<void> {
    this.#end = undefined;
    this.#stopped.abort();
    this.#certificates.flush();
    for (const cancel of this.#timers.values()) cancel();
    for (const search of this.#searches.values()) search.abort();
    this.#payloads.close();
    this.#checks.close();
    this.#builder.close();
    await Promise.allSettled([this.#votes.settled(), this.#storing]);
    await this.#ports.voteLog.archive();
  }

  receive(from: PeerId, message: EpochMessage): void {
    if (this.#isRunning) this.#inbox.receive(from, message);
  }

  /** Tells the builder that there may be new transactions. */
  wake(): void {
    this.#builder.wake();
  }

  /** Everything that this node has in memory about a view. */
  view(view: View): ViewAnswer {
    const { certificates, proposals, headers } = answerView(this.#state, view);
    const certified = new Set(certificates.map(({ vote }) => Vote.block(vote)));
    // If the leader has made two proposals, the certified one is more useful.
    const proposal = proposals.find(({ header }) => certified.has(Header.hash(header))) ?? proposals[0];
    const [header] = headers;
    return { kind: "view", certificates, ...(proposal && { proposal }), ...(header && { header }) };
  }

  payload(block: Hash): Uint8Array | undefined {
    return this.#payloads.opened(block)?.bytes;
  }

  #onL1Change(): void {
    const { l1 } = this.#ports;
    const { committee } = this.members;
    updatePeers(this.members, l1.committee(committee.id) ?? committee);
    this.#checks.again();
  }

  #feed(event: Event): void {
    if (!this.#isRunning) return;
    this.#inputs.push(event);
    assert(this.#inputs.length <= INPUTS_MAX, "too many consensus inputs are queued");
    if (this.#isStepping) return;
    this.#isStepping = true;
    try {
      for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) this.#step(next);
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#isStepping = false;
    }
  }

  #step(event: Event): void {
    const transition = this.#transition(event);
    if (transition === undefined) return;
    this.#state = transition.state;
    for (const output of transition.outputs) {
      if (!this.#isRunning) return;
      this.#perform(output);
    }
    if (this.#isBehind()) this.#end?.("behind");
  }

  /** WIRE-4: if a peer's message makes `step` throw, the peer is blamed and the state does not change. */
  #transition(event: Event): Transition | undefined {
    try {
      return step(this.#context, this.#state, { ...event, nowMs: this.#ports.clock.monotonicMs() });
    } catch (error) {
      if (!("from" in event) || !isPeerId(event.from)) throw error;
      this.#ports.mesh.blame(event.from, error);
      return undefined;
    }
  }

  #isBehind(): boolean {
    const { unlinked, blocks, anchor } = this.#state;
    const header = unlinked === undefined ? undefined : blocks.get(unlinked.vote.block)?.header;
    return header !== undefined && header.height > anchor.header.height + NEAR_BLOCKS;
  }

  #perform(output: Output): void {
    const { observer, voteLog, logger, forwarding } = this.#ports;
    observer?.(output, this.members.seat);
    switch (output.type) {
      case "persist":
        voteLog.persist(this.#state.epoch, this.#state.view, output);
        return;
      case "sign":
        this.#votes.sign(output.vote);
        return;
      case "propose":
        // NOTAR-7: a member that still lacks the parent's certificate would otherwise have to ask for it.
        this.#certificates.flush();
        this.#votes.propose(output);
        return;
      case "broadcast-certificate":
        this.#certificates.broadcast(output.certificate);
        return;
      case "set-timer":
        this.#setTimer(output);
        return;
      case "build":
        this.#builder.build(output);
        return;
      case "check":
        this.#checks.add(output.epoch, output.view, output.header, output.parent);
        return;
      case "certify":
        this.#payloads.certify(output.header, output.view);
        return;
      case "verify-votes":
        verifyVotes(this.#signatures, output);
        return;
      case "verify-conflict":
        verifyConflict(this.#signatures, output);
        return;
      case "fetch":
        this.#search(output.wants);
        return;
      case "finalized":
        this.#finalized(output);
        return;
      case "epoch-ended":
        this.#certificates.flush();
        void this.#storing.then(() => this.#end?.("handover"));
        return;
      case "enter-view":
        this.#checks.enterView(output.epoch, output.view);
        forwarding.enterView();
        logger.debug("view", { epoch: output.epoch, view: output.view, leader: output.leader });
        return;
      case "report-evidence":
        this.#ports.saveEvidence(output.evidence, output.offence);
        return;
      case "report-fork":
        this.#ports.forked(output);
        this.#end?.("forked");
        return;
      case "reject":
        logger.debug("refused", { from: output.from, ...output.rejection });
        return;
      default:
        unreachable(output, "output");
    }
  }

  #setTimer({ timer, delayMs }: SetTimer): void {
    this.#timers.get(timer.kind)?.();
    const cancel = this.#ports.clock.setTimer(delayMs, () => {
      this.#feed({ type: "timer", timer });
    });
    this.#timers.set(timer.kind, cancel);
  }

  /** Removes the transactions of final blocks from the pool, and stores the blocks in order. */
  #finalized(output: Finalized): void {
    const { leases, bandwidth, mempool, config, budget, mesh } = this.#ports;
    const unopened: Header.Header[] = [];
    const contents = new Map<Hash, Contents>();
    for (const header of output.headers) {
      const opened = this.#payloads.opened(Header.hash(header));
      const { timestamp } = header;
      const paid = leases.finalized({ timestamp, leased: opened?.leased ?? [] }, ({ namespace, hash }) => {
        return !mempool.included.has(Transaction.keyOf(namespace, hash));
      });
      if (opened === undefined) {
        unopened.push(header);
        continue;
      }
      contents.set(Header.hash(header), opened.namespaces);
      bandwidth.finalized(opened, paid);
      budget.carried(Mempool.markIncluded(mempool, keysOf(opened), mesh.self));
      if (isCrowded(opened, config.limits)) Mempool.countCrowded(mempool);
    }
    this.#unknown += unopened.length;
    this.#builder.finalized(output);
    // This call may build a block immediately, so `#unknown` must already be up to date.
    this.#indexer.finalized(output.headers);
    this.#storing = this.#storing.then(() => this.#store({ ...output, contents }, unopened)).catch(this.#fail);
    this.#payloads.finalized(output.certificate.vote.view);
  }

  async #store(output: FinalWithContents, unopened: readonly Header.Header[]): Promise<void> {
    const { store, remember, voteLog, signer, clock } = this.#ports;
    if (!(await store(output, this.#stopped.signal))) return;
    this.#indexer.read();
    if (unopened.length > 0) await remember(unopened);
    this.#unknown -= unopened.length;
    if (unopened.length > 0) this.wake();
    await voteLog.stored(output.certificate.vote.epoch, output.certificate.vote.view);
    // SIGN-6: only a recent block shows which epoch is the current one.
    const { timestamp, epoch } = output.headers.at(-1) ?? { timestamp: 0n, epoch: this.members.epoch };
    if (clock.wallMs() - Number(timestamp) <= CURRENT_BLOCK_AGE_MS) await signer.confirmEpoch(epoch);
  }

  /** Starts fetching newly missing data, and cancels fetches that are no longer needed. */
  #search(requests: readonly FetchRequest[]): void {
    const wanted = new Set(requests.map(({ want }) => keyOf(want)));
    for (const [key, search] of this.#searches) {
      if (wanted.has(key)) continue;
      search.abort();
      this.#searches.delete(key);
    }
    for (const { want, first } of requests) {
      const key = keyOf(want);
      if (this.#searches.has(key)) continue;
      const control = new AbortController();
      this.#searches.set(key, control);
      const question: Question =
        want.type === "view"
          ? { kind: "view", epoch: want.epoch, view: want.view }
          : { kind: "headers", block: want.block, count: Number(want.height - want.above) };
      this.#inquire(
        question,
        (answer, from) => this.#take(answer, from),
        control.signal,
        () => [first],
      );
    }
  }

  /** Always returns false, because consensus itself cancels the fetch once it has the data. */
  #take(answer: Answer, from: PeerId): boolean {
    if (answer.kind === "view") this.#inbox.takeView(from, answer);
    if (answer.kind === "headers") this.#feed({ type: "headers", from, headers: answer.headers });
    return false;
  }

  #searchPayload(block: Hash, take: (payload: Uint8Array) => boolean, signal: AbortSignal): void {
    const takePayload = (answer: Answer, from: PeerId): boolean => {
      const found = answer.kind === "payloads" ? answer.payloads.find((given) => given.block === block) : undefined;
      const isTaken = found !== undefined && take(found.payload);
      if (found !== undefined && !isTaken && !signal.aborted) {
        this.#ports.mesh.penalize(from, "invalid-message", "payload");
      }
      return isTaken;
    };
    const { proposer } = this.#state.blocks.get(block)?.header ?? { proposer: 0 };
    this.#inquire({ kind: "payloads", blocks: [block] }, takePayload, signal, () => {
      return [...holdersOf(this.#state, block), proposer];
    });
  }

  /** Queries members until `take` returns true. Processing a response is charged to the member that sent it. */
  #inquire(
    question: Question,
    take: (answer: Answer, from: PeerId) => boolean,
    signal: AbortSignal,
    firstSeats: () => readonly number[],
  ): void {
    const { fetcher, mesh, config } = this.#ports;
    const judge = (answer: Answer, { name }: Source): Promise<Judged<true>> => {
      return new Promise((resolve) => {
        const isQueued =
          isPeerId(name) &&
          mesh.work(name, "block", 0, () => {
            let isTaken = false;
            try {
              isTaken = !signal.aborted && take(answer, name);
            } finally {
              resolve(isTaken ? { value: true } : "useless");
            }
          });
        if (!isQueued) resolve("useless");
      });
    };
    const first = (): string[] => firstSeats().flatMap((seat) => this.members.peers[seat] ?? []);
    fetcher.get({ question, judge, signal, first, patienceMs: config.deltaMs }).catch(this.#fail);
  }

  /** GOSSIP-1: the next leaders, excluding those that will be skipped. */
  #upcomingLeaders(): readonly Leader[] {
    const state = this.#state;
    const nowMs = this.#ports.clock.monotonicMs();
    const isProposed = recordOf(state, state.view).proposals.length > 0;
    const first = isProposed ? state.view + 1n : state.view;
    const leaders = new Map<number, Leader>();
    const end = first + BigInt(VIEWS_AHEAD);
    for (let view: bigint = first; view < end && leaders.size < this.members.peers.length; view++) {
      const seat = leaderOf(this.#context, View(view));
      if (!leaders.has(seat) && !shouldSkipLeader(this.#context, state, nowMs, seat)) leaders.set(seat, { seat, view });
    }
    return [...leaders.values()];
  }
}
