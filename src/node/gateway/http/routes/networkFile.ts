import type { FastifyInstance } from "fastify";

import { ProblemError } from "../errors/problem.ts";
import { decode } from "./endpoint.ts";
import type { PublicNetwork } from "./handlers.ts";
import { NETWORK_FILE_PATH, networkFileQuery } from "./otherRoutes.ts";

/** Serves a `network.json`. It is not in the route table, because it names the node by the URL that the request used. */
export function addNetworkFile(app: FastifyInstance, network: PublicNetwork | undefined): void {
  app.get(NETWORK_FILE_PATH, (request, reply) => {
    const query = decode(networkFileQuery, request.query, "query");
    if (network === undefined) throw new ProblemError("unknown-network", "try another node", {});
    // The node's own L1 endpoints are never published, because their URLs often contain a key.
    const { l1Url = network.l1Url, nodeUrl = `${request.protocol}://${request.host}` } = query;
    if (l1Url === undefined) {
      throw new ProblemError(
        "malformed-request",
        "this node publishes no L1 endpoint, so add yours as ?l1Url=https://…",
      );
    }
    const file = { ...network, epochLength: Number(network.epochLength), l1Url, nodeUrls: [nodeUrl] };
    return reply.header("cache-control", "no-store").send(file);
  });
}
