import type * as z from "zod";

import { displayUrl, urlBelow, withoutSecrets } from "../../base/http/httpAddress.ts";
import { NoResponseError, sendRequest, type HttpResponse } from "../../base/http/request.ts";
import { isReadByPerson, print } from "../../base/program/terminal.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { describeStatus } from "./describeStatus.ts";

const TIMEOUT_MS = 5_000;
const BODY_BYTES_MAX = 64 * 1024;
/** Enough for the most rules that a committee can sign. */
const ROUTE_BYTES_MAX = 1024 * 1024;

class StatusError extends Error {
  override readonly name = "StatusError";
}

/** `crema status`. */
export async function showStatus(options: { readonly apiUrl: string; readonly json?: boolean }): Promise<void> {
  const status = await readStatus(options.apiUrl);
  const text = isReadByPerson(options) ? describeStatus(status, systemClock.wallMs()) : undefined;
  if (text !== undefined) print(text);
  else if (options.json === true) print(JSON.stringify(status));
  else for (const [name, value] of Object.entries(status)) print(`${name.padEnd(16)} ${show(value)}`);
}

async function readStatus(apiUrl: string): Promise<object> {
  const node = displayUrl(apiUrl);
  const response = await request(apiUrl, "/v1/status", BODY_BYTES_MAX);
  if (response?.isOk === false) {
    const hint = response.status === 404 ? ": check the path in --api-url" : "";
    throw new StatusError(`${node} responded with HTTP ${response.status}${hint}`);
  }
  const body = response?.json();
  if (typeof body !== "object" || body === null || !("height" in body)) {
    throw new StatusError(`${node} did not respond with the status of a node: check --api-url`);
  }
  return body;
}

/** Reads a route that the first release does not have. */
export async function readRoute<T>(apiUrl: string, path: string, schema: z.ZodType<T>): Promise<T> {
  const response = await request(apiUrl, path, ROUTE_BYTES_MAX);
  const parsed = schema.safeParse(response?.json());
  if (parsed.success) return parsed.data;
  // This throws if the URL is wrong altogether.
  await readStatus(apiUrl);
  const cause = response?.status === 404 ? "runs the first release" : "sent a response that cannot be used";
  throw new StatusError(`${displayUrl(apiUrl)} ${cause}, so ask another node for ${path}`);
}

/** Returns undefined if the response is too long. */
async function request(apiUrl: string, path: string, responseBytesMax: number): Promise<HttpResponse | undefined> {
  try {
    const url = urlBelow(apiUrl, path);
    return await sendRequest({ url, timeoutMs: TIMEOUT_MS, responseBytesMax });
  } catch (error) {
    if (error instanceof NoResponseError && error.kind === "oversized") return undefined;
    throw new StatusError(`cannot reach a node at ${displayUrl(apiUrl)}: ${withoutSecrets(messageOf(error), apiUrl)}`);
  }
}

function show(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
