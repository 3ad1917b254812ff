import type * as z from "zod";

import { displayUrl, urlBelow } from "../base/http/httpAddress.ts";
import { sendRequest } from "../base/http/request.ts";
import { messageOf } from "../base/runtime/errors.ts";

const ANSWER_BYTES_MAX = 64 * 1024;

export interface StatusRequest {
  readonly url: string;
  readonly timeoutMs: number;
  readonly fetch: typeof globalThis.fetch;
}

/** Reads a sidecar's `/status`. The error says why that failed, without the secrets in the URL. */
export async function readSidecarStatus<S extends z.ZodType>(request: StatusRequest, schema: S): Promise<z.output<S>> {
  const { url, timeoutMs, fetch } = request;
  try {
    const response = await sendRequest({
      url: urlBelow(url, "/status"),
      timeoutMs,
      responseBytesMax: ANSWER_BYTES_MAX,
      fetch,
    });
    if (!response.isOk) throw new Error(`it returned HTTP ${String(response.status)}`);
    const parsed = schema.safeParse(response.json());
    if (!parsed.success) throw new Error("the response is not a sidecar's status");
    return parsed.data;
  } catch (error) {
    throw new Error(`cannot reach a sidecar at ${displayUrl(url)}: ${messageOf(error)}`, { cause: error });
  }
}
