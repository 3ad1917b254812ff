import type { FastifyInstance } from "fastify";

import { PAGE_PATH, pageOf, type Page } from "../../../../base/http/page.ts";
import { ProblemError } from "../errors/problem.ts";
import type { ClientLimits } from "../limits/clientLimits.ts";

/** The staking page and explorer. The page may also connect to `l1Url`. */
export function addPage(app: FastifyInstance, { unsent }: ClientLimits, page?: Page, l1Url?: string): void {
  app.get(PAGE_PATH, (request, reply) => {
    if (page === undefined) throw new ProblemError("unknown-route", "the page has not been built: run npm run build");
    const { headers, body, isCurrent } = pageOf(page, request.headers, l1Url);
    if (isCurrent) return reply.code(304).headers(headers).send();
    // All responses share one buffer, so they need no quota.
    unsent.limitTime(body.length, reply.raw, request.socket);
    return reply.headers(headers).send(body);
  });
}
