import type { Socket } from "node:net";

import type { FastifyError, FastifyInstance, FastifyReply } from "fastify";

import { PROBLEM_MEDIA_TYPE, sendProblemDetails } from "../../../../base/http/problemDetails.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import { codeOf } from "../../../../base/runtime/errors.ts";
import type { Logger } from "../../../../base/runtime/logger.ts";
import { problemKinds } from "../../../../protocol/api/problemKinds.ts";
import { ProblemError, RETRY_AFTER_MS, toProblem } from "./problem.ts";

/** The longest segment of a path, and the most of a path that an error quotes. */
export const URL_PART_LENGTH_MAX = 80;
/** How long a client has to read the reason why its connection is closed. */
const LINGER_MS = 1_000;

/** The errors of Fastify and Node that are not faults of the node, by code. */
const KNOWN: Readonly<Record<string, ConstructorParameters<typeof ProblemError>>> = {
  FST_ERR_CTP_INVALID_MEDIA_TYPE: [
    "unsupported-media-type",
    "the body must be JSON, or application/octet-stream if the route supports it",
  ],
  FST_ERR_CTP_EMPTY_JSON_BODY: ["malformed-request", "the body is empty"],
  FST_ERR_CTP_INVALID_JSON_BODY: ["malformed-request", "the body is not JSON"],
  FST_ERR_CTP_INVALID_CONTENT_LENGTH: ["malformed-request", "the body length does not match Content-Length"],
  FST_ERR_CTP_BODY_TOO_LARGE: ["request-too-large", "the body exceeds this route's size limit"],
  FST_ERR_BAD_URL: ["malformed-request", "the URL is invalid"],
  FST_ERR_MAX_PARAM_LENGTH: ["uri-too-long", "a URL path segment is too long"],
  // The gateway may be the slow one, so this must be a problem that every SDK retries.
  ERR_HTTP_REQUEST_TIMEOUT: ["not-ready", "the request did not arrive in time; send it again", {}, RETRY_AFTER_MS],
  HPE_HEADER_OVERFLOW: ["headers-too-large", "the request headers are too large"],
};

/** Answers every error, and every unknown route, with a problem. */
export function addFailures(app: FastifyInstance, logger: Logger): void {
  app.setErrorHandler((error, _request, reply) => {
    sendProblem(reply, asProblem(error, logger));
  });
  app.setNotFoundHandler((request, reply) => {
    const values = { method: request.method, path: request.url.slice(0, URL_PART_LENGTH_MAX) };
    sendProblem(reply, new ProblemError("unknown-route", "see /openapi.json for the available routes", values));
  });
}

/** Converts any error to a problem. Server-side errors are logged and reported as `internal`. */
export function asProblem(error: unknown, logger: Logger): ProblemError {
  if (error instanceof ProblemError) return error;
  const known = KNOWN[codeOf(error) ?? ""];
  if (known !== undefined) return new ProblemError(...known);
  if (error instanceof SyntaxError) return new ProblemError("malformed-request", "the body is not JSON");
  if (isClientFault(error)) return new ProblemError("malformed-request", error.message);
  logger.error("request failed", { error });
  return new ProblemError("internal", "the node failed to handle the request");
}

/** Whether it is a Fastify error with a 4xx status. */
function isClientFault(error: unknown): error is FastifyError {
  if (!(error instanceof Error) || !("statusCode" in error)) return false;
  return typeof error.statusCode === "number" && error.statusCode >= 400 && error.statusCode < 500;
}

export function sendProblem(reply: FastifyReply, error: ProblemError): void {
  void sendProblemDetails(reply, toProblem(error), error.retryAfterMs);
}

/** Responds to a request that is not valid HTTP or did not arrive in time, and closes the connection. */
export function refuseSocket(error: Error, socket: Socket, clock: Clock): void {
  const code = codeOf(error) ?? "";
  if (!socket.writable || code === "ECONNRESET") {
    socket.destroy();
    return;
  }
  const problem = new ProblemError(...(KNOWN[code] ?? ["malformed-request", "the request is not valid HTTP"]));
  const { status } = problemKinds[problem.code];
  const body = JSON.stringify(toProblem(problem));
  // `end` alone would let the client keep the connection half open forever.
  socket.once(
    "close",
    clock.setTimer(LINGER_MS, () => socket.destroy()),
  );
  // An import would read every export of the module, and so load the whole HTTP client at startup.
  const { STATUS_CODES } = process.getBuiltinModule("node:http");
  socket.end(
    `HTTP/1.1 ${String(status)} ${STATUS_CODES[status] ?? ""}\r\nContent-Type: ${PROBLEM_MEDIA_TYPE}\r\n` +
      `Content-Length: ${String(Buffer.byteLength(body))}\r\nConnection: close\r\n\r\n${body}`,
  );
}
