import { Problems } from "../../base/program/problems.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { Random } from "../../base/runtime/random.ts";
import { isAborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import type { Client } from "../../sdk/client.ts";
import { staleCrema } from "../../sdk/service/cremaProblems.ts";
import type { Checkpoints } from "../chain/checkpoint.ts";
import { begin, type Chain } from "../chain/confirmedChain.ts";
import { startHeight } from "../chain/readChain.ts";
import type { BlockCheck } from "../checks/blockCheck.ts";
import type { Payload } from "../payload.ts";
import { Attester } from "./attestation.ts";
import { Checker, type CheckerKey } from "./checker.ts";
import { Confirmed } from "./confirmed.ts";
import { Feeder } from "./feeder.ts";
import { forkDifference, type ForkDifference } from "./forks.ts";
import type { Halt } from "./halt.ts";
import { Judge } from "./judge.ts";
import type { Metrics } from "./metrics.ts";
import { Obstacles } from "./obstacles.ts";
import { Offers, type OfferResult } from "./offers.ts";
import type { OpNode, SyncStatus } from "./opNode.ts";
import type { Peers } from "./peers.ts";
import { Reader, type ReaderStart } from "./reader.ts";
import { repeatSettings } from "./repeatSettings.ts";
import { SigningJudge } from "./signingJudge.ts";
import { Watchdog } from "./watchdog.ts";

/** How often a session checks whether op-node needs older blocks. */
const POLL_MS = 1_000;
/** TURN-3: the sidecar responds to op-node after this time, even if it has not managed to deliver the confirmed block. */
const DELIVERY_MS = 2_000;
/** Crema makes at least one block per second. */
const CREMA_AGE_MS_MAX = 30_000;

/** Everything that a session needs from the process. */
export interface SessionPorts {
  readonly chain: Chain;
  readonly client: Client;
  readonly opNode: OpNode;
  readonly check: BlockCheck;
  /** An additional check if the committee orders the transactions. */
  readonly orderCheck: BlockCheck;
  readonly peers: Peers;
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** This checker's key. Undefined for a sidecar that only follows. */
  readonly key: CheckerKey | undefined;
  readonly isSequencer: boolean;
  readonly standbyDelayMs: number;
  readonly blockTimeMs: number;
  /** When each fork begins for op-node, in seconds. */
  readonly forks: ReadonlyMap<string, bigint>;
  readonly restartCommand: string | undefined;
  /** Undefined if the sidecar has no data directory. */
  readonly checkpoints: Pick<Checkpoints, "newestNotAbove" | "take" | "clear"> | undefined;
  readonly halt: Halt;
}

/** Connects and runs a sidecar's components. A new session starts when op-node needs blocks that are no longer in memory. */
export class Session {
  readonly confirmed: Confirmed;
  readonly checker: Checker;
  readonly obstacles: Obstacles;
  readonly offers: Offers;
  readonly attester: Attester;
  readonly feeder: Feeder;
  readonly #watchdog: Watchdog;
  readonly #reader: Reader;
  readonly #ports: SessionPorts;
  readonly #problems: Problems;
  readonly #control = new AbortController();
  readonly #signal: AbortSignal;

  private constructor(ports: SessionPorts, start: ReaderStart, status: SyncStatus, checked: bigint, stop: AbortSignal) {
    const { check, orderCheck, key, clock, logger } = ports;
    const signal = AbortSignal.any([stop, this.#control.signal]);
    const problems = new Problems(logger, clock);
    this.#ports = ports;
    this.#signal = signal;
    this.#problems = problems;
    this.confirmed = new Confirmed(start.state);
    this.checker = new Checker(key, this.confirmed);
    this.obstacles = new Obstacles(logger, clock);

    const { confirmed, checker, obstacles } = this;
    const judge = new Judge({ check, clock, signal, obstacle: (timestamp) => this.#forkObstacle(timestamp) });
    const orderJudge = new Judge({ check: orderCheck, clock, signal, obstacle: () => undefined });
    const signingJudge = new SigningJudge({ confirmed, judge, orderJudge });
    this.offers = new Offers({ ...ports, confirmed, checker, judge: signingJudge, obstacles, signal });
    this.attester = new Attester({ ...ports, confirmed, checker, judge: signingJudge });
    this.feeder = new Feeder({ ...ports, confirmed, judge, offers: this.offers, problems, signal }, status, checked);

    const { offers, feeder } = this;
    this.#watchdog = new Watchdog({ ...ports, confirmed, offers, feeder, problems, signal });
    this.#reader = new Reader({ ...ports, confirmed, checker, feeder, obstacles, problems, signal }, start);
  }

  /**
   * Continues from a checkpoint, or else starts at op-node's safe head. `checked` is the number of the last block that an
   * earlier session has checked.
   */
  static async begin(ports: SessionPorts, status: SyncStatus, checked: bigint, signal: AbortSignal): Promise<Session> {
    const { safe, unsafe } = status;
    const checkpoint = ports.checkpoints?.newestNotAbove(unsafe.number);
    const start = checkpoint ?? {
      state: begin({ number: safe.number, hash: safe.hash }),
      height: await startHeight(ports.client, ports.chain, safe.timestamp, signal),
    };
    const { number } = start.state.head;
    ports.logger.info("reading the chain's namespace", { from: start.height, head: number, safeHead: safe.number });
    // If op-node has lost blocks, L1 may have reorganized, so they are checked again.
    const known = checked < unsafe.number ? checked : unsafe.number;
    return new Session(ports, start, status, number > known ? number : known, signal);
  }

  /** What is failing, with the causes. */
  get problems(): readonly string[] {
    const { isCaughtUp, cremaMs } = this.confirmed;
    const stale = isCaughtUp ? staleCrema(this.#ports.clock.wallMs() - cremaMs, CREMA_AGE_MS_MAX) : [];
    return [...this.#problems.all, ...this.obstacles.problems, ...stale];
  }

  get forkDifference(): ForkDifference | undefined {
    const settings = this.confirmed.settings?.settings;
    return settings && forkDifference(settings, this.#ports.forks);
  }

  /** A block cannot be checked once op-node and the settings may follow different rules. */
  #forkObstacle(timestamp: bigint): string | undefined {
    const difference = this.forkDifference;
    if (difference === undefined || timestamp < difference.from) return undefined;
    return `op-node and the chain's settings do not agree on the fork ${difference.fork}`;
  }

  /** Handles a block from op-node. Resolves when a block with this number is confirmed. */
  async commit(payload: Payload): Promise<OfferResult> {
    this.#watchdog.heard();
    const offerResult = await this.offers.offer(payload);
    if (offerResult.kind === "refused") {
      this.obstacles.notConfirmed(offerResult.reason);
      // If this sidecar cannot get any block confirmed, op-node need not build another one.
      if (this.checker.seat() !== undefined && this.confirmed.hasBegun) this.#watchdog.refused();
    }
    if (offerResult.kind !== "lost") return offerResult;
    const limit = timeLimit(this.#ports.clock, DELIVERY_MS, this.#signal);
    await this.feeder.deliver(payload.number, limit.signal);
    limit.end();
    return offerResult;
  }

  /** Resolves when the sidecar stops, or when a new session has to start. */
  async run(): Promise<void> {
    const { confirmed, checker } = this;
    const work = [
      this.#reader.run().then(() => this.#control.abort()),
      repeatSettings({ ...this.#ports, confirmed, checker, signal: this.#signal }),
      this.feeder.run(),
      this.#untilBlocksAreMissing(),
    ];
    if (this.#ports.isSequencer) work.push(this.#watchdog.run());
    try {
      await Promise.all(work);
    } finally {
      this.#control.abort();
    }
  }

  /** Ends the session if op-node needs older blocks, for example after it was restored from a backup. */
  async #untilBlocksAreMissing(): Promise<void> {
    const { clock, logger } = this.#ports;
    while (!isAborted(this.#signal)) {
      await sleep(clock, POLL_MS, this.#signal);
      if (!this.feeder.isMissingBlocks) continue;
      logger.info("op-node needs older blocks; reading the namespace again");
      this.#control.abort();
    }
  }
}
