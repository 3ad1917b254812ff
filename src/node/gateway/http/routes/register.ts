import type { FastifyInstance } from "fastify";

import { ProblemError } from "../errors/problem.ts";
import type { ClientLimits, ResponseBody } from "../limits/clientLimits.ts";
import type { Answer, Endpoint } from "./endpoint.ts";
import { OCTETS } from "./table.ts";

const JSON_MEDIA_TYPE = "application/json; charset=utf-8";
const METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE"];

/** The API accepts JSON and raw bytes, but no text or forms. */
export function acceptBodies(app: FastifyInstance): void {
  app.removeContentTypeParser("text/plain");
  app.addContentTypeParser<Buffer>(OCTETS, { parseAs: "buffer" }, (_request, body, done) => {
    done(null, body);
  });
}

/** Adds a route of the table to the server. */
export function addEndpoint(app: FastifyInstance, limits: ClientLimits, { route, answer }: Endpoint): void {
  app.route({
    method: route.method,
    url: route.path,
    handler: async ({ params, query, body, headers }, reply) => {
      const wantsOctets = (headers.accept ?? "").includes(OCTETS);
      const request = { params, query, body: body ?? undefined, wantsOctets, caller: limits.callerOf(reply) };
      return limits.respond(reply, route.readsPayloads === true, async () => serialize(await answer(request)));
    },
  });
  refuseOtherMethods(app, route.method, route.path);
}

export function serialize(answer: Answer): ResponseBody {
  const { status } = answer;
  if (answer.kind === "json") return { status, type: JSON_MEDIA_TYPE, content: JSON.stringify(answer.value) };
  const { buffer, byteOffset, length } = answer.octets;
  return { status, type: OCTETS, content: Buffer.from(buffer, byteOffset, length) };
}

export function refuseOtherMethods(app: FastifyInstance, allowed: string, path: string): void {
  app.route({
    method: METHODS.filter((method) => method !== allowed),
    url: path,
    exposeHeadRoute: false,
    handler: async ({ method }, reply) => {
      void reply.header("allow", allowed);
      throw new ProblemError("method-not-allowed", `this route only supports ${allowed}`, { method, allowed });
    },
  });
}
