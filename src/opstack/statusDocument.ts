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
export function readSidecarStatus<S extends z.ZodType>(request: StatusRequest, schema: S): Promise<z.output<S>> {
  return readStatus("sidecar", "/status", request, schema);
}

/** Reads a bond signer's status from `/readyz`, because its `/status` does not say whether it is ready. */
export function readSignerStatus<S extends z.ZodType>(request: StatusRequest, schema: S): Promise<z.output<S>> {
  return readStatus("signer", "/readyz", request, schema);
}

async function readStatus<S extends z.ZodType>(
  program: "sidecar" | "signer",
  path: "/status" | "/readyz",
  request: StatusRequest,
  schema: S,
): Promise<z.output<S>> {
  const { url, timeoutMs, fetch } = request;
  try {
    const response = await sendRequest({
      url: urlBelow(url, path),
      timeoutMs,
      responseBytesMax: ANSWER_BYTES_MAX,
      fetch,
    });
    const isNotReady = path === "/readyz" && response.status === 503;
    if (!response.isOk && !isNotReady) throw new Error(`it returned HTTP ${String(response.status)}`);
    const parsed = schema.safeParse(response.json());
    if (!parsed.success) throw new Error(`the response is not a ${program}'s status`);
    return parsed.data;
  } catch (error) {
    throw new Error(`cannot reach a ${program} at ${displayUrl(url)}: ${messageOf(error)}`, { cause: error });
  }
}
