import type { Hash } from "../../base/crypto/hash.ts";
import { assert, expectPresent, unreachable } from "../../base/runtime/assert.ts";
import * as Certificate from "../../protocol/Certificate.ts";
import { answerView } from "../../protocol/consensus/answer.ts";
import { createContext, DEFAULT_TUNING, type Context } from "../../protocol/consensus/context.ts";
import type { Anchor } from "../../protocol/consensus/input.ts";
import { leaderOf } from "../../protocol/consensus/leader.ts";
import type { Output } from "../../protocol/consensus/output.ts";
import { recover } from "../../protocol/consensus/recover.ts";
import type { State } from "../../protocol/consensus/state.ts";
import * as Header from "../../protocol/Header.ts";
import * as Rules from "../../protocol/Rules.ts";
import type { View } from "../../protocol/scalars.ts";
import { verified } from "../../protocol/Verified.ts";
import * as Vote from "../../protocol/Vote.ts";
import { historyOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { ViewAnswer } from "../chain/question.ts";
import type { ForkGuard } from "../forks/forkGuard.ts";
import * as Mempool from "../mempool/mempool.ts";
import type { Mesh } from "../mesh/mesh.ts";
import type { EpochMessage } from "../mesh/message.ts";
import type { PeerId } from "../network/transport.ts";
import type { RuleKeeper } from "../rules/ruleKeeper.ts";
import type { UpgradeCollector } from "../rules/upgradeCollector.ts";
import type { OwnKeys } from "../signer/ownKeys.ts";
import type { Signer } from "../signer/signer.ts";
import type { BlockWriter } from "../sync/blockWriter.ts";
import type { Fetcher } from "../sync/fetcher.ts";
import { Builder } from "./building/builder.ts";
import { Driver, type Ending } from "./driver.ts";
import type { Environment } from "./environment.ts";
import { Fetches } from "./fetches.ts";
import { Finalizer } from "./finalizer.ts";
import { Inbox } from "./inbox/inbox.ts";
import { ProposalChecks } from "./inbox/proposalChecks.ts";
import { verifyConflict, verifyVotes, type SignatureCheckPorts } from "./inbox/signatureChecks.ts";
import type { Included } from "./included.ts";
import { Indexer } from "./indexer.ts";
import { updatePeers, type Members } from "./members.ts";
import { Certificates } from "./outbox/certificates.ts";
import { LeaderSchedule } from "./outbox/leaderSchedule.ts";
import { Votes } from "./outbox/votes.ts";
import { inlineBytesMax, PayloadKeeper } from "./payloads.ts";
import type { Pool } from "./pool.ts";
import { Recorder } from "./recorder.ts";
import type { VoteLog } from "./voteLog.ts";

/** The parts of a node that outlive an epoch. */
export interface EnginePorts {
  readonly environment: Environment;
  readonly keys: OwnKeys;
  readonly chain: ChainStore;
  readonly voteLog: VoteLog;
  readonly writer: BlockWriter;
  readonly pool: Pool;
  readonly included: Included;
  readonly mesh: Mesh;
  readonly fetcher: Fetcher;
  readonly forks: ForkGuard;
  readonly rules: RuleKeeper;
  readonly upgrades: UpgradeCollector;
}

/**
 * Takes part in one epoch until it ends. Starts from the newest stored block and the vote log (REC-1), and calls
 * `entered` once the epoch is ready to receive messages and serve requests.
 */
export async function runEpoch(
  ports: EnginePorts,
  members: Members,
  signal: AbortSignal,
  entered: (epoch: RunningEpoch) => void,
): Promise<Ending> {
  const { environment, keys, chain, voteLog, rules, upgrades } = ports;
  const { epoch, committee, seat } = members;
  const signer = expectPresent(keys.seatedIn(committee), "the signer of a member");
  const standing = expectPresent(rules.current, "the rules of the epoch");
  const records = await voteLog.replay(epoch);
  const { tuning = DEFAULT_TUNING } = environment;
  const config = Rules.applied(environment.config, standing.rules);
  const context = createContext({ epoch, above: chain.height, committee, seat, config, tuning });
  const recorder = await Recorder.open({ network: environment, standing, context, upgrades }, chain);
  if (signal.aborted) return "stopped";
  const state = recover(context, anchorOf(chain), records);
  const running = new RunningEpoch(ports, { members, signer, context, recorder }, state);
  try {
    return await running.run(signal, entered);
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

/** This node's place in one epoch. */
interface Seat {
  readonly members: Members;
  readonly signer: Signer;
  /** UPGRADE-13: its config has the settings of this epoch's rules, and replaces that of the environment. */
  readonly context: Context;
  readonly recorder: Recorder;
}

/** Builds the parts that last for one epoch, and hands each output of consensus to the part that executes it. */
export class RunningEpoch {
  readonly members: Members;
  readonly #ports: EnginePorts;
  readonly #driver: Driver;
  readonly #payloads: PayloadKeeper;
  readonly #indexer: Indexer;
  readonly #checks: ProposalChecks;
  readonly #inbox: Inbox;
  readonly #signatures: SignatureCheckPorts;
  readonly #fetches: Fetches;
  readonly #votes: Votes;
  readonly #certificates: Certificates;
  readonly #schedule: LeaderSchedule;
  readonly #builder: Builder;
  readonly #finalizer: Finalizer;
  readonly #stopped = new AbortController();

  constructor(ports: EnginePorts, { members, signer, context, recorder }: Seat, state: State) {
    this.#ports = ports;
    this.members = members;
    const { environment, keys, chain, voteLog, writer, pool, included, mesh, fetcher, forks } = ports;
    const { clock, logger, l1, domain, bls } = environment;
    const { config } = context;
    const { mempool, leases, budget } = pool;
    const { deltaMs } = config;
    const { signal } = this.#stopped;
    const driver = new Driver({ clock, mesh, context, perform: (output) => this.#perform(output) }, state);
    this.#driver = driver;
    const payloads = this.#createPayloads(context);
    this.#payloads = payloads;
    const indexer = new Indexer(
      { clock, logger, chain, config, driver, payloads, included, recorder, changed: () => this.wake() },
      signal,
    );
    this.#indexer = indexer;
    this.#checks = new ProposalChecks({
      clock,
      l1,
      config,
      holdsOwnShards: (block) => payloads.holdsOwnShards(block),
      passed: (epoch, view, block) => driver.feed({ type: "checked", epoch, view, block }),
    });
    this.#inbox = new Inbox({
      members,
      domain,
      bls,
      mesh,
      payloads,
      context,
      driver,
      keys,
      forks,
      inlineBytesMax: inlineBytesMax(config, members),
      proposed: () => this.#onProposed(),
    });
    this.#signatures = { members, domain, bls, mesh, driver };
    this.#fetches = new Fetches({ deltaMs, members, driver, inbox: this.#inbox, mesh, fetcher });
    this.#votes = new Votes({ clock, logger, members, bls, signer, voteLog, mesh, payloads, driver });
    this.#certificates = new Certificates({
      clock,
      deltaMs,
      members,
      mesh,
      driver,
      leaderOf: (view) => leaderOf(context, view),
    });
    this.#schedule = new LeaderSchedule(clock, context, driver, members);
    const builder = new Builder({
      clock,
      l1,
      config,
      members,
      mempool,
      leases,
      budget,
      payloads,
      driver,
      indexer,
      recorder,
      sealing: ports.pool.sealing,
      knowsAllPayloads: () => this.#finalizer.knowsAllPayloads,
    });
    this.#builder = builder;
    this.#finalizer = new Finalizer(
      {
        clock,
        driver,
        payloads,
        builder,
        indexer,
        recorder,
        included,
        writer,
        voteLog,
        signer,
        voteWindow: config.voteWindow,
      },
      signal,
    );
  }

  #createPayloads({ config }: Context): PayloadKeeper {
    const { environment, chain, pool, mesh } = this.#ports;
    const { clock } = environment;
    return new PayloadKeeper(
      {
        clock,
        chain,
        limits: config.limits,
        inlineBytesMax: inlineBytesMax(config, this.members),
        hashOf: (envelope) => Mempool.hashOf(pool.mempool, envelope),
        search: (block, take, signal) => this.#fetches.payload(block, take, signal),
        certified: (epoch, block, verdict) => {
          this.#driver.feed({ type: "certified", epoch, block, verdict });
          this.#indexer.resolvePending();
        },
        isIndexed: (header, opened) => this.#indexer.check(header, opened),
        arrived: (block) => this.#checks.again(block),
        falseShard: (seat, { code }) => {
          const peer = this.members.peers[seat];
          if (peer !== undefined) mesh.penalize(peer, "invalid-message", code);
        },
        failed: (error) => this.#driver.fail(error),
      },
      this.members,
    );
  }

  get state(): State {
    return this.#driver.state;
  }

  get sizes(): Readonly<Record<string, number>> {
    return {
      inputs: this.#driver.queuedInputs,
      heldBlocks: this.#payloads.heldBlocks,
      pendingChecks: this.#checks.pendingChecks,
      views: this.state.views.size,
      blocks: this.state.blocks.size,
      searches: this.#fetches.underWay,
      ...this.#indexer.sizes,
    };
  }

  /** Resolves when the epoch has ended. Rejects on a local failure. */
  async run(signal: AbortSignal, entered: (epoch: RunningEpoch) => void): Promise<Ending> {
    const { environment, pool, mesh } = this.#ports;
    const ended = this.#driver.run();
    const stop = (): void => this.#driver.end("stopped");
    signal.addEventListener("abort", stop, { once: true });
    const forget = environment.l1.onChange(() => this.#onL1Change());
    pool.forwarding.enterEpoch(this.#schedule);
    this.#onL1Change();
    this.#indexer.read();
    entered(this);
    const connected = new Set([mesh.self, ...mesh.connected()]);
    const unreachable = this.members.peers.flatMap((peer, seat) => (connected.has(peer) ? [] : [seat]));
    this.#driver.feed({ type: "start", unreachable });
    try {
      return await ended;
    } finally {
      signal.removeEventListener("abort", stop);
      forget();
    }
  }

  /** Stops all work. Resolves when everything is on disk. */
  async close(): Promise<void> {
    this.#driver.close();
    this.#stopped.abort();
    this.#certificates.flush();
    this.#fetches.close();
    this.#payloads.close();
    this.#checks.close();
    this.#builder.close();
    await Promise.all([this.#votes.settled(), this.#finalizer.idle()]);
    await this.#ports.voteLog.archive();
  }

  receive(from: PeerId, message: EpochMessage): void {
    if (this.#driver.isRunning()) this.#inbox.receive(from, message);
  }

  /** Tells the builder that there may be new transactions. */
  wake(): void {
    this.#builder.wake();
  }

  /** Everything that this node has in memory about a view. */
  view(view: View): ViewAnswer {
    const { certificates, proposals, headers } = answerView(this.state, view);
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
    const { l1 } = this.#ports.environment;
    const { committee } = this.members;
    updatePeers(this.members, l1.committee(committee.id) ?? committee);
    this.#checks.again();
  }

  #onProposed(): void {
    this.#ports.pool.forwarding.proposed();
    this.#builder.proposed();
  }

  #perform(output: Output): void {
    const { environment, voteLog, pool, forks } = this.#ports;
    const { observer, logger } = environment;
    observer?.(output, this.members.seat);
    switch (output.type) {
      case "persist":
        voteLog.persist(this.state.epoch, this.state.view, output);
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
        this.#driver.setTimer(output);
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
        this.#fetches.want(output.wants);
        return;
      case "finalized":
        this.#finalizer.finalize(output);
        return;
      case "epoch-ended":
        this.#certificates.flush();
        void this.#finalizer.idle().then(() => this.#driver.end("handover"));
        return;
      case "enter-view":
        this.#checks.enterView(output.epoch, output.view);
        pool.forwarding.enterView();
        logger.debug("view", { epoch: output.epoch, view: output.view, leader: output.leader });
        return;
      case "report-evidence":
        forks.saveEvidence(output.evidence, output.offence);
        return;
      case "report-fork":
        forks.found(output);
        this.#driver.end("forked");
        return;
      case "reject":
        logger.debug("refused", { from: output.from, ...output.rejection });
        return;
      default:
        unreachable(output, "output");
    }
  }
}
