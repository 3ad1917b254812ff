import type * as z from "zod";

import { reasonOf } from "../runtime/errors.ts";
import { readBoundedText } from "./boundedBody.ts";
import { displayUrl, requestTo, urlBelow, withoutSecrets } from "./httpAddress.ts";

const ANSWER_BYTES_MAX = 64 * 1024;

export interface StatusRequest {
  readonly url: string;
  readonly timeoutMs: number;
  readonly fetch: typeof globalThis.fetch;
}

/** Reads a sidecar's `/status`. The error says why that failed, without the secrets in the URL. */
export async function readSidecarStatus<S extends z.ZodType>(request: StatusRequest, schema: S): Promise<z.output<S>> {
  const { url, timeoutMs, fetch } = request;
  const target = requestTo(urlBelow(url, "/status"));
  try {
    const response = await fetch(target.url, { headers: target.headers, signal: AbortSignal.timeout(timeoutMs) });
    const text = await readBoundedText(response, ANSWER_BYTES_MAX);
    if (!response.ok) throw new Error(`it returned HTTP ${String(response.status)}`);
    const parsed = schema.safeParse(text?.startsWith("{") === true ? JSON.parse(text) : undefined);
    if (!parsed.success) throw new Error("the response is not a sidecar's status");
    return parsed.data;
  } catch (error) {
    const reason = withoutSecrets(reasonOf(error), url);
    throw new Error(`cannot reach a sidecar at ${displayUrl(url)}: ${reason}`, { cause: error });
  }
}
