import { listen } from "../../base/http/listen.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { createConductor } from "./conductor.ts";
import type { SidecarConfig } from "./config.ts";
import { createPeerServer } from "./peerServer.ts";
import { Resources } from "./resources.ts";
import { Sidecar } from "./sidecar.ts";
import { Status } from "./status.ts";

/** Runs a sidecar until the signal aborts. */
export async function runSidecar(config: SidecarConfig, log: Logger, stop: AbortSignal): Promise<void> {
  const resources = await Resources.open(config, log, systemClock);
  const { metrics, logger } = resources;
  const ended = new AbortController();
  const signal = AbortSignal.any([stop, ended.signal]);
  const sidecar = new Sidecar(resources, signal);
  const conductor = createConductor({
    sidecar,
    departure: resources.departure,
    status: new Status(sidecar, resources),
    metrics,
    logger,
  });
  const peerServer = await createPeerServer(sidecar, resources.answers);
  resources.flashblocks?.addPeerRoute(peerServer);
  try {
    const { rpcHost, rpcPort, peerHost, peerPort } = config;
    const forOpNode = await listen(conductor, {
      what: "the server for op-node",
      host: rpcHost,
      port: rpcPort,
      settings: "rpcHost, rpcPort",
    });
    const forCheckers = await listen(peerServer, {
      what: "the server for other checkers",
      host: peerHost,
      port: peerPort,
      settings: "peerHost, peerPort",
    });
    logger.info("serving", { opNode: forOpNode, checkers: forCheckers });
    resources.watch(signal);
    await Promise.all([sidecar.run(), resources.flashblocks?.run(signal)]);
  } finally {
    // After a failure, the probes would keep the process alive.
    ended.abort();
    await Promise.all([conductor.close(), peerServer.close()]);
  }
}
