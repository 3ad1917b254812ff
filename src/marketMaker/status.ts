import { formatEther, formatUnits } from "ethers";
import type { FastifyInstance } from "fastify";

import { HealthAnswers, reportsFromStatus } from "../base/http/health.ts";
import { createServer } from "../base/http/server.ts";
import type { PairConfig } from "./config.ts";
import type { EscrowChain } from "./escrowChain.ts";
import type { MarketMaker } from "./marketMaker.ts";
import type { Metrics } from "./metrics.ts";

export interface StatusPorts {
  /** Undefined while the program is starting. */
  readonly maker: () => MarketMaker | undefined;
  /** The number of swaps that were stored when the program started. */
  readonly stored: number;
  readonly chains: ReadonlyMap<string, EscrowChain>;
  readonly pairs: readonly PairConfig[];
  readonly metrics: Metrics;
  /** What is failing outside the market maker itself, with the causes. */
  readonly problems: () => readonly string[];
  readonly isHelpless: boolean;
}

/** Creates the operator's private server for status and metrics. */
export function createStatusServer(ports: StatusPorts): FastifyInstance {
  const { metrics, chains, isHelpless } = ports;
  const app = createServer({ exposure: "local" });
  const problems = (): readonly string[] => [...new Set([...ports.problems(), ...(ports.maker()?.problems ?? [])])];
  const isReady = (): boolean => ports.maker()?.epochs.isCurrent === true && problems().length === 0;
  const reports = reportsFromStatus({
    registry: metrics.registry,
    isReady,
    isHelpless: () => isHelpless,
    status: () => {
      const maker = ports.maker();
      const open = maker?.open.length ?? ports.stored;
      metrics.open.set(open);
      const reason = problems().length > 0 ? problems().join("; ") : "reading Crema's latest blocks";
      return {
        status: isReady() ? `serving; ${String(open)} swaps are open` : `not ready: ${reason}`,
        open,
        height: String(maker?.epochs.height ?? 0n),
        isCurrent: maker?.epochs.isCurrent ?? false,
        chains: [...chains.values()].map((chain) => measure(chain, maker?.epochs.isClientReady(chain) ?? false, ports)),
        problems: problems(),
      };
    },
  });
  const health = new HealthAnswers(reports);
  app.get("/healthz", (_request, reply) => health.liveness(reply));
  app.get("/readyz", (_request, reply) => health.readiness(reply));
  app.get("/metrics", (_request, reply) => health.metrics(reply));
  app.get("/status", () => health.status());
  return app;
}

/** Updates a chain's metrics, and returns its part of the status. */
function measure(chain: EscrowChain, isClientReady: boolean, { metrics, pairs }: StatusPorts): object {
  const { name, blockNumber, ether, sender, isAlive } = chain;
  metrics.blockNumber.set({ chain: name }, blockNumber);
  metrics.ether.set({ chain: name }, Number(formatEther(ether)));
  metrics.pending.set({ chain: name }, sender.pending);
  const tokens: Record<string, string> = {};
  for (const { getsToken: token } of pairs.filter(({ getsChain }) => getsChain === name)) {
    tokens[token] = formatUnits(chain.balanceOf(token), chain.decimalsOf(token));
    metrics.balance.set({ chain: name, token }, Number(tokens[token]));
  }
  return { chain: name, blockNumber, isAlive, isClientReady, ether: formatEther(ether), tokens };
}
