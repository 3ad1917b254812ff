import { Transform, type Readable } from "node:stream";

import type { FastifyInstance } from "fastify";

import type { BlockLimits } from "../../../../protocol/ClusterConfig.ts";
import { ProblemError } from "../errors/problem.ts";

/** An allowance for the JSON that wraps a submission's data. */
const JSON_OVERHEAD_BYTES = 4096;

/** API-4: the length of the largest valid submission, as JSON with hexadecimal data. */
export function bodyLimit({ transactionBytesMax }: BlockLimits): number {
  return 2 * transactionBytesMax + JSON_OVERHEAD_BYTES;
}

/** Refuses longer bodies. Fastify's own limit is fixed at startup, but this one grows with the rules. */
export function limitBodies(app: FastifyInstance, bytesMax: () => number): void {
  app.addHook("preParsing", ({ method, headers }, reply, body, done) => {
    // Fastify parses the body of any other method, even if the route then refuses that method.
    if (method === "GET" || method === "HEAD") done(null, body);
    else if (headers["transfer-encoding"] !== undefined) done(null, counted(body, bytesMax()));
    else if (Number(headers["content-length"] ?? 0) <= bytesMax()) done(null, body);
    else {
      // The client may still be sending, and the rest of its body is never read.
      void reply.header("connection", "close");
      done(tooLarge());
    }
  });
}

/** A chunked body does not state its length. */
function counted(body: Readable, bytesMax: number): Readable {
  let bytes = 0;
  const counter = new Transform({
    transform: (chunk: Buffer, _encoding, next) => {
      bytes += chunk.length;
      next(bytes > bytesMax ? tooLarge() : null, chunk);
    },
  });
  // Fastify listens only while it parses, and it parses no body for an unknown route or media type.
  counter.on("error", () => undefined);
  // Unlike `pipeline`, this leaves the socket open for the response.
  return body.once("error", (error) => counter.destroy(error)).pipe(counter);
}

function tooLarge(): ProblemError {
  return new ProblemError("request-too-large", "the body exceeds this route's size limit");
}
