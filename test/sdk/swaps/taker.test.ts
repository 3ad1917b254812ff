import { toBeHex } from "ethers";
import { afterEach, describe, expect, it, vi } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { MARKET_MAKER_FIELDS } from "../../../src/marketMaker/config.ts";
import { endFrom } from "../../../src/marketMaker/quotes.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import type { Client } from "../../../src/sdk/client.ts";
import { TimeoutError } from "../../../src/sdk/errors.ts";
import {
  addressOf,
  LEG_STATES,
  LIGHT_CLIENT_ABI,
  SWAPS_ABI,
  type LegState,
  type Swap,
  type SwapChain,
} from "../../../src/sdk/swaps/contract.ts";
import type { SwapOutcome } from "../../../src/sdk/swaps/outcome.ts";
import { swapToJson } from "../../../src/sdk/swaps/quote.ts";
import { endSwap, lockSwap, quoteSwap } from "../../../src/sdk/swaps/taker.ts";

const address = (id: number) => addressOf(toBeHex(id, 20));
const [escrow, token, taker, maker] = [address(1), address(2), address(3), address(4)];
const swap: Swap = {
  legs: [
    { chainId: 1n, escrow, token, payer: taker, payee: maker, amount: 1n },
    { chainId: 2n, escrow, token, payer: maker, payee: taker, amount: 1n },
  ],
  key: ZERO_HASH,
  until: Height(100n),
};

/** Reports the given leg states in order, and then repeats the last one. Every transaction fails. */
function chainWith(chainId: bigint, ...states: LegState[]): SwapChain {
  const stateOf = SWAPS_ABI.getFunction("stateOf")!.selector;
  const request: SwapChain["provider"]["request"] = ({ method, params }) => {
    if (method === "eth_chainId") return Promise.resolve(toBeHex(chainId));
    if (method === "eth_sendTransaction") return Promise.reject(new Error("execution reverted"));
    if (!JSON.stringify(params).includes(stateOf)) return Promise.resolve(toBeHex(1, 32));
    const state = states.length > 1 ? states.shift() : states[0];
    return Promise.resolve(toBeHex(LEG_STATES.indexOf(state!), 32));
  };
  return { chainId, escrow, account: taker, provider: { request } };
}

/** The light client reports the given committees in order, and then repeats the last one. */
function withCommittees(chain: SwapChain, ...committees: number[]): SwapChain {
  const state = LIGHT_CLIENT_ABI.getFunction("state")!;
  const request: SwapChain["provider"]["request"] = (call) => {
    if (!JSON.stringify(call).includes(`"${state.selector}"`)) return chain.provider.request(call);
    const committee = committees.length > 1 ? committees.shift() : committees[0];
    return Promise.resolve(LIGHT_CLIENT_ABI.encodeFunctionResult(state, [0, 1, committee, 0, 0, 0]));
  };
  return { ...chain, provider: { request } };
}

/** A node that reports height 1, a handover from committee 1 to 2. That block is `ageMs` old, or never arrives. */
function nodeWith(ageMs: number | "never"): Client {
  return {
    status: () => Promise.resolve({ height: 1n }),
    watch: async function* () {
      if (ageMs === "never") await new Promise(() => undefined);
      else yield { header: { height: 1n, committee: 1n, nextCommittee: 2n, timestamp: BigInt(Date.now() - ageMs) } };
    },
  } as unknown as Client;
}

describe("a taker", () => {
  const chains = [chainWith(1n, "none"), chainWith(2n, "locked")] as const;
  afterEach(() => vi.restoreAllMocks());

  it("keeps the path, the query and the credentials of the market maker's URL", async () => {
    const fetching = vi.spyOn(globalThis, "fetch").mockResolvedValue(Response.json({ swap: swapToJson(swap) }));
    const request = { pays: { chain: chains[0], token, amount: 1n }, gets: { chain: chains[1], token, amount: 1n } };
    await quoteSwap(nodeWith(0), "https://user:word@maker.example/crema?key=k", request);
    expect(fetching.mock.calls).toMatchObject([
      ["https://maker.example/crema/swaps?key=k", { headers: { authorization: `Basic ${btoa("user:word")}` } }],
    ]);
  });

  it("says why a market maker gave no quote", async () => {
    const quote = (respond: () => Promise<Response>, timeoutMs = 60_000): Promise<Swap> => {
      vi.spyOn(globalThis, "fetch").mockImplementation(respond);
      const request = { pays: { chain: chains[0], token, amount: 1n }, gets: { chain: chains[1], token, amount: 1n } };
      return quoteSwap(nodeWith(0), "http://127.0.0.1/", request, { timeoutMs });
    };
    const failed = (reason: string): object => ({ name: "EndpointsError", failures: [{ reason }] });
    await expect(quote(() => new Promise(() => undefined), 1)).rejects.toMatchObject(failed("no response within 1 ms"));
    await expect(quote(() => Promise.reject(new Error("refused")))).rejects.toMatchObject(failed("refused"));
    const page = new Response("<html>", { status: 502 });
    await expect(quote(() => Promise.resolve(page))).rejects.toMatchObject(failed("status 502 without a swap"));
    const problem = { type: "", title: "", status: 429, code: "busy", detail: "", values: { retryAfterMs: 7 } };
    const refusal = Response.json(problem, { status: 429 });
    await expect(quote(() => Promise.resolve(refusal))).rejects.toMatchObject({ code: "busy", retryAfterMs: 7 });
  });

  it("SWAP-7: rejects terms that differ from the request or expire too late", async () => {
    const quote = (offered: Swap): Promise<Swap> => {
      vi.spyOn(globalThis, "fetch").mockResolvedValue(Response.json({ swap: swapToJson(offered) }));
      const request = { pays: { chain: chains[0], token, amount: 1n }, gets: { chain: chains[1], token, amount: 1n } };
      return quoteSwap(nodeWith(0), "http://127.0.0.1/", request);
    };
    expect(await quote(swap)).toEqual(swap);
    // The reference market maker's longest window, which starts just too close to a handover.
    const blocks = BigInt(MARKET_MAKER_FIELDS.blocks.default);
    for (const until of [endFrom(Height(1n), blocks / 2n, blocks), Height(201n)]) await quote({ ...swap, until });
    const [pays, gets] = swap.legs;
    const changes = [
      { chainId: 3n },
      { escrow: maker },
      { token: maker },
      { amount: 0n },
      { payer: maker, payee: maker },
    ];
    const offers = changes.flatMap((change): Swap[] => [
      { ...swap, legs: [{ ...pays, ...change }, gets] },
      { ...swap, legs: [pays, { ...gets, ...change }] },
    ]);
    for (const offered of [...offers, { ...swap, until: Height(202n) }]) {
      await expect(quote(offered)).rejects.toMatchObject({ code: "wrong-terms" });
    }
  });

  it("does not lock if a node passes off an old block as the latest", async () => {
    await expect(lockSwap(nodeWith(61_000), chains, swap)).rejects.toMatchObject({ code: "stale" });
  });

  it("SWAP-6: locks only once both light clients have the current committee", async () => {
    const lock = (pays: number[], gets: number[], timeoutMs: number): Promise<void> => {
      const both = [withCommittees(chains[0], ...pays), withCommittees(chains[1], ...gets)] as const;
      return lockSwap(nodeWith(0), both, swap, { timeoutMs, pollMs: 1 });
    };
    await expect(lock([1], [2], 50)).rejects.toThrow("chain 1 lacks the current committee");
    await expect(lock([2], [1], 50)).rejects.toThrow("chain 2 lacks the current committee");
    // Only a transaction fails with this message.
    await expect(lock([1, 1, 2], [3], 60_000)).rejects.toThrow("execution reverted");
  });

  it("times out if a node reports a height that does not exist", async () => {
    await expect(lockSwap(nodeWith("never"), chains, swap, { timeoutMs: 10 })).rejects.toThrow(TimeoutError);
  });

  it("does not report a failure when it retries a lock that succeeded", async () => {
    await expect(lockSwap(nodeWith(0), [chainWith(1n, "locked"), chains[1]], swap)).resolves.toBeUndefined();
  });

  it("does not report a failure if the market maker settles the leg first", async () => {
    const encode = SWAPS_ABI.encodeFunctionData.bind(SWAPS_ABI);
    vi.spyOn(SWAPS_ABI, "encodeFunctionData").mockImplementation((name, values) =>
      name === "release" ? "0x" : encode(name, values),
    );
    const outcome = { call: "release" } as SwapOutcome;
    await expect(endSwap(chainWith(2n, "locked", "released"), swap, outcome)).resolves.toBeUndefined();
    await expect(endSwap(chainWith(2n, "locked"), swap, outcome, { pollMs: 1 })).rejects.toThrow("execution reverted");
  });
});
