import type { FastifyInstance } from "fastify";

import { reportsFromStatus } from "../../base/http/health.ts";
import type { Call } from "../../base/http/rpcEndpoint.ts";
import { createServer } from "../../base/http/server.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { addHealthRoutes } from "../healthRoutes.ts";
import { PAYLOAD_JSON_BYTES_MAX, parsePayload } from "../payload.ts";
import {
  addRpcRoute,
  CallError,
  INVALID_PARAMS,
  METHOD_NOT_FOUND,
  SERVER_ERROR,
  type Answer,
  type RpcLimits,
} from "../rpcServer.ts";
import type { Departure } from "./departure.ts";
import type { Metrics } from "./metrics.ts";
import { NotConfirmedError, type Sidecar } from "./sidecar.ts";
import type { Status } from "./status.ts";

export interface ConductorPorts {
  readonly sidecar: Pick<Sidecar, "commit">;
  readonly status: Pick<Status, "mayStart" | "isReady" | "isHelpless" | "report">;
  readonly departure?: Pick<Departure, "begin">;
  readonly metrics: Metrics;
  readonly logger: Logger;
}

/** op-node sends no batches. A commit ignores the time limit, because it joins an offer that outlasts the call (TURN-2). */
const LIMITS: RpcLimits = { batchMax: 0, timeoutMs: 30_000 };

/**
 * The part of op-conductor's interface that op-node uses (`op-conductor/rpc/api.go`), and the routes for operators. Anyone who
 * can connect to this port can offer blocks, so it must have a private address.
 */
export function createConductor(ports: ConductorPorts): FastifyInstance {
  const { status, metrics, logger } = ports;
  const app = createServer({ exposure: "private", bodyBytesMax: PAYLOAD_JSON_BYTES_MAX });
  addRpcRoute(app, { handler: (call) => answer(call, ports), logger }, LIMITS);
  const reports = reportsFromStatus({
    registry: metrics.registry,
    isReady: () => status.isReady(),
    isHelpless: () => status.isHelpless(),
    status: () => status.report(),
  });
  addHealthRoutes(app, reports);
  return app;
}

async function answer(
  { method, params }: Call,
  { sidecar, status, departure, logger }: ConductorPorts,
): Promise<Answer> {
  // LEAVE-2: `crema op-sidecar leave` calls this.
  if (method === "crema_leave" && departure !== undefined)
    return { result: { notRecorded: departure.begin() ?? null } };
  switch (method) {
    case "conductor_leader":
      return { result: status.mayStart() };
    case "conductor_active":
      return { result: true };
    case "conductor_sequencerHealthy":
      return { result: status.isReady() };
    case "conductor_commitUnsafePayload": {
      const payload = parsePayload(params[0]);
      if (payload === undefined) throw new CallError(INVALID_PARAMS, "expected an execution payload envelope");
      try {
        await sidecar.commit(payload);
      } catch (error) {
        if (!(error instanceof NotConfirmedError)) logger.error("a call from op-node failed", { method, error });
        // op-node logs this message, and its operator is the sidecar's too.
        throw new CallError(SERVER_ERROR, messageOf(error));
      }
      return { result: null };
    }
    default:
      throw new CallError(METHOD_NOT_FOUND, `the method ${method} does not exist`);
  }
}
