import { expect, it, onTestFinished } from "vitest";
import * as z from "zod";

import { keccakHash, ZERO_HASH } from "../../../../src/base/crypto/hash.ts";
import { systemClock } from "../../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import {
  PARAMETER_EXAMPLES,
  RESPONSE_EXAMPLES,
  SUBMISSION_EXAMPLE,
} from "../../../../src/node/gateway/http/routes/examples.ts";
import { API_VERSION, openApiDocument } from "../../../../src/node/gateway/http/routes/openApi.ts";
import { OTHER_ROUTES } from "../../../../src/node/gateway/http/routes/otherRoutes.ts";
import { routes, type Route } from "../../../../src/node/gateway/http/routes/table.ts";
import { createApi } from "../../../../src/node/gateway/http/server.ts";
import { Chain, config, makeCommittee } from "../../../support/chain.ts";
import { memoryNode } from "./memoryNode.ts";

it("the OpenAPI document matches its snapshot", async () => {
  const text = `${JSON.stringify(openApiDocument(API_VERSION), null, 2)}\n`;
  await expect(text).toMatchFileSnapshot("../../../snapshots/openapi.json");
});

it("describes every route, with its parameters and no empty schemas", () => {
  const { paths }: { paths?: Record<string, Record<string, { operationId: string }>> } = openApiDocument(API_VERSION);
  const operations = Object.values(paths ?? {}).flatMap((path) =>
    Object.values(path).map(({ operationId }) => operationId),
  );
  expect(operations.sort()).toEqual(
    [...Object.keys(routes), "stream", "submissions", ...OTHER_ROUTES.map(({ name }) => name)].sort(),
  );
  expect(JSON.stringify(paths)).not.toContain('"schema":{}');
});

it("has examples that their schemas accept", () => {
  for (const [name, route] of Object.entries<Route>(routes)) {
    const example = RESPONSE_EXAMPLES[name];
    if (example !== undefined) expect(z.encode(route.response, route.response.parse(example)), name).toEqual(example);
    const members = [route.params, route.query].flatMap((part) =>
      Object.entries((part as z.ZodObject<Record<string, z.ZodType>>).shape),
    );
    for (const [key, member] of members) expect(member.safeParse(PARAMETER_EXAMPLES[key]).error, key).toBeUndefined();
  }
  const { data } = routes.submitTransaction.body.parse(SUBMISSION_EXAMPLE);
  expect(keccakHash(Uint8Array.of(0, 0), data)).toBe(PARAMETER_EXAMPLES["hash"]);
});

it("explains bad requests in words, takes Python's booleans, and serves a network.json", async () => {
  const address = `0x${"11".repeat(20)}` as const;
  const network = {
    chainId: 1,
    genesisHash: ZERO_HASH,
    epochLength: 10n,
    deployedAtBlock: 0,
    stakeTable: address,
    lightClient: address,
    slasher: address,
    confirmationVerifier: address,
    outages: address,
    leases: address,
    swaps: address,
    token: address,
  };
  const { queries } = memoryNode(new Chain([makeCommittee(1)]));
  const api = await createApi({ queries, config, clock: systemClock, logger: silentLogger, network });
  onTestFinished(() => api.close());
  const url = await api.listen({ host: "127.0.0.1", port: 0 });
  const get = async (path: string): Promise<string> => (await fetch(`${url}/v1/${path}`)).text();
  expect(await get("blocks/0x10")).toContain("path block: expected a height in decimal");
  expect(await get("blocks")).toContain("query from: this is required");
  expect(await get("blocks?from=1&to=2")).toContain("this route does not take to");
  expect(routes.getTransaction.query.parse({ wait: "True" })).toEqual({ wait: "true" });
  expect(await get("network.json")).toContain("?l1Url=");
  const file: unknown = JSON.parse(await get(`network.json?l1Url=${url}`));
  expect(file).toEqual({ ...network, epochLength: 10, l1Url: url, nodeUrls: [url] });
});
