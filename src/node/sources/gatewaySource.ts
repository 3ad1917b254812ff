import * as z from "zod";

import { QUESTIONS_PATH } from "../../api/wire.ts";
import { decodeAnswer, encodeQuestion } from "../../chain/question.ts";
import { DecodeError } from "../../codec/reader.ts";
import { readBoundedBytes, readBoundedText } from "../../http/boundedBody.ts";
import { displayUrl, requestTo, urlBelow, withoutSecrets } from "../../http/httpAddress.ts";
import { messageBytesMax } from "../../mesh/message.ts";
import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import { codeOf, messageOf } from "../../runtime/errors.ts";
import type { Logger } from "../../runtime/logger.ts";
import type { Source } from "../../sync/fetcher.ts";

const STATUS_BYTES_MAX = 16 * 1024;
const NOT_A_GATEWAY = "sends responses that are not a gateway's";
const statusBody = z.object({ genesisHash: z.string().regex(/^0x[0-9a-f]{64}$/) });

export interface SourceOptions {
  /** Distinguishes gateways on one host. */
  readonly name?: string;
  /** Called after each request with what is wrong, as the predicate of a sentence, or with undefined. */
  readonly report?: (fault: string | undefined) => void;
}

/** Wraps another node's gateway as a block source. If a request fails, the fetcher tries a different source. */
export function gatewaySource(url: string, limits: BlockLimits, logger: Logger, options: SourceOptions = {}): Source {
  const { name = displayUrl(url), report = () => undefined } = options;
  const target = requestTo(urlBelow(url, QUESTIONS_PATH));
  const headers = { "content-type": "application/octet-stream", accept: "application/octet-stream", ...target.headers };
  return {
    name,
    ask: async (question, signal) => {
      // A gateway must not redirect this node's requests to private addresses.
      const request = { method: "POST", headers, redirect: "manual", signal } as const;
      try {
        const response = await fetch(target.url, { ...request, body: encodeQuestion(question) });
        if (!response.ok) {
          report(await refusalOf(response));
          return undefined;
        }
        const bytes = await readBoundedBytes(response, messageBytesMax(limits));
        const answer = bytes && decodeAnswer(bytes, limits);
        report(answer === undefined ? "sends oversized responses" : undefined);
        return answer;
      } catch (error) {
        if (!signal.aborted) report(error instanceof DecodeError ? NOT_A_GATEWAY : failureOf(error, url));
        return undefined;
      }
    },
    blame: (why) => {
      logger.warn("a gateway sent an invalid response", { gateway: name, question: why });
      report("sends invalid blocks");
    },
  };
}

/** What a gateway says about itself. `timeMs` comes from its `Date` header. */
export type Probe = { readonly genesis: string; readonly timeMs: number | undefined } | { readonly fault: string };

/** Asks a gateway for its status. `signal` is the time limit. */
export async function probeGateway(url: string, signal: AbortSignal): Promise<Probe> {
  const target = requestTo(urlBelow(url, "/v1/status"));
  try {
    const response = await fetch(target.url, { headers: target.headers, redirect: "manual", signal });
    if (!response.ok) return { fault: await refusalOf(response) };
    const body = statusBody.safeParse(JSON.parse((await readBoundedText(response, STATUS_BYTES_MAX)) ?? ""));
    if (!body.success) return { fault: NOT_A_GATEWAY };
    const timeMs = Date.parse(response.headers.get("date") ?? "");
    return { genesis: body.data.genesisHash, timeMs: Number.isNaN(timeMs) ? undefined : timeMs };
  } catch (error) {
    if (signal.aborted) return { fault: "does not respond" };
    return { fault: error instanceof SyntaxError ? NOT_A_GATEWAY : failureOf(error, url) };
  }
}

async function refusalOf(response: Response): Promise<string> {
  await response.body?.cancel();
  const fault = `responds with HTTP ${String(response.status)}`;
  if (response.status === 404) return `${fault}, so the path of its URL may be wrong`;
  return response.status < 400 ? `${fault}, but a node follows no redirects` : fault;
}

function failureOf(error: unknown, url: string): string {
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
  return `cannot be reached (${codeOf(cause) ?? withoutSecrets(messageOf(cause), url)})`;
}
