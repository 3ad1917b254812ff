import * as z from "zod";

import type { HttpResponse } from "../../src/base/http/request.ts";
import type { Call, RpcAnswer, RpcEndpoint, RpcErrorObject } from "../../src/base/http/rpcEndpoint.ts";
import type { Clock } from "../../src/base/runtime/clock.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";

/** Maximum number of calls in a batch. */
export const BATCH_MAX = 50;

export class EthereumUnreachableError extends Error {
  override readonly name = "EthereumUnreachableError";
}

interface Waiting {
  readonly call: Call;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

/** Batches the calls made in one tick, so that a long list needs only a few round trips. */
export class RpcBatcher {
  readonly #endpoint: RpcEndpoint;
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #waiting: Waiting[] = [];

  constructor(endpoint: RpcEndpoint, clock: Pick<Clock, "setTimer">) {
    this.#endpoint = endpoint;
    this.#clock = clock;
  }

  /** Rejects with an EIP-1193 error if Ethereum refuses the call, and with `EthereumUnreachableError` if it does not answer. */
  call(call: Call): Promise<unknown> {
    if (this.#waiting.length === 0) this.#clock.setTimer(0, () => this.#flush());
    return new Promise((resolve, reject) => {
      this.#waiting.push({ call, resolve, reject });
    });
  }

  #flush(): void {
    while (this.#waiting.length > 0) void this.#settle(this.#waiting.splice(0, BATCH_MAX));
  }

  async #settle(batch: readonly Waiting[]): Promise<void> {
    try {
      const { http, answers } = await this.#send(batch.map(({ call }) => call));
      if (!answers.some((answer) => answer !== undefined && "result" in answer)) requireAnswered(http);
      for (const [index, { resolve, reject }] of batch.entries()) {
        const answer = answers[index];
        if (answer === undefined) reject(new EthereumUnreachableError("the Ethereum endpoint omitted a response"));
        else if ("error" in answer) reject(refusalOf(answer.error));
        else resolve(answer.result);
      }
    } catch (error) {
      const message = `the Ethereum endpoint is not responding: ${messageOf(error)}`;
      for (const { reject } of batch) reject(new EthereumUnreachableError(message));
    }
  }

  async #send(calls: readonly Call[]): Promise<{ http: HttpResponse; answers: (RpcAnswer | undefined)[] }> {
    const [first] = calls;
    if (first === undefined || calls.length > 1) return this.#endpoint.batch(calls);
    const { http, answer } = await this.#endpoint.request(first);
    return { http, answers: [answer] };
  }
}

const answeredSchema = z.union([z.array(z.unknown()), z.object({ id: z.number() })]);

/** An error without an id, such as a provider's rate limit, means that the calls never reached Ethereum. */
function requireAnswered(http: HttpResponse): void {
  if (!answeredSchema.safeParse(http.json()).success) throw new Error(`HTTP ${http.status} without an answer`);
}

/** Callers recognize dropped history by the message, so it stays as it was sent. The visitor knows the URL anyway. */
function refusalOf({ code, unredactedMessage, data }: RpcErrorObject): Error {
  const message = unredactedMessage === "" ? "Ethereum rejected the request" : unredactedMessage;
  return Object.assign(new Error(message), { code, data });
}
