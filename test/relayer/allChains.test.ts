import { expect, it } from "vitest";

import { combineRelayers, type Operated } from "../../relayer/allChains.ts";

function relayerWith(problem: string | undefined): Operated {
  const checkReady = (): Promise<void> =>
    problem === undefined ? Promise.resolve() : Promise.reject(new Error(problem));
  return { checkReady, need: () => problem } as Operated;
}

it("ROUND-2: a problem on another chain leaves the relayer healthy, but not ready", async () => {
  const others = new Map([
    ["10", relayerWith(undefined)],
    ["8453", relayerWith("no endpoint responds")],
  ]);
  const all = combineRelayers(1n, relayerWith(undefined), others);
  await expect(all.checkReady()).rejects.toThrow(/^chain 8453: no endpoint responds$/);
  expect(all.need()).toBeUndefined();
});
