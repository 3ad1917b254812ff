/**
 * A relayer whose ports kill the process at a chosen point. Every step of a transaction goes through a port, so it can
 * crash between any two steps without hooks in production code. It takes orders from its parent, and answers each.
 */
import { flushCompileCache } from "node:module";

import { createPorts, type Ports } from "../../../relayer/assemble.ts";
import { openBackend } from "../../../relayer/backends/open.ts";
import { readRelayerConfig } from "../../../relayer/config.ts";
import { openSigner } from "../../../relayer/keys/openSigner.ts";
import { createMetrics } from "../../../relayer/metrics/metrics.ts";
import { Relayer } from "../../../relayer/relayer.ts";
import type { LevelStore } from "../../../relayer/tx/levelStore.ts";
import { decodeRecord, type OutboxRecord } from "../../../relayer/tx/records.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { jsonLogger } from "../../../src/base/runtime/logger.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { withOverrides } from "./withOverrides.ts";

export type Order = { readonly kind: "crash"; readonly point: string } | { readonly kind: "count transactions" };

// Node saves compiled code when a process exits, which this one never does.
flushCompileCache();

let crashAt = "";

function crash(point: string): void {
  if (point === crashAt) process.kill(process.pid, "SIGKILL");
}

function pointOf(records: readonly OutboxRecord[]): string {
  for (const record of records) {
    if (record.kind === "slot") return record.status === "pending" ? "signed" : record.status;
  }
  return records.length > 0 ? "intent" : "prune";
}

function crashingStore(store: LevelStore): LevelStore {
  return {
    ...store,
    commit: async (puts, deletes) => {
      const point = pointOf([...puts.values()].map(decodeRecord));
      crash(`before ${point} is persisted`);
      await store.commit(puts, deletes);
      crash(`after ${point} is persisted`);
    },
  };
}

function crashing(ports: Ports): Ports {
  const { chain, signer } = ports;
  return {
    ...ports,
    signer: {
      address: signer.address,
      sign: async (transaction) => {
        crash("after the nonce is assigned");
        const raw = await signer.sign(transaction);
        crash("after signing");
        return raw;
      },
    },
    chain: withOverrides(chain, {
      simulate: async (call) => {
        const outcome = await chain.simulate(call);
        crash("after the preflight");
        return outcome;
      },
      broadcast: async (raw) => {
        const outcome = await chain.broadcast(raw);
        crash("after the broadcast");
        return outcome;
      },
    }),
    openStore: async () => crashingStore(await ports.openStore()),
  };
}

const config = readRelayerConfig({ flags: {}, env: process.env });
const logger = jsonLogger(config.logLevel, { name: "relayer" });
const signer = await openSigner(config, systemClock);
const ports = crashing(createPorts(config, signer, systemClock, logger));
const { queue: kind, dataDir, redisUrl } = config;
const backend = await openBackend(
  { kind, redisUrl: redisUrl ?? undefined, dataDir, path: process.env["PATH"] ?? "" },
  logger,
);
const metrics = createMetrics();
const relayer = new Relayer({ config, ports, backend, metrics, clock: systemClock, random: systemRandom, logger });
process.on("message", (order: Order) => {
  if (order.kind === "crash") crashAt = order.point;
  void relayer.status().then(({ transactions }) => process.send?.(transactions));
});
await relayer.start();
logger.info("ready", { queue: backend.kind });
