import { Readable } from "node:stream";

import { expect, it, onTestFinished } from "vitest";

import { systemClock } from "../../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import { bodyLimit } from "../../../../src/node/gateway/http/limits/bodyLimit.ts";
import { createApi } from "../../../../src/node/gateway/http/server.ts";
import { Chain, config, makeCommittee } from "../../../support/chain.ts";
import { memoryNode } from "./memoryNode.ts";

it("API-4: a running gateway follows the limits in force, for stated and chunked bodies", async () => {
  let { limits } = config;
  const { queries } = memoryNode(new Chain([makeCommittee(1)]));
  const api = await createApi({ queries, config, blockLimits: () => limits, clock: systemClock, logger: silentLogger });
  onTestFinished(() => api.close());
  const url = await api.listen({ host: "127.0.0.1", port: 0 });
  let count = 0;
  const submit = async (bytes: number, isChunked: boolean): Promise<unknown> => {
    const data = Buffer.alloc(bytes, ++count);
    const response = await fetch(`${url}/v1/namespaces/7/transactions`, {
      method: "POST",
      headers: { "content-type": "application/octet-stream" },
      body: isChunked ? Readable.from([data]) : data,
      duplex: "half",
    });
    return ((await response.json()) as { code?: string }).code ?? "accepted";
  };
  const outcomes = async (bytes: number) => [await submit(bytes, false), await submit(bytes, true)];

  const large = bodyLimit(limits) + 1;
  expect(await outcomes(large - 1)).toEqual(["transaction-too-large", "transaction-too-large"]);
  expect(await outcomes(large)).toEqual(["request-too-large", "request-too-large"]);
  limits = { ...limits, transactionBytesMax: large + 1 };
  expect(await outcomes(large)).toEqual(["accepted", "accepted"]);
  expect(await submit(large + 1, false)).toBe("transaction-too-large");
  expect(await (await fetch(`${url}/v1/status`)).json()).toMatchObject({ limits });
});

it("API-4: the limit in force also applies to methods that no route accepts", async () => {
  const { queries } = memoryNode(new Chain([makeCommittee(1)]));
  const api = await createApi({ queries, config, clock: systemClock, logger: silentLogger });
  onTestFinished(() => api.close());
  const url = await api.listen({ host: "127.0.0.1", port: 0 });
  const statusOf = async (method: string, bytes: number): Promise<number> => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${url}/v1/status`, { method, headers, body: "0".padEnd(bytes) });
    await response.arrayBuffer();
    return response.status;
  };
  const longest = bodyLimit(config.limits);
  for (const method of ["PUT", "PATCH", "DELETE"]) {
    expect([await statusOf(method, longest), await statusOf(method, longest + 1)]).toEqual([405, 413]);
  }
});
