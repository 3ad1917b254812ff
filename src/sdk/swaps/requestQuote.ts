import * as z from "zod";

import { toJson } from "../../base/codec/json.ts";
import { urlBelow } from "../../base/http/httpAddress.ts";
import { NoResponseError, sendRequest, type HttpResponse } from "../../base/http/request.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import * as Views from "../../protocol/api/views.ts";
import { EndpointsError, ProblemError } from "../errors.ts";
import { addressOf, type Swap, type SwapChain } from "./contract.ts";
import { parseSwap, quoteTypedData, type QuoteSide } from "./quote.ts";
import type { TakerSettings } from "./takerOptions.ts";

/** One side of a requested swap. */
export interface SwapSide {
  readonly chain: SwapChain;
  readonly token: string;
  readonly amount: bigint;
}

export interface SwapRequest {
  /** The exact amount to pay. */
  readonly pays: SwapSide;
  /** The minimum amount to receive. */
  readonly gets: SwapSide;
}

const ANSWER_BYTES_MAX = 64 * 1024;

const answerSchema = z.object({ swap: z.unknown().transform(parseSwap) });

/** Has the paying account sign the request, and sends it to the market maker. The terms that it returns are not checked yet. */
export async function requestQuote(
  marketMaker: string,
  { pays, gets }: SwapRequest,
  settings: TakerSettings,
): Promise<Swap> {
  const request = { pays: sideOf(pays), gets: sideOf(gets), time: systemClock.wallMs() };
  const signature = await pays.chain.provider.request({
    method: "eth_signTypedData_v4",
    params: [request.pays.account, quoteTypedData(request)],
  });
  const response = await post(marketMaker, toJson({ ...request, signature }), settings);
  const json = response.json();
  const swap = response.isOk ? answerSchema.safeParse(json).data?.swap : undefined;
  if (swap !== undefined) return swap;
  const problem = Views.problem.safeParse(json).data;
  if (problem === undefined) throw failure(marketMaker, `status ${String(response.status)} without a swap`);
  const retryAfterMs = Number(problem.values.retryAfterMs);
  throw new ProblemError(marketMaker, problem, problem.values, retryAfterMs > 0 ? retryAfterMs : undefined);
}

function sideOf({ chain, token, amount }: SwapSide): QuoteSide {
  return { chainId: chain.chainId, token: addressOf(token), amount, account: addressOf(chain.account) };
}

async function post(marketMaker: string, body: string, { signal, timeoutMs }: TakerSettings): Promise<HttpResponse> {
  try {
    const url = urlBelow(marketMaker, "/swaps");
    const headers = { "content-type": "application/json" };
    return await sendRequest({ url, body, headers, timeoutMs, responseBytesMax: ANSWER_BYTES_MAX, signal });
  } catch (error) {
    signal?.throwIfAborted();
    const isTimeout = error instanceof NoResponseError && error.kind === "timeout";
    throw failure(marketMaker, isTimeout ? `no response within ${String(timeoutMs)} ms` : messageOf(error));
  }
}

function failure(endpoint: string, reason: string): EndpointsError {
  return new EndpointsError([{ endpoint, reason }]);
}
