import fastify, { type FastifyInstance } from "fastify";
import * as z from "zod";

import { CallError, INVALID_PARAMS, INVALID_REQUEST, METHOD_NOT_FOUND, SERVER_ERROR } from "../../http/rpcServer.ts";
import { addStatusRoutes } from "../../http/statusRoutes.ts";
import type { Logger } from "../../runtime/logger.ts";
import { PAYLOAD_JSON_BYTES_MAX, parsePayload } from "../payload.ts";
import type { Metrics } from "./metrics.ts";
import { NotConfirmedError, type Sidecar } from "./sidecar.ts";
import type { Status } from "./status.ts";

export interface ConductorPorts {
  readonly sidecar: Pick<Sidecar, "commit">;
  readonly status: Pick<Status, "mayStart" | "isReady" | "isHelpless" | "report">;
  readonly metrics: Metrics;
  readonly logger: Logger;
}

const call = z.object({
  id: z.union([z.number(), z.string(), z.null()]).optional(),
  method: z.string().max(100),
  params: z.array(z.unknown()).max(8).default([]),
});

/**
 * The part of op-conductor's interface that op-node uses (`op-conductor/rpc/api.go`), and the routes for operators. Anyone who
 * can connect to this port can offer blocks, so it must have a private address.
 */
export function createConductor(ports: ConductorPorts): FastifyInstance {
  const { sidecar, status, metrics, logger } = ports;
  const app = fastify({ bodyLimit: PAYLOAD_JSON_BYTES_MAX, requestTimeout: 30_000, forceCloseConnections: true });

  async function perform(method: string, params: readonly unknown[]): Promise<unknown> {
    switch (method) {
      case "conductor_leader":
        return status.mayStart();
      case "conductor_active":
        return true;
      case "conductor_sequencerHealthy":
        return status.isReady();
      case "conductor_commitUnsafePayload": {
        const payload = parsePayload(params[0]);
        if (payload === undefined) throw new CallError(INVALID_PARAMS, "expected an execution payload envelope");
        await sidecar.commit(payload);
        return null;
      }
      default:
        throw new CallError(METHOD_NOT_FOUND, `the method ${method} does not exist`);
    }
  }

  app.post("/", async (request) => {
    const parsed = call.safeParse(request.body);
    if (!parsed.success) {
      return { jsonrpc: "2.0", id: null, error: { code: INVALID_REQUEST, message: "expected one JSON-RPC call" } };
    }
    const { id = null, method, params } = parsed.data;
    try {
      return { jsonrpc: "2.0", id, result: await perform(method, params) };
    } catch (error) {
      if (error instanceof CallError)
        return { jsonrpc: "2.0", id, error: { code: error.code, message: error.message } };
      if (!(error instanceof NotConfirmedError)) logger.error("a call from op-node failed", { method, error });
      const message = error instanceof Error ? error.message : String(error);
      return { jsonrpc: "2.0", id, error: { code: SERVER_ERROR, message } };
    }
  });
  addStatusRoutes(app, {
    registry: metrics.registry,
    isReady: () => status.isReady(),
    isHelpless: () => status.isHelpless(),
    status: () => status.report(),
  });
  return app;
}
