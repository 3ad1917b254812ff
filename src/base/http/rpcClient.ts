import * as z from "zod";

import { displayUrl, withoutSecrets } from "./httpAddress.ts";
import { NoResponseError, type HttpResponse } from "./request.ts";
import { RpcEndpoint, type CallOptions, type RpcAnswer, type RpcOptions } from "./rpcEndpoint.ts";

/** Maximum number of calls in a batch, the same as in geth. */
const BATCH_MAX = 1_000;
/** A node's message is truncated to this length in errors. */
const REASON_LENGTH_MAX = 300;

/** The JSON-RPC interface of one node. */
export interface Rpc {
  /** The result. Throws `RpcRefusedError` or `RpcUnavailableError`. */
  call(method: string, params: readonly unknown[], options?: CallOptions): Promise<unknown>;
}

export interface RpcClient extends Rpc {
  /** Calls a method once for each parameter list, in batches. Rejects if any call fails. */
  callAll(method: string, params: readonly (readonly unknown[])[], options?: CallOptions): Promise<readonly unknown[]>;
  /** Sends a request and returns the response, both unchanged. Throws `RpcUnavailableError`. */
  forward(request: string, options?: CallOptions): Promise<string>;
}

/** The node returned a JSON-RPC error. */
export class RpcRefusedError extends Error {
  override readonly name = "RpcRefusedError";
  readonly method: string;
  readonly code: number;
  /** The node's message, without the method or code. */
  readonly reason: string;
  readonly data: unknown;

  constructor(method: string, code: number, reason: string, data: unknown, detail?: string) {
    super(`${method}: ${reason}${detail === undefined ? "" : `: ${detail}`} (${String(code)})`);
    this.method = method;
    this.code = code;
    this.reason = reason;
    this.data = data;
  }
}

/** The node did not return a JSON-RPC response. It may still have executed the call. */
export class RpcUnavailableError extends Error {
  override readonly name = "RpcUnavailableError";
  readonly method: string;
  readonly reason: string;

  constructor(url: string, method: string, reason: string) {
    super(`${displayUrl(url)} did not respond to ${method}: ${reason}`);
    this.method = method;
    this.reason = reason;
  }
}

/** The result does not match the method's schema. */
export class RpcResultError extends Error {
  override readonly name = "RpcResultError";

  constructor(method: string, reason: string) {
    super(`the result of ${method} is malformed: ${reason}`);
  }
}

/** Calls a method and parses the result. Throws one of the three errors above. */
export async function callFor<S extends z.ZodType>(
  rpc: Rpc,
  schema: S,
  method: string,
  params: readonly unknown[],
  options?: CallOptions,
): Promise<z.output<S>> {
  const parsed = z.safeParse(schema, await rpc.call(method, params, options));
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  throw new RpcResultError(method, `${issue?.path.join(".") ?? ""}: ${issue?.message ?? "unknown"}`);
}

/** Whether a call may succeed later. */
export function isRpcError(error: unknown): error is RpcRefusedError | RpcUnavailableError | RpcResultError {
  return error instanceof RpcRefusedError || error instanceof RpcUnavailableError || error instanceof RpcResultError;
}

export function createRpc(options: RpcOptions): RpcClient {
  return new HttpRpcClient(options);
}

const errorSchema = z.object({ error: z.object({ code: z.number(), message: z.string() }) });
/** Some nodes send these with an HTTP error status. A proxy's own error may be JSON too, but has another shape. */
const nodeResponseSchema = z.union([errorSchema, z.array(z.object({ id: z.int() })).min(1)]);
/** The Engine API has fixed messages, such as "Server error". geth and reth put the cause here. */
const detailSchema = z.object({ err: z.string().min(1) }).transform(({ err }) => err);

class HttpRpcClient implements RpcClient {
  readonly #url: string;
  readonly #endpoint: RpcEndpoint;

  constructor(options: RpcOptions) {
    this.#url = options.url;
    this.#endpoint = new RpcEndpoint(options);
  }

  async call(method: string, params: readonly unknown[], options?: CallOptions): Promise<unknown> {
    const { answer } = await this.#fromNode(method, this.#endpoint.request({ method, params }, options));
    return this.#resultOf(method, answer);
  }

  async callAll(method: string, params: readonly (readonly unknown[])[], options?: CallOptions): Promise<unknown[]> {
    const results: unknown[] = [];
    for (let from = 0; from < params.length; from += BATCH_MAX) {
      const calls = params.slice(from, from + BATCH_MAX).map((each) => ({ method, params: each }));
      const { answers } = await this.#fromNode(method, this.#endpoint.batch(calls, options));
      results.push(...answers.map((answer) => this.#resultOf(method, answer)));
    }
    return results;
  }

  async forward(request: string, options?: CallOptions): Promise<string> {
    const sent = this.#endpoint.post(request, options).then((http) => ({ http }));
    return (await this.#fromNode("a forwarded request", sent)).http.text();
  }

  /** Waits for a response, and throws `RpcUnavailableError` unless it comes from the node itself. */
  async #fromNode<T extends { readonly http: HttpResponse }>(method: string, sent: Promise<T>): Promise<T> {
    const response = await sent.catch((error: unknown) => {
      throw error instanceof NoResponseError ? this.#unavailable(method, error.message) : error;
    });
    const { http } = response;
    if (http.isOk || nodeResponseSchema.safeParse(http.json()).success) return response;
    throw this.#unavailable(method, `HTTP ${http.status}, ${withoutSecrets(http.text().trim(), this.#url)}`);
  }

  #resultOf(method: string, answer: RpcAnswer | undefined): unknown {
    if (answer !== undefined && "result" in answer) return answer.result;
    if (answer?.error.code === undefined) throw this.#unavailable(method, "the response is not JSON-RPC");
    const { code, message, data } = answer.error;
    const detail = detailSchema.safeParse(data).data;
    const shown = detail && withoutSecrets(detail, this.#url).slice(0, REASON_LENGTH_MAX);
    throw new RpcRefusedError(method, code, message.slice(0, REASON_LENGTH_MAX), data, shown);
  }

  #unavailable(method: string, reason: string): RpcUnavailableError {
    return new RpcUnavailableError(this.#url, method, reason.slice(0, REASON_LENGTH_MAX));
  }
}
