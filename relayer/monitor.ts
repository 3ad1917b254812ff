import { formatEther } from "ethers";

import { messageOf } from "../src/base/runtime/errors.ts";
import type { Balance } from "./balance.ts";
import type { RelayerContext } from "./context.ts";
import type { Jobs } from "./jobs.ts";
import type { KeyHolder } from "./keyHolder.ts";
import { dailyCost } from "./metrics/dailyCost.ts";
import type { Operator } from "./operator.ts";
import type { RoundLoop } from "./roundLoop.ts";
import type { Session } from "./session.ts";

/** A relayer without a successful round for this long is not ready. */
const IDLE_MS = 120_000;

export interface RelayerStatus {
  readonly address: string;
  readonly queue: string;
  readonly role: "active" | "standby";
  readonly draining: boolean;
  /** Undefined before the first round. */
  readonly l1: { readonly height: string; readonly epoch: string; readonly committee: string } | undefined;
  readonly finalized: { readonly height: string; readonly epoch: string } | undefined;
  /** The daily cost of the relayer's transactions. */
  readonly costPerDay: { readonly ether: string; readonly gas: string; readonly transactions: number };
  readonly endpoints: readonly object[];
  readonly transactions: Readonly<Record<string, number>>;
  readonly jobs: Readonly<Record<string, number>>;
}

export interface MonitoredParts {
  readonly key: KeyHolder;
  readonly jobs: Jobs;
  readonly operator: Operator;
  readonly balance: Balance;
  readonly rounds: RoundLoop;
}

/** Reports on one chain's relayer, for the status, the gauges and the health checks. It changes none of the parts. */
export class Monitor {
  readonly #context: RelayerContext;
  readonly #parts: MonitoredParts;

  constructor(context: RelayerContext, parts: MonitoredParts) {
    this.#context = context;
    this.#parts = parts;
  }

  async status(): Promise<RelayerStatus> {
    const { ports, backend, clock } = this.#context;
    const { key, jobs, operator, rounds } = this.#parts;
    const { client, final } = rounds.state ?? {};
    const { wei, gas, transactions } = dailyCost(key.session?.outbox.slots() ?? [], clock.wallMs());
    const newest = final?.[0]?.header;
    return {
      address: ports.signer.address,
      queue: backend.kind,
      role: key.isActive() ? "active" : "standby",
      draining: operator.isDraining,
      l1: client && { height: String(client.height), epoch: String(client.epoch), committee: String(client.committee) },
      finalized: newest && { height: String(newest.height), epoch: String(newest.epoch) },
      costPerDay: { ether: formatEther(wei), gas: gas.toString(), transactions },
      endpoints: ports.l1Client.endpoints.health(),
      transactions: key.session === undefined ? {} : countByStatus(key.session),
      jobs: (await jobs.queue?.counts().catch(() => undefined)) ?? {},
    };
  }

  /** Updates the gauges. */
  async measure(): Promise<void> {
    const { metrics, backend, clock, ports } = this.#context;
    const { key, jobs, operator, rounds } = this.#parts;
    metrics.role(key.isActive(), operator.isDraining);
    metrics.progress(rounds.state, clock.wallMs());
    if (key.session !== undefined) metrics.cost(dailyCost(key.session.outbox.slots(), clock.wallMs()));
    metrics.endpoints(ports.l1Client.endpoints.health());
    const counts = backend.ping().then(() => jobs.queue?.counts());
    metrics.jobs(await counts.catch(() => undefined));
  }

  /** Describes what the operator must do before the relayer can work, or returns undefined. */
  need(): string | undefined {
    const { address } = this.#context.ports.signer;
    return this.#parts.balance.isEmpty ? `the account ${address} has no ether: send it some` : undefined;
  }

  /** Rejects with the reason if the relayer cannot do its work. */
  async checkReady(): Promise<void> {
    const { backend, ports, failures, clock } = this.#context;
    const { key, rounds } = this.#parts;
    const need = this.need();
    if (need !== undefined) throw new Error(need);
    await backend.ping().catch((error: unknown) => {
      throw new Error(`the queue is not accepting jobs: ${messageOf(error)}`, { cause: error });
    });
    await ports.l1Client.endpoints.head();
    if (key.refusal !== undefined) throw new Error(`failed to acquire the key lock: ${messageOf(key.refusal)}`);
    if (!key.isActive()) return;
    const failing = failures.describe();
    if (failing !== undefined) throw new Error(failing);
    const idleMs = clock.monotonicMs() - Math.max(rounds.succeededAtMs, key.acquiredAtMs);
    if (idleMs > IDLE_MS) throw new Error("no round has succeeded for two minutes: see the log");
  }
}

function countByStatus({ outbox, manager }: Session): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const { intent } of outbox.intents()) {
    const kind = manager.status(intent.id)?.kind ?? "unknown";
    counts[kind] = (counts[kind] ?? 0) + 1;
  }
  return counts;
}
