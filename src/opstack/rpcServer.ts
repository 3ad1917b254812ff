import type { FastifyInstance } from "fastify";
import * as z from "zod";

import { RpcRefusedError, RpcUnavailableError, type RpcClient } from "../base/http/rpcClient.ts";
import type { Call, CallOptions } from "../base/http/rpcEndpoint.ts";
import { systemClock, type Clock } from "../base/runtime/clock.ts";
import type { Logger } from "../base/runtime/logger.ts";
import { timeLimit } from "../base/runtime/timeLimit.ts";

export interface Answer {
  readonly result: unknown;
}

/** The error that a client gets instead of a result. */
export class CallError extends Error {
  override readonly name = "CallError";
  readonly code: number;
  readonly data: unknown;

  constructor(code: number, message: string, data?: unknown) {
    super(message);
    this.code = code;
    this.data = data;
  }
}

/** Returns either the result of a call, or a call to forward to the node. */
export type Handler = (call: Call, signal: AbortSignal) => Promise<Answer | Call>;

export interface RpcService {
  readonly handler: Handler;
  /** The upstream node that receives forwarded calls. Without one, their methods do not exist. */
  readonly node?: RpcClient | undefined;
  /** Checks a request's `Authorization` header. By default, anybody may call. */
  readonly isAuthorized?: ((authorization: string | undefined) => boolean) | undefined;
  readonly logger: Logger;
  readonly clock?: Pick<Clock, "setTimer"> | undefined;
}

export interface RpcLimits {
  /** Maximum number of calls in a batch. With 0, only single calls are accepted. */
  readonly batchMax: number;
  /** After this time, the handler's signal aborts and forwarding is given up. */
  readonly timeoutMs: number;
}

const PARSE_ERROR = -32_700;
export const INVALID_REQUEST = -32_600;
export const METHOD_NOT_FOUND = -32_601;
export const INVALID_PARAMS = -32_602;
const INTERNAL_ERROR = -32_603;
/** geth's code for most errors. */
export const SERVER_ERROR = -32_000;

const requestSchema = z.object({
  id: z.union([z.number(), z.string(), z.null()]).default(null),
  method: z.string().max(100),
  params: z.array(z.unknown()).nullish(),
});
const answersSchema = z.array(z.looseObject({ id: z.int() }));

type Id = string | number | null;
/** A response's `result` or `error`. */
type Reply = Readonly<Record<string, unknown>>;
/** What became of one call: it has a reply, or it goes to the node. */
type Outcome =
  { readonly id: Id; readonly reply: Reply } | { readonly id: Id; readonly call: Call; readonly isChanged: boolean };

/** Serves JSON-RPC at `POST /`. The server then accepts no other type of body than JSON, and leaves it as text. */
export function addRpcRoute(app: FastifyInstance, service: RpcService, limits: RpcLimits): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("application/json", { parseAs: "string" }, (_request, body, done) => {
    done(null, body);
  });
  app.post("/", async ({ headers, body }, reply) => {
    if (service.isAuthorized?.(headers.authorization) === false) return reply.code(401).send("unauthorized");
    void reply.type("application/json");
    return answerBody(String(body), service, limits);
  });
}

/** Handles a request body that contains a single call or a batch. */
async function answerBody(body: string, service: RpcService, limits: RpcLimits): Promise<string> {
  const { node, logger, clock = systemClock } = service;
  const { batchMax, timeoutMs } = limits;
  let parsed: unknown;
  try {
    parsed = JSON.parse(body);
  } catch {
    return write(null, refusal(new CallError(PARSE_ERROR, "parse error")));
  }
  const isBatch = Array.isArray(parsed);
  const requests: readonly unknown[] = Array.isArray(parsed) ? parsed : [parsed];
  if (isBatch && (requests.length === 0 || requests.length > batchMax)) {
    const message = requests.length === 0 ? "empty batch" : "batch too large";
    return write(null, refusal(new CallError(INVALID_REQUEST, message)));
  }
  const join = (texts: readonly string[]): string => (isBatch ? `[${texts.join(",")}]` : texts.join(""));

  const limit = timeLimit(clock, timeoutMs, undefined, () => new DOMException("the call timed out", "TimeoutError"));
  const options = { signal: limit.signal, timeoutMs };
  const outcomes = await Promise.all(requests.map((request) => decide(request, service, limit.signal)));
  try {
    // Most requests are not changed at all, so they are forwarded without encoding them again.
    const isUnchanged = outcomes.every((outcome) => "call" in outcome && !outcome.isChanged);
    if (node !== undefined && isUnchanged) return await node.forward(body, options);
    return join(await complete(outcomes, node, options));
  } catch (error) {
    const reply = refusal(toCallError(error, "a forwarded request", logger));
    return join(outcomes.map(({ id }) => write(id, reply)));
  } finally {
    limit.end();
  }
}

/** Never rejects, because a failure is the reply to that one call. */
async function decide(request: unknown, { handler, node, logger }: RpcService, signal: AbortSignal): Promise<Outcome> {
  const { data } = requestSchema.safeParse(request);
  if (data === undefined) return { id: null, reply: refusal(new CallError(INVALID_REQUEST, "invalid request")) };
  const { id, method } = data;
  const call = { method, params: data.params ?? [] };
  try {
    const decided = await handler(call, signal);
    if ("result" in decided) return { id, reply: { result: decided.result ?? null } };
    if (node === undefined) throw new CallError(METHOD_NOT_FOUND, `the method ${method} does not exist`);
    return { id, call: decided, isChanged: decided !== call };
  } catch (error) {
    return { id, reply: refusal(toCallError(error, method, logger)) };
  }
}

/** Forwards the calls that have no reply yet as one batch, and returns every response. */
async function complete(
  outcomes: readonly Outcome[],
  node: RpcClient | undefined,
  options: CallOptions,
): Promise<string[]> {
  // A client's ids may repeat, so the node gets positions instead.
  const asked = outcomes.flatMap((outcome, id) => ("call" in outcome ? [{ jsonrpc: "2.0", id, ...outcome.call }] : []));
  const text = node === undefined || asked.length === 0 ? "[]" : await node.forward(JSON.stringify(asked), options);
  const replies = new Map(answersSchema.safeParse(JSON.parse(text)).data?.map((reply) => [reply.id, reply]));
  const lost = (): Reply => refusal(new CallError(SERVER_ERROR, "the node returned no response"));
  return outcomes.map((outcome, index) =>
    write(outcome.id, "reply" in outcome ? outcome.reply : (replies.get(index) ?? lost())),
  );
}

function refusal({ code, message, data }: CallError): Reply {
  return { error: { code, message, ...(data !== undefined && { data }) } };
}

function write(id: Id, reply: Reply): string {
  return JSON.stringify({ jsonrpc: "2.0", ...reply, id });
}

function toCallError(error: unknown, method: string, logger: Logger): CallError {
  if (error instanceof CallError) return error;
  if (error instanceof RpcRefusedError) return new CallError(error.code, error.reason, error.data);
  const isExpected =
    error instanceof RpcUnavailableError || (error instanceof Error && /^(Timeout|Abort)Error$/.test(error.name));
  if (isExpected) logger.warn("a call failed because a node did not respond", { method, reason: error.message });
  else logger.error("a call failed", { method, error });
  return isExpected
    ? new CallError(SERVER_ERROR, "the node did not respond in time")
    : new CallError(INTERNAL_ERROR, "internal error");
}
