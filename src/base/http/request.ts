import { systemClock, type Clock } from "../runtime/clock.ts";
import { codeOf, reasonOf } from "../runtime/errors.ts";
import { withTimeout } from "../runtime/timeLimit.ts";
import { readBoundedBytes } from "./boundedBody.ts";
import { requestTo, withoutSecrets } from "./httpAddress.ts";

export interface HttpRequest {
  /** May contain credentials. */
  readonly url: string;
  /** A request with a body is a POST, and any other is a GET. */
  readonly body?: string | Uint8Array | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Covers the whole exchange, up to the last byte of the response. Undefined if `signal` is the time limit. */
  readonly timeoutMs: number | undefined;
  readonly responseBytesMax: number;
  /** With "manual", a redirect is returned instead of followed. */
  readonly redirect?: "manual" | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly clock?: Pick<Clock, "setTimer"> | undefined;
  readonly fetch?: typeof globalThis.fetch | undefined;
}

/** A complete response, with any status. */
export class HttpResponse {
  readonly status: number;
  /** Whether the status is 2xx. */
  readonly isOk: boolean;
  readonly headers: Headers;
  readonly bytes: Uint8Array;

  constructor({ status, ok, headers }: Response, bytes: Uint8Array) {
    this.status = status;
    this.isOk = ok;
    this.headers = headers;
    this.bytes = bytes;
  }

  text(): string {
    return new TextDecoder().decode(this.bytes);
  }

  /** Returns undefined if the body is not JSON. */
  json(): unknown {
    try {
      return JSON.parse(this.text());
    } catch {
      return undefined;
    }
  }

  /** How long the server asks us to wait. Undefined without a `Retry-After` header, and 0 if it is unreadable. */
  get retryAfterMs(): number | undefined {
    const value = this.headers.get("retry-after");
    if (value === null) return undefined;
    // The header is a number of seconds, or a time on the server's own clock.
    const serverNowMs = Date.parse(this.headers.get("date") ?? "");
    const ms = /^\d+$/.test(value) ? Number(value) * 1_000 : Date.parse(value) - serverNowMs;
    return Number.isFinite(ms) ? Math.max(0, ms) : 0;
  }
}

export type NoResponseKind = "timeout" | "oversized" | "connection";

/** There was no complete response, but the server may still have acted. The message is free of the URL's secrets. */
export class NoResponseError extends Error {
  override readonly name = "NoResponseError";
  readonly kind: NoResponseKind;
  /** The system's code for a failed connection, such as `ECONNREFUSED`. */
  readonly systemCode: string | undefined;
  /** The status of an oversized response. */
  readonly status: number | undefined;

  constructor(kind: NoResponseKind, reason: string, known: { systemCode?: string | undefined; status?: number } = {}) {
    super(reason);
    this.kind = kind;
    this.systemCode = known.systemCode;
    this.status = known.status;
  }
}

/** Sends one request and reads its response. Rejects with `NoResponseError`, or with the signal's reason. */
export async function sendRequest(request: HttpRequest): Promise<HttpResponse> {
  const { url, timeoutMs, signal, clock = systemClock } = request;
  const timedOut = (): Error => new NoResponseError("timeout", `timed out after ${String(timeoutMs)} ms`);
  try {
    return await withTimeout({ clock, ms: timeoutMs, signal, error: timedOut }, (limit) => exchange(request, limit));
  } catch (error) {
    signal?.throwIfAborted();
    if (error instanceof NoResponseError) throw error;
    // The original is not kept as the cause, because it may quote the URL.
    const systemCode = error instanceof Error ? codeOf(error.cause) : undefined;
    throw new NoResponseError("connection", withoutSecrets(reasonOf(error), url), { systemCode });
  }
}

async function exchange(request: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
  const { body, responseBytesMax, redirect = "follow", fetch = globalThis.fetch } = request;
  const target = requestTo(request.url);
  const headers = { ...target.headers, ...request.headers };
  // A browser does not send a view of shared memory, so its types demand a copy.
  const post = body === undefined ? {} : { method: "POST", body: typeof body === "string" ? body : body.slice() };
  const response = await fetch(target.url, { headers, redirect, signal, ...post });
  const bytes = await readBoundedBytes(response, responseBytesMax);
  if (bytes !== undefined) return new HttpResponse(response, bytes);
  const { status } = response;
  throw new NoResponseError("oversized", `HTTP ${status}, more than ${responseBytesMax} bytes`, { status });
}
