import * as z from "zod";

import { requestTo, urlBelow, withoutSecrets } from "../../base/http/httpAddress.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { messageOf, reasonOf } from "../../base/runtime/errors.ts";
import type { ProblemCode } from "../../protocol/api/problemKinds.ts";
import * as Views from "../../protocol/api/views.ts";
import { EndpointsError, hasCode, isBusy, isUnverified, PendingError, ProblemError, SdkError } from "../errors.ts";
import { race, type Attempt, type Failure, type Verdict } from "./race.ts";

/** The part of `fetch` that the SDK uses. */
export type Fetch = (
  url: string,
  init: {
    readonly method: string;
    readonly headers: Readonly<Record<string, string>>;
    readonly body?: Uint8Array<ArrayBuffer>;
    readonly signal: AbortSignal;
  },
) => Promise<FetchResponse>;

export interface FetchResponse {
  readonly status: number;
  readonly headers: { get(name: string): string | null };
  readonly body: ReadableStream<Uint8Array> | null;
}

export interface Request {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  readonly octets?: Uint8Array;
  /** How long to wait for a silent endpoint before also trying the next one. Defaults to `TransportOptions.patienceMs`. */
  readonly patienceMs?: number;
  /** Number of endpoints that receive the request immediately. The default is 1. */
  readonly width?: number;
}

/** Verifies an endpoint's response. If it throws `VerificationError`, the next endpoint is tried. */
export type Check<T, U> = (answer: T, endpoint: string) => U | Promise<U>;

export interface TransportOptions {
  readonly endpoints: readonly string[];
  readonly fetch: Fetch;
  readonly clock: Clock;
  readonly patienceMs: number;
  /** Timeout for one request to one endpoint, in milliseconds. */
  readonly requestTimeoutMs: number;
  /** Maximum response size in bytes. */
  readonly answerBytesMax: number;
}

/** Sends a request to the endpoints until one returns a valid response. */
export interface Transport {
  readonly endpoints: readonly string[];
  /** The endpoint that the next request goes to first. */
  preferred(): string | undefined;
  ask<S extends z.ZodType, U>(
    request: Request,
    schema: S,
    check: Check<z.output<S>, U>,
    signal?: AbortSignal,
  ): Promise<U>;
}

/** Problems that are specific to one endpoint, so the request may succeed on another. */
const ENDPOINT_SPECIFIC: readonly ProblemCode[] = [
  "internal",
  "not-ready",
  "overloaded",
  "rate-limited",
  "too-many-subscribers",
  "pruned",
  "unknown-route",
  "unknown-block",
  "unknown-transaction",
  "unknown-finalization",
  "unknown-handover",
  "unknown-committee",
  "transaction-pending",
];

export function createTransport(options: TransportOptions): Transport {
  const { clock, requestTimeoutMs, answerBytesMax } = options;
  /** SDK-12: an endpoint moves to the front when it responds, and to the back when it fails or stays silent. */
  let order = options.endpoints;
  const others = (endpoint: string): readonly string[] => order.filter((other) => other !== endpoint);
  const resting = new Map<string, Promise<void>>();

  async function askOne<S extends z.ZodType>(attempt: Attempt, request: Request, schema: S): Promise<z.output<S>> {
    const { endpoint, signal } = attempt;
    const { headers, ...payload } = payloadOf(request);
    const target = requestTo(addressOf(endpoint, request));
    const init = { method: request.method, ...payload, headers: { ...headers, ...target.headers }, signal };
    await resting.get(endpoint);
    const response = await options.fetch(target.url, init);
    const json = await readJson(response, answerBytesMax, attempt);
    rest(endpoint);
    if (response.status >= 300) throw problemOf(endpoint, response, json);
    const parsed = z.safeParse(schema, json);
    if (parsed.success) return parsed.data;
    throw new AnswerError(`the response is malformed: ${parsed.error.issues[0]?.message ?? "unknown"}`);
  }

  /** Node can reuse a connection only in the next turn of the event loop after a response. */
  function rest(endpoint: string): void {
    const rested = sleep(clock, 0).then(() => {
      if (resting.get(endpoint) === rested) resting.delete(endpoint);
    });
    resting.set(endpoint, rested);
  }

  return {
    endpoints: options.endpoints,
    preferred: () => order[0],
    ask: async (request, schema, check, signal) => {
      const { patienceMs = options.patienceMs, width = 1 } = request;
      const outcome = await race({
        endpoints: order,
        clock,
        width,
        patienceMs,
        timeoutMs: requestTimeoutMs,
        signal,
        ask: async (attempt) => check(await askOne(attempt, request, schema), attempt.endpoint),
        judge: (error) => verdictOf(request, error),
        onSlow: (endpoint) => {
          order = [...others(endpoint), endpoint];
        },
      });
      if (outcome.answer !== undefined) {
        const { endpoint, value } = outcome.answer;
        order = [endpoint, ...others(endpoint)];
        return value;
      }
      signal?.throwIfAborted();
      throw mostInformative(outcome.failures);
    },
  };
}

/** A "busy" response to a submission is not retried elsewhere, because the other endpoints are probably busy as well. */
function verdictOf({ method }: Request, error: unknown): Verdict {
  if (error instanceof PendingError) return "others";
  if (!(error instanceof ProblemError)) return "next";
  if (method === "POST" && isBusy(error)) return "others";
  return hasCode(error, ENDPOINT_SPECIFIC) ? "next" : "end";
}

/** The response is too large or malformed. */
class AnswerError extends Error {
  override readonly name = "AnswerError";
}

/**
 * Picks the most informative error. In order of priority: an accepted submission, a permanent rejection, a verification failure,
 * any other rejection, and no response.
 */
function mostInformative(failures: readonly Failure[]): SdkError {
  const errors = failures.map(({ error }) => error).filter((error) => error instanceof SdkError);
  return (
    errors.find((error) => error instanceof PendingError) ??
    errors.find((error) => error instanceof ProblemError && !hasCode(error, ENDPOINT_SPECIFIC)) ??
    errors.find(isUnverified) ??
    errors[0] ??
    new EndpointsError(
      failures.map(({ endpoint, error }) => ({ endpoint, reason: withoutSecrets(describeFailure(error), endpoint) })),
    )
  );
}

/** Names the cause too, because a failed `fetch` says little by itself. */
function describeFailure(error: unknown): string {
  const hasCause = error instanceof Error && error.cause instanceof Error;
  return hasCause ? `${messageOf(error)} (${reasonOf(error)})` : messageOf(error);
}

function addressOf(endpoint: string, { path, query = {} }: Request): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) if (value !== undefined) search.set(name, value);
  return urlBelow(endpoint, `${path}?${search.toString()}`);
}

function payloadOf({ octets }: Request): { headers: Record<string, string>; body?: Uint8Array<ArrayBuffer> } {
  const accept = "application/json";
  if (octets === undefined) return { headers: { accept } };
  return { headers: { accept, "content-type": "application/octet-stream" }, body: new Uint8Array(octets) };
}

/** SDK-1: reads at most `maximum` bytes of a response. */
async function readJson(response: FetchResponse, maximum: number, attempt: Attempt): Promise<unknown> {
  const decoder = new TextDecoder();
  let text = "";
  if (response.body !== null) {
    const reader = response.body.getReader();
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      attempt.received += chunk.value.length;
      if (attempt.received > maximum) {
        await reader.cancel();
        throw new AnswerError(`the response is longer than ${String(maximum)} bytes`);
      }
      text += decoder.decode(chunk.value, { stream: true });
    }
  }
  try {
    return JSON.parse(text + decoder.decode());
  } catch {
    throw new AnswerError(`status ${String(response.status)} without JSON, so this is a proxy or not a Crema node`);
  }
}

function problemOf(endpoint: string, response: FetchResponse, json: unknown): Error {
  const parsed = z.safeParse(Views.problem, json);
  if (!parsed.success) return new AnswerError(`status ${String(response.status)}`);
  const { values } = parsed.data;
  const retryAfterMs = Number(values.retryAfterMs ?? Number(response.headers.get("retry-after")) * 1_000);
  return new ProblemError(endpoint, parsed.data, values, retryAfterMs > 0 ? retryAfterMs : undefined);
}
