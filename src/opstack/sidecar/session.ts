import { equalBytes } from "../../codec/hex.ts";
import type { Hash } from "../../crypto/hash.ts";
import { GRACE_MS, Problems } from "../../program/problems.ts";
import * as Header from "../../protocol/Header.ts";
import { sleep, type Clock } from "../../runtime/clock.ts";
import type { Logger } from "../../runtime/logger.ts";
import type { Random } from "../../runtime/random.ts";
import { isAborted, timeLimit } from "../../runtime/timeLimit.ts";
import type { Client } from "../../sdk/client.ts";
import { ProblemError } from "../../sdk/errors.ts";
import { READING_CREMA, staleCrema } from "../../sdk/service/cremaProblems.ts";
import type { Checkpoints } from "../chain/checkpoint.ts";
import { begin, SETTINGS_REPEAT_MS, type Chain } from "../chain/confirmedChain.ts";
import * as Entry from "../chain/entry.ts";
import { startHeight, readChain, type ReadStep, type Start } from "../chain/readChain.ts";
import { keyOf } from "../chain/settings.ts";
import type { BlockCheck, Verdict } from "../checks/blockCheck.ts";
import type { Payload } from "../payload.ts";
import { Attester, type Seat } from "./attestation.ts";
import { Confirmed } from "./confirmed.ts";
import { Feeder } from "./feeder.ts";
import { forkDifference, type ForkDifference } from "./forks.ts";
import { Judge } from "./judge.ts";
import type { Metrics } from "./metrics.ts";
import { Offers, type OfferResult } from "./offers.ts";
import type { OpNode, SyncStatus } from "./opNode.ts";
import type { Peers } from "./peers.ts";
import { Watchdog } from "./watchdog.ts";

/** Base interval for checking whether the settings need resubmitting. Each checker scales it by its position in the list. */
const REPEAT_PAUSE_MS = 2_000;
const RETRY_MS = 1_000;
const REPEAT_TIMEOUT_MS = 30_000;
/** TURN-3: the sidecar responds to op-node after this time, even if it has not managed to deliver the confirmed block. */
const DELIVERY_MS = 2_000;
/** Crema makes at least one block per second. */
const CREMA_AGE_MS_MAX = 30_000;
const CONFIRMING = "confirming op-node's block";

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
  readonly key: { readonly seed: Uint8Array; readonly publicKey: Uint8Array } | undefined;
  readonly isSequencer: boolean;
  readonly standbyDelayMs: number;
  readonly blockTimeMs: number;
  /** When each fork begins for op-node, in seconds. */
  readonly forks: ReadonlyMap<string, bigint>;
  readonly restartCommand: string | undefined;
  /** Undefined if the sidecar has no data directory. */
  readonly checkpoints: Pick<Checkpoints, "newestNotAbove" | "take" | "clear"> | undefined;
  /** Returns the reason if the sidecar has stopped signing and forwarding blocks. */
  readonly halted: () => string | undefined;
  readonly halt: (reason: string, serial: number) => void;
  /** Called when the owner has published settings with a block to continue from. */
  readonly continued: (serial: number) => void;
}

/** Runs a sidecar's components. A new session starts when op-node needs blocks that are no longer in memory. */
export class Session {
  readonly confirmed: Confirmed;
  readonly feeder: Feeder;
  readonly offers: Offers;
  readonly attester: Attester;
  readonly watchdog: Watchdog;
  readonly #ports: SessionPorts;
  readonly #problems: Problems;
  /** What holds up op-node's own block. These problems end when any block is confirmed. */
  readonly #obstacles: Problems;
  readonly #control = new AbortController();
  readonly #signal: AbortSignal;
  readonly #start: Start & { readonly block?: Hash };

  private constructor(
    ports: SessionPorts,
    start: Start & { readonly block?: Hash },
    status: SyncStatus,
    checked: bigint,
    stop: AbortSignal,
  ) {
    this.#ports = ports;
    this.#start = start;
    this.#signal = AbortSignal.any([stop, this.#control.signal]);
    const signal = this.#signal;
    const { chain, client, opNode, check, peers, metrics, clock, logger, key, halted } = ports;
    const confirmed = new Confirmed(start.state);
    const problems = new Problems(logger, clock);
    this.#problems = problems;
    this.#obstacles = new Problems(logger, clock);
    const judge = new Judge({
      check,
      clock,
      signal,
      obstacle: (timestamp) => {
        const difference = this.forkDifference;
        return difference === undefined || timestamp < difference.from
          ? undefined
          : `op-node and the chain's settings do not agree on the fork ${difference.fork}`;
      },
    });
    const orderJudge = new Judge({ check: ports.orderCheck, clock, signal, obstacle: () => undefined });
    const signingJudge = {
      judge: async (payload: Payload, limit: AbortSignal): Promise<Verdict> => {
        const verdict = await judge.judge(payload, limit);
        const isOrdered = confirmed.settings?.settings.order === "committee";
        return verdict.kind === "valid" && isOrdered ? orderJudge.judge(payload, limit) : verdict;
      },
    };
    const seat = (): Seat | undefined => this.seat();
    const seed = key?.seed ?? new Uint8Array(0);
    this.confirmed = confirmed;
    this.offers = new Offers({
      chain,
      client,
      peers,
      clock,
      logger,
      confirmed,
      seat,
      signal,
      halted,
      judge: signingJudge,
      key: seed,
      standbyDelayMs: ports.standbyDelayMs,
      notTaken: () => {
        metrics.notTaken.inc();
      },
      heldUp: (cause) => {
        this.#obstacles.failed(CONFIRMING, cause, GRACE_MS);
      },
      took: (step, ms) => {
        metrics.stepSeconds.observe({ step }, ms / 1_000);
      },
    });
    const feederPorts = {
      confirmed,
      judge,
      opNode,
      clock,
      problems,
      signal,
      halted,
      isOwn: (hash: Hash) => this.offers.isOwn(hash),
      halt: (reason: string) => {
        this.#halt(reason);
      },
      posted: () => {
        metrics.posted.inc();
      },
    };
    this.feeder = new Feeder(feederPorts, status, checked);
    this.attester = new Attester({ chain, confirmed, judge: signingJudge, clock, key: seed, seat, halted });
    this.watchdog = new Watchdog({
      opNode,
      confirmed,
      clock,
      logger,
      problems,
      signal,
      halted,
      blockTimeMs: ports.blockTimeMs,
      status: () => this.feeder.status,
      isOffering: () => this.offers.inFlight > 0,
      restartCommand: ports.restartCommand,
      restarted: () => {
        metrics.restarts.inc();
      },
    });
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

  #halt(reason: string): void {
    this.#ports.halt(reason, this.confirmed.settings?.settings.serial ?? 0);
  }

  /** What is failing, with the causes. */
  get problems(): readonly string[] {
    const { isCaughtUp, cremaMs } = this.confirmed;
    const stale = isCaughtUp ? staleCrema(this.#ports.clock.wallMs() - cremaMs, CREMA_AGE_MS_MAX) : [];
    return [...this.#problems.all, ...this.#obstacles.all, ...stale];
  }

  /** Records that another checker did not sign. That is a problem only if no block gets confirmed. */
  notSigned(checker: string, reason: string): void {
    this.#obstacles.failed(`getting the signature of ${checker}`, reason, GRACE_MS);
  }

  get forkDifference(): ForkDifference | undefined {
    const settings = this.confirmed.settings?.settings;
    return settings && forkDifference(settings, this.#ports.forks);
  }

  /** Undefined if this sidecar is not a checker. */
  seat(): Seat | undefined {
    const { key } = this.#ports;
    const settings = this.confirmed.settings?.settings;
    if (key === undefined || settings === undefined) return undefined;
    const place = settings.checkers.findIndex((checker) => equalBytes(keyOf(checker), key.publicKey));
    return place === -1 ? undefined : { place, settings };
  }

  /** Handles a block from op-node. Resolves when a block with this number is confirmed. */
  async commit(payload: Payload): Promise<OfferResult> {
    this.watchdog.heard();
    const offerResult = await this.offers.offer(payload);
    if (offerResult.kind === "refused") this.#obstacles.failed(CONFIRMING, offerResult.reason, GRACE_MS);
    // If this sidecar cannot get any block confirmed, op-node need not build another one.
    if (offerResult.kind === "refused" && this.seat() !== undefined && this.confirmed.hasBegun) this.watchdog.refused();
    if (offerResult.kind !== "lost") return offerResult;
    const limit = timeLimit(this.#ports.clock, DELIVERY_MS, this.#signal);
    await this.feeder.deliver(payload.number, limit.signal);
    limit.end();
    return offerResult;
  }

  /** Resolves when the sidecar stops, or when a new session has to start. */
  async run(): Promise<void> {
    const { isSequencer } = this.#ports;
    const work = [this.#read(), this.#repeatSettings(), this.feeder.run(), this.#untilBlocksAreMissing()];
    if (isSequencer) work.push(this.watchdog.run());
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
      await sleep(clock, RETRY_MS, this.#signal);
      if (!this.feeder.isMissingBlocks) continue;
      logger.info("op-node needs older blocks; reading the namespace again");
      this.#control.abort();
    }
  }

  async #read(): Promise<void> {
    const { client, chain, clock, logger } = this.#ports;
    let start: Start = this.#start;
    const { block } = this.#start;
    // The Crema block at the start height, and whether it was already applied.
    let known = block && { height: start.height, hash: block, isTaken: false };
    while (!isAborted(this.#signal)) {
      let before = start.state;
      try {
        for await (const step of readChain(client, chain, start, this.#signal)) {
          this.#problems.worked(READING_CREMA);
          const { height } = step.header;
          const hash = Header.hash(step.header);
          const isKnown = height === known?.height;
          if (isKnown && hash !== known?.hash) {
            this.#halt("Crema has resumed from an older block, and confirmed blocks may have changed");
            await this.#startOver();
            return;
          }
          if (!isKnown || known?.isTaken === false) this.#take(step);
          await this.#ports.checkpoints?.take(step).catch((error: unknown) => {
            logger.warn("the checkpoint could not be written", { error });
          });
          if (step.outcome !== undefined) continue;
          // After a failure, the last block is read again, to check whether Crema still has it.
          known = { height, hash, isTaken: true };
          start = { state: before, height };
          before = step.state;
        }
      } catch (error) {
        if (isAborted(this.#signal)) return;
        if (error instanceof ProblemError && error.code === "pruned" && known?.isTaken === false) {
          logger.warn("Crema's nodes no longer have the checkpoint's block; starting from op-node's safe head");
          await sleep(clock, RETRY_MS, this.#signal);
          await this.#startOver();
          return;
        }
        this.#problems.failed(READING_CREMA, error);
        await sleep(clock, RETRY_MS, this.#signal);
      }
    }
  }

  /** Ends the session, so that the next one starts without a checkpoint. */
  async #startOver(): Promise<void> {
    const { checkpoints, logger } = this.#ports;
    await checkpoints?.clear().catch((error: unknown) => {
      logger.warn("the checkpoints could not be removed", { error });
    });
    this.#control.abort();
  }

  #take(step: ReadStep): void {
    const { metrics, clock, logger, continued } = this.#ports;
    const { state, outcome, header } = step;
    const before = this.confirmed.state;
    if (outcome?.kind === "block") {
      const { entry } = outcome;
      this.#obstacles.allWorked();
      metrics.confirmedHead.set(Number(entry.number));
      metrics.confirmedTimestamp.set(clock.wallMs() / 1_000);
      metrics.payloadBytes.set(entry.body.length);
      if (before.submitter !== undefined && before.submitter !== state.submitter) metrics.takeovers.inc();
    } else if (outcome?.kind === "settings") {
      const { serial, checkers, signatures } = outcome.inForce.settings;
      const names = checkers.map(({ name }) => name);
      logger.info("settings in force", { serial, signatures, checkers: names, head: state.head.number });
      const difference = forkDifference(outcome.inForce.settings, this.#ports.forks);
      if (difference !== undefined) {
        logger.warn("op-node and the settings do not agree on a fork: one of them has to be updated", {
          ...difference,
        });
      }
      if (outcome.abandoned !== undefined) {
        logger.warn("the owner abandoned confirmed blocks", { from: state.head.number, to: outcome.abandoned.number });
      }
    } else if (outcome?.kind === "ignored") metrics.ignored.inc({ reason: outcome.why });
    metrics.cremaHeight.set(Number(header.height));
    this.confirmed.take(step);
    metrics.isChecker.set(this.seat() === undefined ? 0 : 1);
    if (outcome?.kind === "settings" && state.head !== before.head) {
      this.feeder.continueFrom(state.head);
      continued(outcome.inForce.settings.serial);
    }
    if (outcome?.kind === "block") this.feeder.take(outcome.entry);
  }

  /** CHAIN-6: resubmits the settings. The checkers' intervals are staggered, so usually only one of them does it. */
  async #repeatSettings(): Promise<void> {
    const { clock, client, chain, logger, random } = this.#ports;
    while (!isAborted(this.#signal)) {
      const waitMs = REPEAT_PAUSE_MS * (1 + (this.seat()?.place ?? 0));
      await sleep(clock, waitMs, this.#signal);
      const { settings } = this.confirmed;
      const isWanted = this.confirmed.isCaughtUp && this.confirmed.settingsAgeMs > SETTINGS_REPEAT_MS;
      if (isAborted(this.#signal) || settings === undefined || this.seat() === undefined || !isWanted) continue;
      try {
        const entry = Entry.repeated(settings.entry, random);
        await client.submit(chain.namespace, entry, { signal: this.#signal, timeoutMs: REPEAT_TIMEOUT_MS });
      } catch (error) {
        if (!isAborted(this.#signal)) logger.warn("failed to resubmit the settings", { error });
      }
    }
  }
}
