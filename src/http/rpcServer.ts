import * as z from "zod";

import type { Logger } from "../runtime/logger.ts";
import { RpcRefusedError, RpcUnavailableError, type RpcClient } from "./rpcClient.ts";

export interface Call {
  readonly method: string;
  readonly params: readonly unknown[];
}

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

export interface ProxyPorts {
  /** The upstream node that receives forwarded calls. */
  readonly node: RpcClient;
  readonly handler: Handler;
  readonly logger: Logger;
}

export interface ProxyLimits {
  /** Maximum number of calls in a batch. */
  readonly batchMax: number;
  /** Timeout for one request. */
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

interface Outcome {
  readonly id: string | number | null;
  /** The call to forward to the node. */
  readonly call?: Call;
  readonly isChanged: boolean;
  /** `result` or `error`. */
  readonly answer?: Readonly<Record<string, unknown>>;
}

/** Handles a request body that contains a single call or a batch. */
export async function answerBody(
  body: string,
  { node, handler, logger }: ProxyPorts,
  { batchMax, timeoutMs }: ProxyLimits,
): Promise<string> {
  const signal = AbortSignal.timeout(timeoutMs);
  const options = { signal, timeoutMs };

  async function decide(request: unknown): Promise<Outcome> {
    const { data } = requestSchema.safeParse(request);
    if (data === undefined) return refused(null, new CallError(INVALID_REQUEST, "invalid request"));
    const call = { method: data.method, params: data.params ?? [] };
    try {
      const decided = await handler(call, signal);
      if ("result" in decided) return { id: data.id, isChanged: true, answer: { result: decided.result ?? null } };
      return { id: data.id, isChanged: decided !== call, call: decided };
    } catch (error) {
      return refused(data.id, toCallError(error, call.method, logger));
    }
  }

  let parsed: unknown;
  try {
    parsed = JSON.parse(body);
  } catch {
    return write(refused(null, new CallError(PARSE_ERROR, "parse error")));
  }
  const requests: readonly unknown[] = Array.isArray(parsed) ? parsed : [parsed];
  if (requests.length === 0 || requests.length > batchMax) {
    const message = requests.length === 0 ? "empty batch" : "batch too large";
    return write(refused(null, new CallError(INVALID_REQUEST, message)));
  }
  const outcomes = await Promise.all(requests.map(decide));
  try {
    // Most requests are not changed at all, so they are forwarded without encoding them again.
    if (outcomes.every(({ isChanged }) => !isChanged)) return await node.forward(body, options);
    const asked = outcomes.flatMap(({ call }, id) => (call === undefined ? [] : [{ jsonrpc: "2.0", id, ...call }]));
    const text = asked.length === 0 ? "[]" : await node.forward(JSON.stringify(asked), options);
    const answers = new Map(answersSchema.safeParse(JSON.parse(text)).data?.map((answer) => [answer.id, answer]));
    const lost = new CallError(SERVER_ERROR, "the node returned no response");
    const texts = outcomes.map(({ id, answer, ...rest }, index) =>
      write({ ...rest, id, answer: answer ?? answers.get(index) ?? refused(id, lost).answer ?? {} }),
    );
    return Array.isArray(parsed) ? `[${texts.join(",")}]` : (texts[0] ?? "");
  } catch (error) {
    const texts = outcomes.map(({ id }) => write(refused(id, toCallError(error, "a forwarded request", logger))));
    return Array.isArray(parsed) ? `[${texts.join(",")}]` : (texts[0] ?? "");
  }
}

function refused(id: Outcome["id"], { code, message, data }: CallError): Outcome {
  return { id, isChanged: true, answer: { error: { code, message, ...(data !== undefined && { data }) } } };
}

function write({ id, answer }: Outcome): string {
  return JSON.stringify({ jsonrpc: "2.0", ...answer, id });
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
