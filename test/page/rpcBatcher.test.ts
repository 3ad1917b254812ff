import { describe, expect, it } from "vitest";

import { BATCH_MAX, EthereumUnreachableError, RpcBatcher } from "../../page/chain/rpcBatcher.ts";
import { RpcEndpoint } from "../../src/base/http/rpcEndpoint.ts";
import { manualClock } from "../support/manualClock.ts";

interface Sent {
  readonly id: number;
  readonly method: string;
}

/** Makes the calls in one tick. Returns their results or errors, and the bodies that the endpoint received. */
async function callAll(methods: readonly string[], respond: (body: Sent | Sent[]) => Response) {
  const clock = manualClock();
  const bodies: (Sent | Sent[])[] = [];
  const fetch: typeof globalThis.fetch = async (url, init) => {
    const body = (await new Request(url, init).json()) as Sent | Sent[];
    bodies.push(body);
    return respond(body);
  };
  const batcher = new RpcBatcher(new RpcEndpoint({ url: "http://127.0.0.1/history", fetch, clock }), clock);
  const calls = methods.map((method) => batcher.call({ method, params: [] }).catch((error: unknown) => error));
  clock.advance(0);
  return { outcomes: await Promise.all(calls), bodies };
}

function echo(body: Sent | Sent[]): Response {
  const answer = ({ id, method }: Sent): object => ({ id, result: method });
  return Response.json(Array.isArray(body) ? body.map(answer).reverse() : answer(body));
}

describe("the page's calls to Ethereum", () => {
  it("go in batches of BATCH_MAX, and a single one goes by itself", async () => {
    const methods = Array.from({ length: BATCH_MAX + 1 }, (_, index) => `method${index}`);
    const { outcomes, bodies } = await callAll(methods, echo);
    expect(outcomes).toEqual(methods);
    expect(bodies).toHaveLength(2);
    expect(bodies.find((body) => Array.isArray(body))).toHaveLength(BATCH_MAX);
    expect(bodies.find((body) => !Array.isArray(body))).toMatchObject({ method: methods.at(-1) });
  });

  it("succeed or fail one by one, and a refusal keeps its code, message and data", async () => {
    const error = { code: 4444, message: "pruned history unavailable", data: "0x01" };
    const answers = [
      { id: 0, result: null },
      { id: 1, error },
    ];
    const { outcomes } = await callAll(["a", "b", "c"], () => Response.json(answers));
    expect(outcomes).toMatchObject([null, error, { name: "EthereumUnreachableError" }]);
  });

  it.each([
    ["a proxy's page", () => new Response("<html>", { status: 502 })],
    ["an error without an id", () => Response.json({ id: null, error: { message: "slow down" } }, { status: 429 })],
    ["an empty response", () => new Response(null)],
  ])("count as unreachable after %s", async (_, respond) => {
    for (const methods of [["a"], ["a", "b"]]) {
      const { outcomes } = await callAll(methods, respond);
      for (const outcome of outcomes) expect(outcome).toBeInstanceOf(EthereumUnreachableError);
    }
  });
});
