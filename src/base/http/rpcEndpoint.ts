import type { Clock } from "../runtime/clock.ts";
import { withoutSecrets } from "./httpAddress.ts";
import { sendRequest, type HttpResponse } from "./request.ts";

/** The default limit on a response. A block with 60 million gas of calldata takes about half of this. */
export const ANSWER_BYTES_MAX = 32 * 1024 * 1024;
const TIMEOUT_MS = 5_000;

export interface RpcOptions {
  readonly url: string;
  /** Called for each request, so that a token can be fresh. */
  readonly headers?: (() => Readonly<Record<string, string>>) | undefined;
  readonly answerBytesMax?: number | undefined;
  /** For calls that do not set their own. */
  readonly timeoutMs?: number | undefined;
  readonly clock?: Pick<Clock, "setTimer"> | undefined;
  readonly fetch?: typeof globalThis.fetch | undefined;
}

export interface CallOptions {
  /** Aborts the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

export interface Call {
  readonly method: string;
  readonly params: readonly unknown[];
}

/** The `error` of a response. Providers and their proxies do not all follow the standard, so any part may be missing. */
export interface RpcErrorObject {
  readonly code: number | undefined;
  /** Free of the URL's secrets. */
  readonly message: string;
  /** The message as it was sent. Use it to classify the error, and never show it. */
  readonly unredactedMessage: string;
  readonly data: unknown;
}

export type RpcAnswer = { readonly result: unknown } | { readonly error: RpcErrorObject };

/**
 * JSON-RPC over HTTP, without judging the response. The methods reject only with `NoResponseError` or the signal's reason.
 * Most callers want `createRpc`, which returns results and throws errors.
 */
export class RpcEndpoint {
  readonly #options: RpcOptions;
  #lastId = 0;

  constructor(options: RpcOptions) {
    this.#options = options;
  }

  /** The answer is undefined if the body is not a JSON-RPC response. */
  async request(call: Call, options?: CallOptions): Promise<{ http: HttpResponse; answer: RpcAnswer | undefined }> {
    const http = await this.post(JSON.stringify(envelope(call, ++this.#lastId)), options);
    return { http, answer: this.#answerOf(http.json()) };
  }

  /** Sends one batch. The answers are in the order of the calls, with undefined for any that is missing. */
  async batch(
    calls: readonly Call[],
    options?: CallOptions,
  ): Promise<{ http: HttpResponse; answers: (RpcAnswer | undefined)[] }> {
    const http = await this.post(JSON.stringify(calls.map(envelope)), options);
    const body = http.json();
    if (Array.isArray(body)) {
      const byId = new Map(body.map((each: unknown) => [fieldOf(each, "id"), each]));
      return { http, answers: calls.map((_, id) => this.#answerOf(byId.get(id))) };
    }
    // A node that rejects the whole batch returns a single error.
    const answer = this.#answerOf(body);
    return { http, answers: calls.map(() => (answer !== undefined && "error" in answer ? answer : undefined)) };
  }

  /** Sends a body that is already encoded. */
  post(body: string, { signal, timeoutMs }: CallOptions = {}): Promise<HttpResponse> {
    const { url, headers, answerBytesMax = ANSWER_BYTES_MAX, clock, fetch } = this.#options;
    return sendRequest({
      url,
      body,
      headers: { "content-type": "application/json", ...headers?.() },
      timeoutMs: timeoutMs ?? this.#options.timeoutMs ?? TIMEOUT_MS,
      responseBytesMax: answerBytesMax,
      signal,
      clock,
      fetch,
    });
  }

  #answerOf(body: unknown): RpcAnswer | undefined {
    const error = fieldOf(body, "error");
    if (error === undefined || error === null) {
      const result = fieldOf(body, "result");
      return result === undefined ? undefined : { result };
    }
    const code = fieldOf(error, "code");
    const message = typeof error === "string" ? error : fieldOf(error, "message");
    const unredactedMessage = typeof message === "string" ? message : "";
    return {
      error: {
        code: typeof code === "number" ? code : undefined,
        message: withoutSecrets(unredactedMessage, this.#options.url),
        unredactedMessage,
        data: fieldOf(error, "data"),
      },
    };
  }
}

function envelope({ method, params }: Call, id: number): object {
  return { jsonrpc: "2.0", id, method, params };
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
}
