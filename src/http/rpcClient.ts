import * as z from "zod";

import { systemClock, type Clock } from "../runtime/clock.ts";
import { reasonOf } from "../runtime/errors.ts";
import { readBoundedText } from "./boundedBody.ts";
import { engineToken } from "./engineToken.ts";
import { displayUrl, requestTo, withoutSecrets } from "./httpAddress.ts";

/** Maximum response size. A block with 60 million gas of calldata takes about half of this. */
export const ANSWER_BYTES_MAX = 32 * 1024 * 1024;
const TIMEOUT_MS = 5_000;
/** A node's message is truncated to this length in errors. */
const REASON_LENGTH_MAX = 300;

export interface CallOptions {
  /** Aborts the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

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

export interface RpcOptions {
  readonly url: string;
  /** The secret that an execution client shares with its op-node, for its authenticated port. */
  readonly jwtSecret?: Uint8Array | undefined;
  readonly fetch?: typeof globalThis.fetch | undefined;
  readonly clock?: Pick<Clock, "wallMs"> | undefined;
}

/** The node returned a JSON-RPC error. */
export class RpcRefusedError extends Error {
  override readonly name = "RpcRefusedError";
  readonly method: string;
  readonly code: number;
  /** The node's message, without the method or code. */
  readonly reason: string;
  readonly data: unknown;

  constructor(method: string, code: number, reason: string, data: unknown) {
    super(`${method}: ${reason} (${String(code)})`);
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

const errorSchema = z.object({
  error: z.object({ code: z.number(), message: z.string(), data: z.unknown().optional() }),
});
const answerSchema = z.union([errorSchema, z.object({ result: z.unknown() })]);
const answersSchema = z.array(z.intersection(z.object({ id: z.int() }), answerSchema));

/** Maximum number of calls in a batch, the same as in geth. */
const BATCH_MAX = 1_000;

export function createRpc(options: RpcOptions): RpcClient {
  const { url, jwtSecret, clock = systemClock } = options;
  const target = requestTo(url);
  let id = 0;

  function headers(): Record<string, string> {
    const token = jwtSecret && { authorization: `Bearer ${engineToken(jwtSecret, clock.wallMs())}` };
    return { "content-type": "application/json", ...target.headers, ...token };
  }

  async function post(method: string, body: string, signal: AbortSignal): Promise<string> {
    const request = options.fetch ?? globalThis.fetch;
    const response = await request(target.url, { method: "POST", headers: headers(), body, signal });
    const text = await readBoundedText(response, ANSWER_BYTES_MAX);
    if (text !== undefined && (response.ok || isJsonRpc(text))) return text;
    const reason = text === undefined ? `more than ${String(ANSWER_BYTES_MAX)} bytes` : text.trim();
    throw new RpcUnavailableError(url, method, clean(`HTTP ${String(response.status)}, ${reason}`, url));
  }

  async function send(method: string, body: string, { signal, timeoutMs = TIMEOUT_MS }: CallOptions): Promise<string> {
    signal?.throwIfAborted();
    const deadline = AbortSignal.timeout(timeoutMs);
    try {
      return await post(method, body, signal === undefined ? deadline : AbortSignal.any([signal, deadline]));
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof RpcUnavailableError) throw error;
      const reason = deadline.aborted ? `timed out after ${String(timeoutMs)} ms` : reasonOf(error);
      throw new RpcUnavailableError(url, method, clean(reason, url));
    }
  }

  function resultOf(method: string, answer: z.output<typeof answerSchema> | undefined): unknown {
    if (answer === undefined) throw new RpcUnavailableError(url, method, "the response is not JSON-RPC");
    if (!("error" in answer)) return answer.result;
    const { code, message, data } = answer.error;
    throw new RpcRefusedError(method, code, clean(message, url), data);
  }

  async function callMany(
    method: string,
    params: readonly (readonly unknown[])[],
    callOptions: CallOptions,
  ): Promise<readonly unknown[]> {
    const body = JSON.stringify(params.map((each, index) => ({ jsonrpc: "2.0", id: index, method, params: each })));
    const text = await send(method, body, callOptions);
    const answers = new Map(parse(answersSchema, text)?.map((answer) => [answer.id, answer]));
    // A node that rejects the whole batch returns a single error.
    if (answers.size === 0) resultOf(method, parse(answerSchema, text));
    return params.map((_, index) => resultOf(method, answers.get(index)));
  }

  return {
    call: async (method, params, callOptions = {}) => {
      id++;
      const text = await send(method, JSON.stringify({ jsonrpc: "2.0", id, method, params }), callOptions);
      return resultOf(method, parse(answerSchema, text));
    },
    callAll: async (method, params, callOptions = {}) => {
      const results: unknown[] = [];
      for (let from = 0; from < params.length; from += BATCH_MAX) {
        results.push(...(await callMany(method, params.slice(from, from + BATCH_MAX), callOptions)));
      }
      return results;
    },
    forward: (request, callOptions = {}) => send("a forwarded request", request, callOptions),
  };
}

function parse<S extends z.ZodType>(schema: S, text: string): z.output<S> | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
}

/** Some nodes send a JSON-RPC error with an HTTP error status. A proxy's own error may be JSON too, but has another shape. */
function isJsonRpc(text: string): boolean {
  return parse(z.union([errorSchema, answersSchema.min(1)]), text) !== undefined;
}

function clean(reason: string, url: string): string {
  return withoutSecrets(reason, url).slice(0, REASON_LENGTH_MAX);
}
