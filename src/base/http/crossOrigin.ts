import type { FastifyInstance } from "fastify";

const PREFLIGHT_CACHE_SECONDS = 600;

/** Allows requests from pages of any origin. This is safe only for a public API that uses no credentials. */
export function allowCrossOrigin(app: FastifyInstance, path = "/*", methods = "GET, POST"): void {
  app.addHook("onRequest", async (_request, reply) => {
    void reply.header("access-control-allow-origin", "*");
  });
  app.options(path, async (_request, reply) =>
    reply
      .code(204)
      .header("access-control-allow-methods", methods)
      .header("access-control-allow-headers", "content-type")
      .header("access-control-max-age", PREFLIGHT_CACHE_SECONDS)
      .send(),
  );
}
