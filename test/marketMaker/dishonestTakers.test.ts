import { ZeroAddress } from "ethers";
import { describe, expect, it, vi } from "vitest";

import { ZERO_HASH } from "../../src/base/crypto/hash.ts";
import { RpcUnavailableError } from "../../src/base/http/rpcClient.ts";
import { Problems } from "../../src/base/program/problems.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { PriceFeed } from "../../src/marketMaker/prices.ts";
import { Sender } from "../../src/marketMaker/sender.ts";
import type { Confirmation } from "../../src/protocol/lightclient/confirmation.ts";
import { Height } from "../../src/protocol/scalars.ts";
import type { Client } from "../../src/sdk/client.ts";
import { addressOf } from "../../src/sdk/swaps/contract.ts";
import { swapOutcome } from "../../src/sdk/swaps/outcome.ts";
import { manualClock } from "../support/manualClock.ts";
import { AMOUNT, EPOCH_LENGTH, MAKER, modelMarket, PAIR } from "./market.ts";
import { ESCROW, modelAccount } from "./modelChain.ts";

const PAID = ["released", "released"];
const REFUNDED = ["refunded", "refunded"];
const DAY_MS = 86_400_000;

describe("a market maker with dishonest takers", () => {
  it("SWAP-5: rejects amounts outside the limits of the pair", async () => {
    const { quote } = await modelMarket({ pairs: [{ ...PAIR, amountMax: 1_998n, lockedMax: 2_997n }] });
    await expect(quote({ amount: 999n })).rejects.toMatchObject({ code: "too-little" });
    await expect(quote({ amount: 2_002n })).rejects.toMatchObject({ code: "too-much" });
    await quote({ amount: 1_000n });
    await quote({ amount: 2_000n });
    await expect(quote({ amount: 1_000n })).rejects.toMatchObject({ code: "too-much" });
  });

  it("SWAP-5: counts a swap as abandoned if the taker locks too late", async () => {
    const { quote, run, north, legs } = await modelMarket({ abandonedPerHourMax: 1 });
    const swap = await quote();
    await run(31);
    north.lockForTaker(swap);
    await run(3);
    await expect(quote()).rejects.toMatchObject({ code: "too-many-swaps" });
    await run(10);
    expect(legs(swap)).toEqual(REFUNDED);
    await expect(quote()).rejects.toMatchObject({ code: "too-many-swaps" });
  });

  it("promptly refunds a lock that arrives after the market maker's own refund", async () => {
    const { quote, run, north, legs } = await modelMarket();
    const swap = await quote();
    await run(43);
    north.lockForTaker(swap);
    await run(4);
    expect(legs(swap)).toEqual(REFUNDED);
  });

  it("SWAP-5: keeps trading if a payee cannot receive tokens, and eventually drops that swap", async () => {
    const { quote, run, north, south, legs, records } = await modelMarket({
      openMax: 1,
      pairs: [{ ...PAIR, lockedMax: AMOUNT }],
    });
    const payee = addressOf(ZeroAddress);
    south.blocked.add(payee);
    const swap = await quote({ payee });
    north.lockForTaker(swap);
    await run(5);
    expect(legs(swap)).toEqual(["released", "locked"]);
    await quote();
    await run(40);
    await run(3, 30 * DAY_MS);
    expect(await records.all()).toEqual([]);
  });

  it("SWAP-3: does not honour a quote that expired while Crema was stalled, even after a restart", async () => {
    const { quote, run, north, legs, clock, restart } = await modelMarket();
    const swap = await quote();
    clock.advance(DAY_MS);
    await restart();
    north.lockForTaker(swap);
    await run(45);
    expect(legs(swap)).toEqual(REFUNDED);
  });

  it("reads more open swaps than fit into one JSON-RPC batch", async () => {
    const { chains, north } = await modelMarket();
    north.grow(() => false);
    const sides = Array.from({ length: 101 }, () => ({ id: ZERO_HASH, leg: 0 as const }));
    expect((await chains.get("north")?.look(sides))?.size).toBe(101);
  });
});

describe("a secret that is in two blocks, of which the node reports only the late one", () => {
  const late = (given: Confirmation): Confirmation => ({ ...given, header: { ...given.header, height: Height(35n) } });

  async function publishTwice() {
    const market = await modelMarket();
    const { client, quote, north, run } = market;
    const honest = { ...client };
    client.submit = async (...call) => {
      const submission = await honest.submit(...call);
      return { ...submission, confirmation: late(submission.confirmation) };
    };
    client.waitForFinality = async (namespace, hash) => {
      const confirmation = await honest.waitForFinality(namespace, hash);
      return namespace === 0n ? late(confirmation) : confirmation;
    };
    const swap = await quote();
    north.lockForTaker(swap);
    await run(42);
    await run(6, 30_000);
    return { ...market, swap };
  }

  it("SWAP-3: does not make the market maker refund the taker", async () => {
    const { legs, swap } = await publishTwice();
    expect(legs(swap)).toEqual(PAID);
  });

  it("does not leave the taker with a proof that the escrow rejects", async () => {
    const { client, swap } = await publishTwice();
    const outcome = await swapOutcome(client as Client, { epochLength: EPOCH_LENGTH }, swap);
    expect(outcome).toMatchObject({ call: "close", isPaid: true });
  });
});

describe("a market maker during outages", () => {
  it("SWAP-4: frees the limits of a swap whose lock was lost in a crash", async () => {
    const { quote, run, south, restart } = await modelMarket({ openMax: 1 });
    await quote();
    south.grow(() => true);
    await restart();
    await run(35);
    await expect(quote()).resolves.toBeDefined();
  });

  it("SWAP-4: fills the nonce gap if the node drops a transaction from before a restart", async () => {
    const { quote, run, north, south, restart, legs } = await modelMarket();
    await quote();
    await restart();
    south.grow(() => true);
    await run(1);
    const swap = await quote();
    north.lockForTaker(swap);
    await run(12);
    expect(legs(swap)).toEqual(PAID);
  });

  it.each([5, 45])("settles a swap whose secret is dropped by a resume %i blocks later", async (blocks) => {
    const { quote, run, north, south, crema, legs, clock } = await modelMarket();
    const swap = await quote();
    north.lockForTaker(swap);
    await run(1);
    north.isClientLive = south.isClientLive = false;
    await run(blocks);
    expect(crema.publishedAt(swap.key)).toBe(3n);
    clock.advance(4 * DAY_MS);
    crema.rewind(2n);
    north.isClientLive = south.isClientLive = true;
    await run(60, 30_000);
    expect(legs(swap)).toEqual(REFUNDED);
  });

  it("SWAP-3: publishes again if a resume drops the secret after the taker was paid", async () => {
    const { quote, run, north, crema, legs, clock } = await modelMarket();
    const swap = await quote();
    north.lockForTaker(swap);
    north.hasCommittee = false;
    await run(4);
    expect(legs(swap)).toEqual(["locked", "released"]);
    clock.advance(4 * DAY_MS);
    crema.rewind(2n);
    north.hasCommittee = true;
    await run(12, 5_000);
    expect(legs(swap)).toEqual(PAID);
  });

  it("SWAP-3: neither quotes nor publishes while the light client that would pay it is frozen", async () => {
    const { quote, run, north, crema } = await modelMarket();
    const swap = await quote();
    north.lockForTaker(swap);
    north.isClientLive = false;
    await run(5);
    expect(crema.publishedAt(swap.key)).toBeUndefined();
    await expect(quote()).rejects.toMatchObject({ code: "not-ready" });
  });

  it("SWAP-6: quotes right after a handover, but publishes only once both light clients have the new committee", async () => {
    const { quote, run, north, south, crema, legs } = await modelMarket();
    crema.changeAt = EPOCH_LENGTH;
    await run(41);
    const swap = await quote();
    north.lockForTaker(swap);
    south.committee = 2;
    await run(5);
    expect(crema.publishedAt(swap.key)).toBeUndefined();
    north.committee = 2;
    await run(5);
    expect(legs(swap)).toEqual(PAID);
  });

  it("SWAP-6: does not quote while a light client has missed a committee change, even after a restart", async () => {
    const { quote, run, north, south, crema, restart } = await modelMarket();
    crema.changeAt = EPOCH_LENGTH;
    north.committee = 2;
    await run(69);
    await expect(quote()).rejects.toMatchObject({ code: "not-ready" });
    await run(11);
    await restart();
    await run(1);
    await expect(quote()).rejects.toMatchObject({ code: "not-ready" });
    south.committee = 2;
    await run(1);
    await quote();
  });

  it("SWAP-5: counts the tokens that a taker has received until the market maker is paid too", async () => {
    const { quote, run, north, legs } = await modelMarket({ pairs: [{ ...PAIR, lockedMax: AMOUNT }] });
    const swap = await quote();
    north.lockForTaker(swap);
    north.hasCommittee = false;
    await run(5);
    expect(legs(swap)).toEqual(["locked", "released"]);
    await expect(quote()).rejects.toMatchObject({ code: "too-much" });
  });

  it("does not quote without the gas to collect its payment", async () => {
    const { quote, run, north } = await modelMarket();
    north.ether = 0n;
    await run(1);
    await expect(quote()).rejects.toMatchObject({ code: "not-ready" });
  });

  it("deletes settled swaps without downloading their epoch again", async () => {
    const { quote, run, north, client, records } = await modelMarket();
    north.lockForTaker(await quote());
    await run(45);
    const follow = vi.spyOn(client, "follow");
    await run(3, DAY_MS);
    expect(await records.all()).toEqual([]);
    expect(follow).not.toHaveBeenCalled();
  });

  it("does not raise its fee while the node cannot accept transactions", async () => {
    const sent = new Set<unknown>();
    const call = (method: string, [raw]: readonly unknown[]): Promise<unknown> => {
      if (method !== "eth_sendRawTransaction") return Promise.resolve("0x0");
      sent.add(raw);
      return Promise.reject(new RpcUnavailableError("http://chain", method, "down"));
    };
    const wallet = modelAccount(MAKER);
    const sender = new Sender({ rpc: { call }, wallet, chainId: 1n, maxFee: AMOUNT, logger: silentLogger });
    await sender.look({ blockNumber: 0, baseFee: 1n, nonce: 0 });
    await sender.send(sender.reserve("lock") ?? 0, { to: ESCROW, data: "0x", gas: 1n }, () => true);
    for (let blockNumber = 1; blockNumber < 9; blockNumber++) await sender.look({ blockNumber, baseFee: 1n, nonce: 0 });
    expect(sent.size).toBe(1);
  });

  it.each([
    [1_000, AMOUNT],
    [1_001, undefined],
    [-1_001, undefined],
  ])("ignores stale and future prices (age %i ms)", async (ageMs, expected) => {
    const [clock, control] = [manualClock(), new AbortController()];
    const fetching = vi
      .spyOn(globalThis, "fetch")
      .mockResolvedValue(Response.json({ time: new Date(clock.wallMs() - ageMs), prices: { pair: "1" } }));
    const problems = new Problems(silentLogger, clock);
    const feed = new PriceFeed({ source: "http://127.0.0.1/", ageMaxMs: 1_000, clock, problems });
    const running = feed.run([PAIR], control.signal);
    await vi.waitUntil(() => feed.priceOf(PAIR) !== undefined || problems.all.length > 0);
    control.abort();
    await running;
    fetching.mockRestore();
    expect(feed.priceOf(PAIR)).toBe(expected);
    expect(problems.all).toEqual(expected === undefined ? [expect.stringContaining("no current price for pair")] : []);
  });
});

it("END-5: a market maker quotes no window beyond the deployment's last block, and says why", async () => {
  const { quote, run, problems } = await modelMarket({}, Height(EPOCH_LENGTH));
  expect((await quote()).until).toBeLessThanOrEqual(EPOCH_LENGTH);
  await run(Number(EPOCH_LENGTH) - 5);
  await expect(quote()).rejects.toThrow("is ending");
  expect(problems()).toContain("this deployment of Crema is ending");
});
