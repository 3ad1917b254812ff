import { NoResponseError, type HttpResponse } from "../../base/http/request.ts";
import { ANSWER_BYTES_MAX, type RpcEndpoint } from "../../base/http/rpcEndpoint.ts";
import { faultOf, isEndpointFault, type RpcFault } from "./rpcErrors.ts";

const REASON_LENGTH_MAX = 300;

/** An endpoint's result, or an error caused by the request itself. */
export interface RpcAnswer {
  readonly result?: unknown;
  readonly error?: RpcError;
}

export interface RpcError {
  readonly code: number;
  readonly message: string;
  /** The revert data, in hexadecimal. */
  readonly data: string | undefined;
  readonly fault: RpcFault;
}

/** This endpoint cannot answer the request, but another one may. */
export class EndpointFault extends Error {
  override readonly name = "EndpointFault";
  readonly fault: RpcFault;
  /** How long the endpoint asks us to wait. */
  readonly retryAfterMs: number;

  constructor(fault: RpcFault, reason: string, retryAfterMs = 0) {
    super(reason);
    this.fault = fault;
    this.retryAfterMs = retryAfterMs;
  }
}

/** Sends a request to one endpoint, and classifies whatever goes wrong. Throws `EndpointFault`. */
export async function requestRpc(
  endpoint: RpcEndpoint,
  method: string,
  params: readonly unknown[],
): Promise<RpcAnswer> {
  const { http, answer } = await endpoint.request({ method, params }).catch((error: unknown) => {
    throw error instanceof NoResponseError ? faultOfSilence(error) : error;
  });
  const status = `HTTP ${http.status}`;
  if (answer === undefined)
    throw new EndpointFault(faultOfStatus(http), `${status}, not a JSON-RPC response`, http.retryAfterMs);
  if ("result" in answer) return answer;
  const { code = 0, message, unredactedMessage, data } = answer.error;
  const fault = faultOfStatus(http) === "rate" ? "rate" : faultOf({ code, message: unredactedMessage, data }, method);
  if (!isEndpointFault(fault)) return { error: { code, message, data: revertData(data), fault } };
  throw new EndpointFault(fault, message === "" ? status : message.slice(0, REASON_LENGTH_MAX), http.retryAfterMs);
}

function faultOfSilence({ kind, systemCode, message }: NoResponseError): EndpointFault {
  switch (kind) {
    case "timeout":
      return new EndpointFault("slow", message);
    case "oversized":
      return new EndpointFault("range", `response longer than ${ANSWER_BYTES_MAX} bytes`);
    case "connection":
      return new EndpointFault("endpoint", systemCode ?? message);
  }
}

/** Classifies a response that has no useful body. */
function faultOfStatus({ status, isOk, retryAfterMs }: HttpResponse): RpcFault {
  if (status === 429 || (!isOk && retryAfterMs !== undefined)) return "rate";
  if (status === 413) return "range";
  return status === 408 || status === 504 ? "slow" : "endpoint";
}

/** Some nodes put a word before the data, or nest it one level deeper. */
function revertData(data: unknown): string | undefined {
  if (typeof data === "object" && data !== null && "data" in data) return revertData(data.data);
  return typeof data === "string" ? /^(?:reverted )?(0x[0-9a-f]*)$/i.exec(data)?.[1] : undefined;
}
