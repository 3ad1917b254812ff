import { displayUrl, urlBelow, withoutSecrets } from "../../base/http/httpAddress.ts";
import { NoResponseError, sendRequest, type HttpResponse } from "../../base/http/request.ts";
import { isReadByPerson, print } from "../../base/program/terminal.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { describeStatus } from "./describeStatus.ts";

const TIMEOUT_MS = 5_000;
const BODY_BYTES_MAX = 64 * 1024;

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
  const response = await request(apiUrl);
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

/** Returns undefined if the response is too long to be a status. */
async function request(apiUrl: string): Promise<HttpResponse | undefined> {
  try {
    const url = urlBelow(apiUrl, "/v1/status");
    return await sendRequest({ url, timeoutMs: TIMEOUT_MS, responseBytesMax: BODY_BYTES_MAX });
  } catch (error) {
    if (error instanceof NoResponseError && error.kind === "oversized") return undefined;
    throw new StatusError(`cannot reach a node at ${displayUrl(apiUrl)}: ${withoutSecrets(messageOf(error), apiUrl)}`);
  }
}

function show(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
