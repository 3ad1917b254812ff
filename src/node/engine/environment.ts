import type { Bls } from "../../base/crypto/bls.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { L1View } from "../../l1/follower/l1View.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import type { Tuning } from "../../protocol/consensus/context.ts";
import type { Output } from "../../protocol/consensus/output.ts";
import type { Domain } from "../../protocol/Domain.ts";

/** Called with every output before it is executed, for metrics. `seat` is this node's. The function must not throw. */
export type EngineObserver = (output: Output, seat: number) => void;

/** What a node is given, as opposed to the parts that it builds: its network's settings, and the outside world. */
export interface Environment {
  /** As at genesis. An epoch's own settings are in its `Context`. */
  readonly config: ClusterConfig;
  readonly domain: Domain;
  readonly tuning: Tuning | undefined;
  readonly clock: Clock;
  readonly l1: L1View;
  readonly bls: Bls;
  readonly logger: Logger;
  readonly observer: EngineObserver | undefined;
}
