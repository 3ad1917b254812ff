import type { FastifyInstance } from "fastify";

import { createNativeBls } from "../../crypto/blsNative.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { sleep, systemClock } from "../../runtime/clock.ts";
import type { Logger } from "../../runtime/logger.ts";
import { isAborted } from "../../runtime/timeLimit.ts";
import { clientFromNetworkFile } from "../../sdk/networkFile.ts";
import { quantity } from "../payload.ts";
import { createProxyServer, PUBLIC_LIMITS } from "../proxy/server.ts";
import { callFor, createRpc, untilAnswered } from "../rpc.ts";
import { leasesOf, readSecret } from "../secrets.ts";
import type { OrderingConfig } from "./config.ts";
import { createEngineProxy } from "./engineProxy.ts";
import { NamespaceReader } from "./namespaceReader.ts";
import { PENDING_POLL_MS, UserGateway } from "./userGateway.ts";

/** Accepts user transactions until the signal aborts. On a sequencer, it also builds blocks from them. */
export async function runOrdering(config: OrderingConfig, logger: Logger, signal: AbortSignal): Promise<void> {
  const { engineUrl, engineJwtFile } = config;
  const jwtSecret = engineJwtFile === null ? undefined : readSecret(engineJwtFile, "engineJwtFile");
  const geth = createRpc({ url: config.gethUrl });
  const chainId = await untilAnswered(logger, signal, () => callFor(geth, quantity, "eth_chainId", [], { signal }));
  if (chainId === undefined) return;
  const namespace = NamespaceId(chainId);
  const client = await clientFromNetworkFile(config.network, {
    bls: await createNativeBls(),
    leases: leasesOf(config, namespace),
  });
  const clock = systemClock;
  const servers: FastifyInstance[] = [];
  try {
    if (engineUrl !== null && jwtSecret !== undefined) {
      const engine = createRpc({ url: engineUrl, jwtSecret });
      const reader = new NamespaceReader({ client, namespace, rpc: engine, clock, logger });
      const server = createEngineProxy({ engine, reader, clock, logger, jwtSecret });
      servers.push(server);
      server.addHook("onClose", (_app, done) => {
        reader.close();
        done();
      });
      const address = await server.listen({ host: config.engineHost, port: config.enginePort });
      logger.info("serving op-node", { address });
    }
    const gateway = new UserGateway({ geth, client, chainId, clock, logger, answerWhen: config.answerWhen });
    const server = createProxyServer({ node: geth, handler: gateway.handle, logger }, PUBLIC_LIMITS);
    servers.push(server);
    const address = await server.listen({ host: config.host, port: config.port });
    logger.info("serving users", { address, chainId });
    while (!isAborted(signal)) {
      await sleep(clock, PENDING_POLL_MS, signal);
      await gateway.repeatWaiting(signal).catch((error: unknown) => {
        if (!isAborted(signal)) logger.warn("failed to resubmit pending transactions", { error });
      });
    }
  } finally {
    await Promise.all(servers.map((server) => server.close()));
  }
}
