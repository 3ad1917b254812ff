import type { Command } from "commander";

import { readBoundedText } from "../http/boundedBody.ts";
import { displayUrl, requestTo, urlBelow, withoutSecrets } from "../http/httpAddress.ts";
import { print } from "../program/terminal.ts";

const TIMEOUT_MS = 5_000;
const BODY_BYTES_MAX = 64 * 1024;

class StatusError extends Error {
  override readonly name = "StatusError";
}

/** `crema status`. */
export function addStatus(program: Command): void {
  program
    .command("status")
    .description("show the status of a running node")
    .option("--api-url <url>", "base address of its HTTP API", "http://127.0.0.1:8080")
    .option("--json", "print the response as JSON")
    .action(async (options: { apiUrl: string; json?: boolean }) => {
      const status = await readStatus(options.apiUrl);
      if (options.json === true) print(JSON.stringify(status));
      else for (const [name, value] of Object.entries(status)) print(`${name.padEnd(16)} ${show(value)}`);
    });
}

async function readStatus(apiUrl: string): Promise<object> {
  const node = displayUrl(apiUrl);
  let response: Response;
  let text: string | undefined;
  try {
    const { url, headers } = requestTo(urlBelow(apiUrl, "/v1/status"));
    response = await fetch(url, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (response.ok) text = await readBoundedText(response, BODY_BYTES_MAX);
    else await response.body?.cancel();
  } catch (error) {
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause.message : String(error);
    throw new StatusError(`cannot reach a node at ${node}: ${withoutSecrets(cause, apiUrl)}`);
  }
  if (!response.ok) {
    const hint = response.status === 404 ? ": check the path in --api-url" : "";
    throw new StatusError(`${node} responded with HTTP ${String(response.status)}${hint}`);
  }
  const body = parseJson(text ?? "");
  if (typeof body !== "object" || body === null || !("height" in body)) {
    throw new StatusError(`${node} did not respond with the status of a node: check --api-url`);
  }
  return body;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function show(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
