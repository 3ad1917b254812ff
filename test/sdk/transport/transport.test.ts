import { describe, expect, it } from "vitest";

import { systemClock } from "../../../src/base/runtime/clock.ts";
import { defaultClientLimits } from "../../../src/sdk/client.ts";
import * as Endpoints from "../../../src/sdk/transport/endpoints.ts";
import { createTransport } from "../../../src/sdk/transport/transport.ts";

/** Asks two endpoints that both reject the request with this code. */
async function rejectedWith(code: string): Promise<{ error: unknown; requests: number }> {
  let requests = 0;
  const problem = { type: "about:blank", title: "No", status: 404, code, detail: "no", values: {} };
  const transport = createTransport({
    ...defaultClientLimits,
    patienceMs: 60_000,
    endpoints: ["http://127.0.0.1:1", "http://127.0.0.1:2"],
    clock: systemClock,
    fetch: () => {
      requests++;
      return Promise.resolve(Response.json(problem, { status: problem.status }));
    },
  });
  const { request, schema } = Endpoints.status();
  const error = await transport.ask(request, schema, (status) => status).catch((thrown: unknown) => thrown);
  return { error, requests };
}

describe("a problem code", () => {
  it("that concerns only one endpoint sends the request on to the next", async () => {
    expect(await rejectedWith("pruned")).toMatchObject({ error: { code: "pruned" }, requests: 2 });
  });

  it("from a later release reaches the caller unchanged", async () => {
    const error = { name: "ProblemError", code: "something-new" };
    expect(await rejectedWith("something-new")).toMatchObject({ error, requests: 1 });
  });
});
