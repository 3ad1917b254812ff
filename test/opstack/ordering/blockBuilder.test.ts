import { describe, expect, it } from "vitest";

import { RpcRefusedError } from "../../../src/base/http/rpcClient.ts";
import { JOBS_MAX } from "../../../src/opstack/ordering/blockBuilder.ts";
import { addressOf, candidate } from "./candidates.ts";
import { l1Attributes, wanted } from "./clients.ts";
import { CLIENTS, placesIn, signal, STATE } from "./orderedChain.ts";

const FORKCHOICE = "engine_forkchoiceUpdatedV3";
const [alice, bob] = [addressOf(1), addressOf(2)];

describe.each(CLIENTS)("the block builder in front of %s", (_name, open) => {
  it("appends the transactions that are final at fetch time to the deposits, and ignores the client's pool", async () => {
    const [set, all] = [open(), [candidate(alice, 0), candidate(bob, 0), candidate(alice, 1)]];
    set.add(...all.slice(0, 1));
    const id = await set.begin();
    set.add(...all.slice(1));
    expect(placesIn(await set.fetch(id), all)).toEqual([0, 1, 2]);
    const builds = set.client.calls.filter(({ method }) => method === FORKCHOICE);
    expect(builds.map(({ params }) => params[1])).toMatchObject(Array.from({ length: 3 }, () => ({ noTxPool: true })));
  });

  it("passes through derived blocks and fork choice updates without attributes", async () => {
    const [set, own] = [open(), candidate(bob, 0)];
    set.add(candidate(alice, 0), own);
    const attributes = { noTxPool: true, transactions: [l1Attributes(), own.bytes] };
    expect(placesIn(await set.build(attributes), [own])).toEqual([0]);
    expect(set.client.calls[0]?.params).toEqual([STATE, wanted(attributes)]);
    await set.builder.begin({ method: FORKCHOICE, params: [STATE, null] }, signal);
    expect(set.client.calls.at(-1)?.params).toEqual([STATE, null]);
  });

  it("adds nothing to a block of deposits that has the same id as a sequenced one", async () => {
    const [set, all] = [open(), [candidate(alice, 0)]];
    set.add(...all);
    const id = await set.begin();
    expect(placesIn(await set.forge([]), all)).toEqual([]);
    expect(placesIn(await set.fetch(id), all)).toEqual([0]);
  });

  it("returns the same block on a second fetch, and a new one once op-node begins again", async () => {
    const [set, all] = [open(), [candidate(alice, 0), candidate(alice, 1)]];
    set.add(...all.slice(0, 1));
    const id = await set.begin();
    expect(placesIn(await set.fetch(id), all)).toEqual([0]);
    set.add(...all.slice(1));
    expect(placesIn(await set.fetch(id), all)).toEqual([0]);
    expect(placesIn(await set.build(), all)).toEqual([0, 1]);
  });

  it("reports a block started before a restart as unknown, so that op-node starts over", async () => {
    const set = open();
    const id = await set.begin();
    set.builder = set.newBuilder();
    await expect(set.fetch(id)).rejects.toMatchObject({ code: -38_001 });
    await set.build();
  });

  it("remembers as many blocks as op-geth", async () => {
    const [set, ids] = [open(), new Array<string>()];
    for (let minBaseFee = 0; minBaseFee <= JOBS_MAX; minBaseFee++) ids.push(await set.begin({ minBaseFee }));
    await expect(set.fetch(ids[0]!)).rejects.toThrow("Unknown payload");
    await set.fetch(ids[1]!);
  });

  it("still delivers a block after a checker's trials have pushed it out of the client's cache", async () => {
    const [set, all] = [open(), [candidate(alice, 0)]];
    set.add(...all);
    const id = await set.begin();
    for (let minBaseFee = 100; minBaseFee < 120; minBaseFee++) {
      await set.client.call(FORKCHOICE, [STATE, wanted({ minBaseFee })]);
    }
    expect(placesIn(await set.fetch(id), all)).toEqual([0]);
  });

  it("does not take one unknown payload for a refusal", async () => {
    const [set, all] = [open(), [candidate(alice, 0)]];
    set.add(...all);
    const call = set.client.call.bind(set.client);
    let fetches = 0;
    set.client.call = (method, params) =>
      method.startsWith("engine_getPayload") && ++fetches === 2
        ? Promise.reject(new RpcRefusedError(method, -38_001, "refused", undefined))
        : call(method, params);
    expect(placesIn(await set.build(), all)).toEqual([0]);
  });

  it("does not move the client's head back when op-node has moved on", async () => {
    const set = open();
    set.add(candidate(alice, 0));
    const id = await set.begin();
    const next = { ...STATE, headBlockHash: `0x${"bb".repeat(32)}` };
    await set.builder.begin({ method: FORKCHOICE, params: [next, null] }, signal);
    await expect(set.fetch(id)).rejects.toMatchObject({ code: -38_001 });
    expect(set.client.head).toBe(next.headBlockHash);
  });

  it("ORDER-7: offers deposits first once two overdue blocks in a row were confirmed without their transactions", async () => {
    const [set, all] = [open(), [candidate(alice, 0)]];
    set.add(...all);
    set.stall();
    let minBaseFee = 0;
    const confirmAttempt = async (last: number): Promise<readonly number[]> => {
      const [id, lengths] = [await set.begin({ minBaseFee: minBaseFee++ }), new Array<number>()];
      while (lengths.length < last) {
        const block = await set.fetch(id);
        lengths.push(placesIn(block, all).length);
        set.head = block.hash;
      }
      return lengths;
    };
    const offers = [];
    for (const last of [2, 1, 2, 2, 1, 2, 1]) offers.push(await confirmAttempt(last));
    expect(offers).toEqual([[1, 0], [1], [1, 0], [1, 0], [0], [0, 1], [1]]);
  });

  it("finds the end of a full block with a few trials", async () => {
    const set = open();
    const all = Array.from({ length: 300 }, (_, nonce) => candidate(alice, nonce, { gasLimit: 200_000n }));
    set.add(...all);
    expect(placesIn(await set.build(), all)).toHaveLength(199);
    expect(set.client.count(FORKCHOICE)).toBeLessThanOrEqual(5);
  });
});
