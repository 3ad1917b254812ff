import type { Hash } from "../../base/crypto/hash.ts";
import type { Problems } from "../../base/program/problems.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import * as Header from "../../protocol/Header.ts";
import type { Client } from "../../sdk/client.ts";
import { ProblemError } from "../../sdk/errors.ts";
import { READING_CREMA } from "../../sdk/service/cremaProblems.ts";
import type { Checkpoints } from "../chain/checkpoint.ts";
import type { Chain } from "../chain/confirmedChain.ts";
import type { BlockId } from "../chain/entry.ts";
import { readChain, type ReadStep, type Start } from "../chain/readChain.ts";
import { unpack } from "../payload.ts";
import type { Checker } from "./checker.ts";
import { isContinuation, type Confirmed } from "./confirmed.ts";
import { DEPARTURE_MARGIN_MS, type Departure } from "./departure.ts";
import type { Feeder } from "./feeder.ts";
import { forkDifference } from "./forks.ts";
import type { Halt } from "./halt.ts";
import type { Metrics } from "./metrics.ts";
import type { Obstacles } from "./obstacles.ts";

const RETRY_MS = 1_000;

/** If the start is a checkpoint, `block` is the hash of the Crema block at its height. */
export type ReaderStart = Start & { readonly block?: Hash };

export interface ReaderPorts {
  readonly chain: Chain;
  readonly client: Pick<Client, "follow">;
  readonly checkpoints: Pick<Checkpoints, "take" | "clear"> | undefined;
  readonly forks: ReadonlyMap<string, bigint>;
  readonly confirmed: Confirmed;
  readonly checker: Checker;
  readonly feeder: Feeder;
  readonly halt: Halt;
  readonly departure: Pick<Departure, "sinceMs" | "endIfBefore">;
  readonly obstacles: Obstacles;
  readonly problems: Problems;
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** Reads the chain's namespace, and passes what it confirms to `Confirmed` and to the feeder. */
export class Reader {
  readonly #ports: ReaderPorts;
  readonly #start: ReaderStart;

  constructor(ports: ReaderPorts, start: ReaderStart) {
    this.#ports = ports;
    this.#start = start;
  }

  /** Resolves when the signal aborts, or when the next session has to start without a checkpoint. */
  async run(): Promise<void> {
    const { client, chain, checkpoints, confirmed, halt, problems, clock, logger, signal } = this.#ports;
    let start: Start = this.#start;
    const { block } = this.#start;
    // The Crema block at the start height, and whether it was already applied.
    let known = block && { height: start.height, hash: block, isTaken: false };
    while (!isAborted(signal)) {
      let before = start.state;
      try {
        for await (const step of readChain(client, chain, start, signal)) {
          problems.worked(READING_CREMA);
          const { height } = step.header;
          const hash = Header.hash(step.header);
          const isKnown = height === known?.height;
          if (isKnown && hash !== known?.hash) {
            halt.begin(
              "Crema has resumed from an older block, and confirmed blocks may have changed",
              confirmed.serial,
            );
            await this.#clearCheckpoints();
            return;
          }
          if (!isKnown || known?.isTaken === false) this.#take(step);
          await checkpoints?.take(step).catch((error: unknown) => {
            logger.warn("the checkpoint could not be written", { error });
          });
          if (step.outcome !== undefined) continue;
          // After a failure, the last block is read again, to check whether Crema still has it.
          known = { height, hash, isTaken: true };
          start = { state: before, height };
          before = step.state;
        }
      } catch (error) {
        if (isAborted(signal)) return;
        if (error instanceof ProblemError && error.code === "pruned" && known?.isTaken === false) {
          logger.warn("Crema's nodes no longer have the checkpoint's block; starting from op-node's safe head");
          await sleep(clock, RETRY_MS, signal);
          await this.#clearCheckpoints();
          return;
        }
        problems.failed(READING_CREMA, error);
        await sleep(clock, RETRY_MS, signal);
      }
    }
  }

  async #clearCheckpoints(): Promise<void> {
    const { checkpoints, logger } = this.#ports;
    await checkpoints?.clear().catch((error: unknown) => {
      logger.warn("the checkpoints could not be removed", { error });
    });
  }

  #take(step: ReadStep): void {
    const { confirmed, checker, feeder, halt, departure, obstacles, metrics } = this.#ports;
    const { state, outcome } = step;
    const { head } = confirmed;
    if (outcome?.kind === "block" || outcome?.kind === "settings") obstacles.clear();
    this.#report(step);
    // This comes first, because whoever waits for `confirmed` then looks at the departure.
    if (departure.sinceMs !== undefined) departure.endIfBefore(lastOnCremaMs(step, head));
    confirmed.take(step);
    metrics.isChecker.set(checker.seat() === undefined ? 0 : 1);
    if (outcome?.kind === "settings" && isContinuation(step, head)) {
      feeder.continueFrom(state.head);
      halt.endIfOlderThan(outcome.inForce.settings.serial);
    }
    if (outcome?.kind === "block") feeder.take(outcome.entry);
  }

  /** Logs and measures a step that `Confirmed` has not taken yet. */
  #report({ state, outcome, header }: ReadStep): void {
    const { confirmed, forks, metrics, clock, logger } = this.#ports;
    const before = confirmed.state;
    if (outcome?.kind === "block") {
      const { entry } = outcome;
      metrics.confirmedHead.set(Number(entry.number));
      metrics.confirmedTimestamp.set(clock.wallMs() / 1_000);
      metrics.payloadBytes.set(entry.body.length);
      if (before.submitter !== undefined && before.submitter !== state.submitter) metrics.takeovers.inc();
    } else if (outcome?.kind === "settings") {
      const { serial, checkers, signatures } = outcome.inForce.settings;
      const names = checkers.map(({ name }) => name);
      logger.info("settings in force", { serial, signatures, checkers: names, head: state.head.number });
      const difference = forkDifference(outcome.inForce.settings, forks);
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
  }
}

/** LEAVE-2: a time at which this step shows the chain to have been on Crema, or 0. `before` is the head before the step. */
function lastOnCremaMs(step: ReadStep, before: BlockId): number {
  const { outcome, header } = step;
  if (isContinuation(step, before)) return Number(header.timestamp);
  if (outcome?.kind !== "block") return 0;
  return Number(unpack(outcome.entry.body)?.timestamp ?? 0n) * 1_000 - DEPARTURE_MARGIN_MS;
}
