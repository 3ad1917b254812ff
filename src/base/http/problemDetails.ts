import type { FastifyReply } from "fastify";

export const PROBLEM_MEDIA_TYPE = "application/problem+json";

/** The members that RFC 9457 defines. Each program adds its own. */
export interface ProblemDetails {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
}

/** Responds with a problem, and tells the client when to try again if that may help. */
export function sendProblemDetails(reply: FastifyReply, problem: ProblemDetails, retryAfterMs?: number): FastifyReply {
  if (retryAfterMs !== undefined) void reply.header("retry-after", retryAfterSeconds(retryAfterMs));
  return reply.code(problem.status).type(PROBLEM_MEDIA_TYPE).send(JSON.stringify(problem));
}

/** `Retry-After` in whole seconds, at least one (RFC 9110 section 10.2.3). */
function retryAfterSeconds(retryAfterMs: number): number {
  return Math.max(1, Math.ceil(retryAfterMs / 1000));
}
