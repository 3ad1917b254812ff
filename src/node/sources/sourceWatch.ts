import type { Hash } from "../../base/crypto/hash.ts";
import { endpointName } from "../../base/http/endpointNames.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { every } from "../../base/runtime/every.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import { withoutRepeats } from "../../base/runtime/withoutRepeats.ts";
import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import type { Source } from "../sync/fetcher.ts";
import { gatewaySource, probeGateway, type Probe } from "./gatewaySource.ts";

/** The interval between status requests to each gateway. */
export const PROBE_MS = 30_000;
const PROBE_TIMEOUT_MS = 10_000;
/** The outcome of a request counts for this long, because a gateway that has failed is rarely asked again. */
const OUTCOME_MS = 2 * PROBE_MS;

interface Watched {
  readonly url: string;
  readonly name: string;
  readonly logger: Logger;
  asked?: { readonly fault: string | undefined; readonly atMs: number };
  probed?: { readonly probe: Probe; readonly atMs: number };
}

/** One of the gateways in the settings. */
export interface SourceState {
  readonly name: string;
  /** What is wrong with it, as the predicate of a sentence. */
  readonly fault: string | undefined;
  readonly isOtherNetwork: boolean;
  /** How far this machine's clock is ahead of the gateway's, to within a second. */
  readonly aheadMs: number | undefined;
}

export interface SourceWatchOptions {
  readonly urls: readonly string[];
  readonly genesis: Hash;
  readonly limits: BlockLimits;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The gateways that a node gets its blocks from, and what is wrong with them. */
export class SourceWatch {
  readonly sources: readonly Source[];
  readonly #options: SourceWatchOptions;
  readonly #watched: readonly Watched[];
  readonly #closed = new AbortController();
  readonly #cancel: CancelTimer;

  constructor(options: SourceWatchOptions) {
    const { urls, limits, clock, logger } = options;
    this.#options = options;
    this.#watched = urls.map((url, index) => ({
      url,
      name: endpointName(url, index, urls),
      logger: withoutRepeats(logger, clock),
    }));
    this.sources = this.#watched.map((one) => {
      const report = (fault: string | undefined): void => {
        one.asked = { fault, atMs: clock.monotonicMs() };
        this.#log(one);
      };
      return gatewaySource(one.url, limits, one.logger, { name: one.name, report });
    });
    this.#cancel = every(clock, PROBE_MS, () => void this.probe());
  }

  /** Asks every gateway for its status. Requests for blocks do not reveal one that hangs or serves another network. */
  async probe(): Promise<void> {
    const { clock } = this.#options;
    const limit = timeLimit(clock, PROBE_TIMEOUT_MS, this.#closed.signal);
    const probing = this.#watched.map(async (one) => {
      const probe = await probeGateway(one.url, limit.signal);
      one.probed = { probe, atMs: clock.monotonicMs() };
      if (!this.#closed.signal.aborted) this.#log(one);
    });
    await Promise.all(probing);
    limit.end();
  }

  states(): readonly SourceState[] {
    return this.#watched.map((one) => this.#stateOf(one));
  }

  close(): void {
    this.#cancel();
    this.#closed.abort();
  }

  #log(one: Watched): void {
    const { fault } = this.#stateOf(one);
    if (fault !== undefined) one.logger.warn("a gateway in the settings is failing", { gateway: one.name, fault });
  }

  #stateOf({ name, asked, probed }: Watched): SourceState {
    const { clock, genesis } = this.#options;
    const nowMs = clock.monotonicMs();
    const recent = asked !== undefined && nowMs - asked.atMs <= OUTCOME_MS ? asked : undefined;
    if (probed === undefined) return { name, fault: recent?.fault, isOtherNetwork: false, aheadMs: undefined };
    const { probe, atMs } = probed;
    if ("fault" in probe) {
      // A proxy may pass on nothing but the requests for blocks.
      const isAnswering = recent !== undefined && recent.fault === undefined && recent.atMs > atMs - PROBE_TIMEOUT_MS;
      const fault = isAnswering ? undefined : (recent?.fault ?? probe.fault);
      return { name, fault, isOtherNetwork: false, aheadMs: undefined };
    }
    const isOtherNetwork = probe.genesis !== genesis;
    return {
      name,
      fault: isOtherNetwork ? `serves another network, with genesis ${probe.genesis}` : recent?.fault,
      isOtherNetwork,
      aheadMs: probe.timeMs === undefined ? undefined : clock.wallMs() - (probe.timeMs + nowMs - atMs),
    };
  }
}
