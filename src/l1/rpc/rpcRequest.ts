import { readBoundedText } from "../../http/boundedBody.ts";
import { requestTo, withoutSecrets } from "../../http/httpAddress.ts";
import { faultOf, isEndpointFault, type RpcFault } from "./rpcErrors.ts";

const RESPONSE_BYTES_MAX = 32 * 1024 * 1024;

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

/** Sends a request to one endpoint. Throws `EndpointFault`. */
export async function requestRpc(
  address: string,
  method: string,
  params: readonly unknown[],
  timeoutMs: number,
): Promise<RpcAnswer> {
  const { response, text } = await post(address, JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }), timeoutMs);
  const answer = parseAnswer(text, method);
  const status = `HTTP ${String(response.status)}`;
  if (answer?.error === undefined) {
    if (answer !== undefined) return answer;
    throw new EndpointFault(statusFault(response), `${status}, not a JSON-RPC response`, retryAfterMs(response));
  }
  const message = withoutSecrets(answer.error.message, address);
  const fault = statusFault(response) === "rate" ? "rate" : answer.error.fault;
  if (!isEndpointFault(fault)) return { error: { ...answer.error, message } };
  throw new EndpointFault(fault, message === "" ? status : message.slice(0, 300), retryAfterMs(response));
}

async function post(address: string, body: string, timeoutMs: number): Promise<{ response: Response; text: string }> {
  try {
    const { url, headers } = requestTo(address);
    const response = await fetch(url, {
      method: "POST",
      headers: { "content-type": "application/json", ...headers },
      body,
      signal: AbortSignal.timeout(timeoutMs),
    });
    const text = await readBoundedText(response, RESPONSE_BYTES_MAX);
    if (text !== undefined) return { response, text };
  } catch (error) {
    if (error instanceof Error && error.name === "TimeoutError") {
      throw new EndpointFault("slow", `timed out after ${String(timeoutMs)} ms`);
    }
    throw new EndpointFault("endpoint", withoutSecrets(describe(error), address));
  }
  throw new EndpointFault("range", `response longer than ${String(RESPONSE_BYTES_MAX)} bytes`);
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { cause } = error;
  if (cause instanceof Error && "code" in cause && typeof cause.code === "string") return cause.code;
  return cause instanceof Error && cause.message !== "" ? cause.message : error.message;
}

/** Classifies a response that has no useful body by its HTTP status. */
function statusFault(response: Response): RpcFault {
  if (response.status === 429 || (!response.ok && response.headers.has("retry-after"))) return "rate";
  if (response.status === 413) return "range";
  return response.status === 408 || response.status === 504 ? "slow" : "endpoint";
}

/** `Retry-After` is a number of seconds, or a time on the endpoint's own clock. */
function retryAfterMs({ headers }: Response): number {
  const value = headers.get("retry-after") ?? "";
  const time = /^\d+$/.test(value) ? Number(value) * 1_000 : Date.parse(value) - Date.parse(headers.get("date") ?? "");
  return Number.isFinite(time) ? Math.max(0, time) : 0;
}

/** Undefined if the text is not a JSON-RPC response. */
function parseAnswer(text: string, method: string): RpcAnswer | undefined {
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof body !== "object" || body === null) return undefined;
  const error: unknown = "error" in body ? body.error : undefined;
  if (error === undefined || error === null) return "result" in body ? { result: body.result } : undefined;
  const { code, message, data } = typeof error === "object" ? fieldsOf(error) : { message: error };
  const known = { code: typeof code === "number" ? code : 0, message: typeof message === "string" ? message : "" };
  return { error: { ...known, data: revertData(data), fault: faultOf({ ...known, data }, method) } };
}

function fieldsOf(value: object): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(value));
}

/** Some nodes put a word before the data, or nest it one level deeper. */
function revertData(data: unknown): string | undefined {
  if (typeof data === "object" && data !== null) return revertData(fieldsOf(data)["data"]);
  return typeof data === "string" ? /^(?:reverted )?(0x[0-9a-f]*)$/i.exec(data)?.[1] : undefined;
}
