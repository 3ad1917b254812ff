import type { Registry } from "@prometheus-io/client";
import type { FastifyInstance } from "fastify";

import { listen } from "../../base/http/listen.ts";
import { GRACE_MS, type Problems } from "../../base/program/problems.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import type { Payload } from "../payload.ts";
import type { ChainView } from "./chainView.ts";
import type { FlashblocksConfig } from "./config.ts";
import { createFlashblocksMetrics, type FlashblocksMetrics } from "./metrics.ts";
import { Relay } from "./relay.ts";
import { addLiveRoute, waitWhileLive, type Wait } from "./standby.ts";
import { NotASubblockError, parseSubblock } from "./subblock.ts";
import { createStreamServer, Subscribers } from "./subscribers.ts";
import { followUpstream } from "./upstream.ts";

const STREAM = "the Flashblocks stream (flashblocksUrl)";
/** A builder may skip a few blocks, for example while op-node catches up. */
export const UNSTREAMED_BLOCKS_MAX = 30;

export interface FlashblocksPorts {
  readonly config: FlashblocksConfig & { readonly peers: readonly Wait["peer"][] | null };
  readonly registry: Registry;
  readonly problems: Problems;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly fetch: typeof fetch;
}

/** This appears in the sidecar's status. */
export interface FlashblocksReport {
  readonly isConnected: boolean;
  readonly hasTurn: boolean;
  readonly subscribers: number;
}

/** Undefined unless the settings name a stream. */
export function createFlashblocks(ports: FlashblocksPorts): Flashblocks | undefined {
  const url = ports.config.flashblocksUrl;
  return url === null ? undefined : new Flashblocks(ports, url);
}

/** A sidecar's part in Flashblocks. It outlasts the sidecar's sessions, so that subscribers stay connected. */
export class Flashblocks {
  readonly #ports: FlashblocksPorts;
  readonly #url: string;
  readonly #metrics: FlashblocksMetrics;
  readonly #subscribers: Subscribers;
  readonly #relay: Relay;
  #view: ChainView | undefined;
  #isConnected = false;
  /** The numbers of the blocks that op-node has built since the last subblock. */
  readonly #unstreamed = new Set<bigint>();

  constructor(ports: FlashblocksPorts, url: string) {
    const { registry, clock, logger } = ports;
    const metrics = createFlashblocksMetrics(registry);
    this.#ports = ports;
    this.#url = url;
    this.#metrics = metrics;
    this.#subscribers = new Subscribers({ metrics, clock, logger });
    this.#relay = new Relay({ publish: (message) => this.#subscribers.publish(message), metrics, clock, logger });
  }

  /** Adds what standbys ask to the server for other checkers. */
  addPeerRoute(peerServer: FastifyInstance): void {
    addLiveRoute(peerServer, (parent) => this.#relay.isLive(parent));
  }

  /** Connects to the sequencer's stream and serves subscribers, until the signal aborts. Rejects if it cannot listen. */
  async run(signal: AbortSignal): Promise<void> {
    const { config, problems, clock, logger } = this.#ports;
    const server = await createStreamServer(this.#subscribers);
    let wasLost = false;
    const lost = (reason: string): void => {
      wasLost = true;
      this.#setConnected(false);
      problems.failed(STREAM, reason, GRACE_MS);
    };
    // A builder is silent while the chain stands still, so a subblock is not the only sign of recovery.
    const answered = (): void => {
      if (wasLost) problems.worked(STREAM);
      wasLost = false;
    };
    const received = (message: Buffer): void => {
      wasLost = false;
      this.receive(message);
    };
    const opened = (): void => this.#setConnected(true);
    try {
      const address = await listen(server, {
        what: "the server for Flashblocks",
        host: config.flashblocksHost,
        port: config.flashblocksPort,
        settings: "flashblocksHost, flashblocksPort",
      });
      logger.info("serving Flashblocks", { address });
      await followUpstream({ url: this.#url, clock, opened, answered, received, lost }, signal);
    } finally {
      this.#subscribers.close();
      await server.close();
    }
  }

  /** Follows one session's chain until the signal aborts. */
  async follow(view: ChainView, signal: AbortSignal): Promise<void> {
    this.#setView(view);
    while (!isAborted(signal)) {
      await view.changed(signal);
      this.#relay.update();
    }
    if (this.#view === view) this.#setView(undefined);
  }

  /** Handles a message of the sequencer's stream. */
  receive(message: Buffer): void {
    const { problems } = this.#ports;
    try {
      this.#relay.take(parseSubblock(message));
    } catch (error) {
      if (!(error instanceof NotASubblockError)) throw error;
      problems.failed(STREAM, error);
      return;
    }
    this.#metrics.received.inc();
    this.#unstreamed.clear();
    problems.worked(STREAM);
  }

  /** Call this when op-node offers a block. */
  seal(payload: Payload): void {
    const { problems } = this.#ports;
    this.#relay.seal(payload);
    if (this.#unstreamed.size <= UNSTREAMED_BLOCKS_MAX) this.#unstreamed.add(payload.number);
    else if (this.#isConnected) {
      problems.failed(STREAM, `op-node has built more than ${String(UNSTREAMED_BLOCKS_MAX)} blocks without a subblock`);
    }
  }

  /** FLASH-4: a standby calls this before it submits a block. `turnMs` is the wall time from which TURN-1 lets it submit. */
  async standBack({ parent }: Payload, turnMs: number, signal: AbortSignal): Promise<void> {
    const { config, clock, logger, fetch } = this.#ports;
    const turn = this.#view?.turn();
    const peer = turn?.kind === "other" ? config.peers?.find(({ name }) => name === turn.checker) : undefined;
    if (peer === undefined) return;
    const wait = { peer, parent, untilMs: turnMs + config.flashblocksWaitMs };
    await waitWhileLive({ metrics: this.#metrics, clock, logger, fetch }, wait, signal);
  }

  report(): FlashblocksReport {
    const hasTurn = this.#view?.turn().kind === "own";
    return { isConnected: this.#isConnected, hasTurn, subscribers: this.#subscribers.count };
  }

  #setView(view: ChainView | undefined): void {
    this.#view = view;
    this.#relay.setView(view);
  }

  #setConnected(isConnected: boolean): void {
    this.#isConnected = isConnected;
    this.#metrics.connected.set(isConnected ? 1 : 0);
  }
}
