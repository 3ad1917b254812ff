import type { FastifyInstance } from "fastify";

import { isAuthorized } from "../../base/http/engineToken.ts";
import { createProxyServer, type ServerLimits } from "../proxy/server.ts";
import type { Handler } from "../rpcServer.ts";
import { BlockBuilder, type BlockBuilderPorts } from "./blockBuilder.ts";

export interface EngineProxyPorts extends BlockBuilderPorts {
  /** The secret that the execution client and op-node share. */
  readonly jwtSecret: Uint8Array;
}

/** op-node waits ten seconds for a block, and less for most other calls. */
const ENGINE_LIMITS: ServerLimits = {
  batchMax: 1_000,
  timeoutMs: 9_000,
  bodyBytesMax: 128 * 1024 * 1024,
  connectionsMax: 256,
  connectionsPerAddressMax: 256,
};

/** A proxy between op-node and the execution client. It changes only the calls that build blocks. */
export function createEngineProxy(ports: EngineProxyPorts): FastifyInstance {
  const { engine: node, logger, jwtSecret, clock } = ports;
  const builder = new BlockBuilder(ports);
  const handler: Handler = async (call, signal) => {
    if (call.method.startsWith("engine_forkchoiceUpdated")) return { result: await builder.begin(call, signal) };
    if (call.method.startsWith("engine_getPayloadV")) return { result: await builder.fetch(call, signal) };
    return call;
  };
  return createProxyServer(
    { node, handler, logger, isAuthorized: (header) => isAuthorized(header, jwtSecret, clock.wallMs()) },
    ENGINE_LIMITS,
  );
}
