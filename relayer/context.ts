import type { Clock } from "../src/base/runtime/clock.ts";
import type { Logger } from "../src/base/runtime/logger.ts";
import type { Random } from "../src/base/runtime/random.ts";
import type { Ports } from "./assemble.ts";
import type { QueueBackend } from "./backends/backend.ts";
import type { RelayerConfig } from "./config.ts";
import type { Failures } from "./failures.ts";
import type { Metrics } from "./metrics/metrics.ts";

export interface RelayerOptions {
  readonly config: RelayerConfig;
  readonly ports: Ports;
  readonly backend: QueueBackend;
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** What all parts of one chain's relayer share. */
export interface RelayerContext extends RelayerOptions {
  /** Suppresses repeats, because the loops would otherwise log the same warning in every round. */
  readonly quietLogger: Logger;
  readonly failures: Failures;
}
