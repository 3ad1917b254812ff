import type { Bls } from "../../base/crypto/bls.ts";
import { currentThread } from "../../base/runtime/workQueue.ts";
import type { WriteAheadLog } from "../../base/storage/writeAheadLog.ts";
import type { L1Follower } from "../../l1/follower/l1Follower.ts";
import { settledL1 } from "../../l1/follower/settledL1.ts";
import { Core } from "../core/core.ts";
import type { ClockWatch } from "../health/clockWatch.ts";
import { createConsensusMetrics } from "../metrics/consensusMetrics.ts";
import type { TlsTransport } from "../network/tlsTransport.ts";
import { openChain } from "../setup/openStorage.ts";
import type { VotingKeys } from "../signer/signer.ts";
import type { SourceWatch } from "../sources/sourceWatch.ts";
import { domainOf, type Context } from "./context.ts";

/** After this many polls of L1, other nodes have very likely seen the same L1 block. */
const ANCHOR_SETTLES_POLLS = 2;

export interface Wiring {
  readonly bls: Bls;
  readonly follower: L1Follower;
  readonly transport: TlsTransport;
  readonly journal: WriteAheadLog;
  readonly clockWatch: ClockWatch;
  readonly sources: SourceWatch;
  readonly keys?: VotingKeys;
}

export async function openCore(context: Context, wiring: Wiring): Promise<Core> {
  const { bls, follower, transport, journal, clockWatch, sources, keys } = wiring;
  const { config, cluster, ports, parts } = context;
  const chain = await openChain(config.dataDir, ports.logger);
  const store = parts.add("store", chain.store, (part) => part.close());
  const payloads = parts.add("payload files", chain.payloads, (part) => part.close());
  const logger = ports.logger.child({ part: "core" });
  const core = await Core.open(
    {
      clock: ports.clock,
      random: ports.random,
      logger,
      onFatal: ports.onFatal,
      observer: createConsensusMetrics(context.registry, ports.clock),
      transport,
      onProposal: (members, from, proposal) => {
        clockWatch.proposed(members, from, proposal);
      },
      gateways: sources.sources,
      store,
      payloads,
      journal,
      l1: settledL1(follower, ports.clock, ANCHOR_SETTLES_POLLS * config.l1PollMs),
      bls,
      thread: currentThread,
      ...(keys && { keys }),
    },
    {
      config: cluster,
      domain: domainOf(context),
      ...(config.archive ? {} : { payloadRetentionHeights: BigInt(config.payloadRetentionHeights) }),
    },
  );
  core.onFinal(({ blocks }) => {
    clockWatch.finalized(blocks.map(({ header }) => header));
  });
  return parts.add("core", core, (part) => part.stop());
}
