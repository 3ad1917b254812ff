import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { ConfigError } from "../../base/runtime/configError.ts";
import { every } from "../../base/runtime/every.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import { span } from "../../base/runtime/span.ts";
import { GAP_MAX, type GatewayHost, type GatewaySettings, type NodeLink } from "../gateway/link.ts";
import type { Finding } from "../health/problems.ts";
import type { Ending, GatewayChild } from "./gatewayChild.ts";

/** The delay before restarting a gateway that has exited. It doubles once the gateway keeps failing. */
const RESTART: Backoff = { firstMs: 1_000, maxMs: 30_000 };
/** After this many failures in a row, the gateway is not expected to recover by itself. */
export const FAILURES_MAX = 5;
const FORGIVEN_MAX = 2;
/** A gateway that has served for this long has recovered from its earlier failures. */
export const STABLE_MS = 30_000;
/** A gateway asks its node for blocks every second. After this long without a request, it is reported. */
export const HUNG_MS = 15_000;
/** After this long without a request, it is restarted. */
export const GIVE_UP_MS = 60_000;
/** How often one node replaces an index that fails while in use. Beyond that, the disk is probably failing. */
export const REBUILDS_MAX = 3;
const TICK_MS = 1_000;

export interface GatewayProcessPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly node: NodeLink;
  readonly spawn: (host: GatewayHost) => GatewayChild;
}

/** What the node knows about the gateway's current process. Times count ticks, so a paused node blames nobody. */
interface Run {
  servedMs: number | undefined;
  silentMs: number;
  /** Requests that the node has not answered yet. The gateway is not silent while it waits for them. */
  waiting: number;
  reason: string | undefined;
}

/** Keeps the process that serves the HTTP API running, and knows why it is not. */
export class GatewayProcess {
  readonly #settings: Omit<GatewaySettings, "mayReplaceIndex">;
  readonly #ports: GatewayProcessPorts;
  readonly #listening = Promise.withResolvers<string>();
  #port: number;
  #child: GatewayChild | undefined;
  #run: Run | undefined;
  #failures = 0;
  #lastFailure: string | undefined;
  #rebuilds = 0;
  #missingBlocks = 0n;
  #isClosed = false;
  #cancelRestart: CancelTimer = () => undefined;
  #cancelTicks: CancelTimer = () => undefined;

  constructor(settings: Omit<GatewaySettings, "mayReplaceIndex">, ports: GatewayProcessPorts) {
    this.#settings = settings;
    this.#ports = ports;
    this.#port = settings.port;
  }

  /** Resolves to the address of the HTTP API the first time that it is served. Rejects with `ConfigError`. */
  start(): Promise<string> {
    if (this.#isClosed) return Promise.reject(new Error("the node was stopped before its gateway started"));
    this.#cancelTicks = every(this.#ports.clock, TICK_MS, () => {
      this.#tick();
    });
    this.#spawn();
    return this.#listening.promise;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTicks();
    this.#cancelRestart();
    await this.#child?.stop();
  }

  /** Undefined while the gateway is serving. */
  finding(): Finding | undefined {
    const run = this.#run;
    const last = `The last failure was: ${this.#lastFailure ?? ""}.`;
    if (this.#failures >= FAILURES_MAX) {
      return {
        code: "gateway",
        detail: `It has failed ${String(this.#failures)} times in a row. ${last}`,
        isLasting: true,
      };
    }
    if (run !== undefined && run.silentMs >= HUNG_MS)
      return { code: "gateway", detail: `It has hung for ${span(run.silentMs)}.` };
    // A gateway that is back counts as working, unless it has a habit of failing.
    if (run?.servedMs !== undefined && this.#failures <= FORGIVEN_MAX) return undefined;
    return this.#failures === 0 ? { code: "starting" } : { code: "gateway", detail: `It had to be restarted. ${last}` };
  }

  /** A gateway that is filling its index works, but its users see old blocks. */
  warnings(): readonly string[] {
    if (this.#missingBlocks <= GAP_MAX) return [];
    return [`The gateway's index is ${String(this.#missingBlocks)} blocks behind, so the HTTP API is not ready.`];
  }

  #spawn(): void {
    const run: Run = { servedMs: undefined, silentMs: 0, waiting: 0, reason: undefined };
    this.#run = run;
    this.#child = this.#ports.spawn(this.#hostFor(run));
    void this.#child.ended.then((ending) => {
      if (!this.#isClosed) this.#restart(run, ending);
    });
  }

  #restart({ reason }: Run, ending: Ending): void {
    const { clock, logger } = this.#ports;
    this.#run = undefined;
    this.#failures += 1;
    this.#lastFailure = reason ?? ending.reason;
    const pauseMs = backoffMs(RESTART, this.#failures - FAILURES_MAX + 1);
    logger.error("the gateway exited and will be restarted", {
      reason: this.#lastFailure,
      pauseMs,
      code: ending.code,
      signal: ending.signal,
    });
    this.#cancelRestart = clock.setTimer(pauseMs, () => {
      this.#spawn();
    });
  }

  #tick(): void {
    const run = this.#run;
    if (run === undefined) return;
    if (run.waiting === 0) run.silentMs += TICK_MS;
    if (run.servedMs !== undefined && run.silentMs <= TICK_MS) run.servedMs += TICK_MS;
    if ((run.servedMs ?? 0) >= STABLE_MS) this.#failures = 0;
    if (run.silentMs !== GIVE_UP_MS) return;
    run.reason ??= `it hung for ${span(GIVE_UP_MS)}`;
    void this.#child?.stop();
  }

  #hostFor(run: Run): GatewayHost {
    const { node } = this.#ports;
    const heard = async <T>(answer: Promise<T>): Promise<T> => {
      run.silentMs = 0;
      run.waiting += 1;
      try {
        return await answer;
      } finally {
        run.waiting -= 1;
      }
    };
    return {
      ...node,
      poll: async (from, evidence) => {
        const update = await heard(node.poll(from, evidence));
        this.#missingBlocks = update.status.height + 1n - from;
        return update;
      },
      restorePayload: (height) => heard(node.restorePayload(height)),
      settings: () =>
        Promise.resolve({ ...this.#settings, port: this.#port, mayReplaceIndex: this.#rebuilds < REBUILDS_MAX }),
      listening: (url) => {
        // After a restart, the gateway must use the same port. A URL does not show the default port.
        if (this.#port === 0) this.#port = Number(new URL(url).port);
        run.servedMs = 0;
        this.#listening.resolve(url);
        return Promise.resolve();
      },
      notListening: (reason) => {
        run.reason = reason;
        // This ends only a node that is starting. A running one keeps voting.
        this.#listening.reject(new ConfigError([reason]));
        return Promise.resolve();
      },
      failed: (reason, isDamage) => {
        run.reason = reason;
        if (isDamage) this.#rebuilds += 1;
        return Promise.resolve();
      },
    };
  }
}
