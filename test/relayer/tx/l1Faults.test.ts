import { Transaction } from "ethers";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";

import type { Anvil } from "../../support/anvil.ts";
import { withOverrides } from "../support/withOverrides.ts";
import { createTxWorld, LIMITS, REFUSING, startTxL1, TARGET, type TxWorld } from "../support/txWorld.ts";

const DAY_MS = 86_400_000;
const GWEI = 1_000_000_000n;

/** Incidents that have hit other relayers or can happen on any L1. test/relayer/faults.md lists them. */
describe("faults of a real L1 node", () => {
  let anvil: Anvil;
  let world: TxWorld;
  beforeAll(async () => {
    anvil = await startTxL1();
  });
  beforeEach(async () => {
    world = await createTxWorld(anvil);
  });
  afterEach(() => world.close());
  afterAll(() => anvil.stop());

  const kindOf = (name: string): string | undefined => world.manager.status(world.intent(name).id)?.kind;
  const minedCount = (): Promise<number> => world.anvil.provider.getTransactionCount(world.wallet.address);
  const signed = (): readonly string[] => world.events.filter((event) => event.startsWith("signed"));

  async function setBaseFee(gwei: bigint): Promise<void> {
    await world.anvil.rpc("anvil_setNextBlockBaseFeePerGas", [`0x${(gwei * GWEI).toString(16)}`]);
    await world.anvil.mine();
  }

  async function mineAndTick(blocks: number): Promise<void> {
    for (let i = 0; i < blocks; i++) {
      await world.anvil.mine();
      await world.manager.tick();
    }
  }

  it("RE-2: after a reorg of finalized blocks, resends the same bytes and skips no nonce", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await mineAndTick(4);
    expect(kindOf("a")).toBe("final");
    await world.anvil.rpc("anvil_reorg", [4, []]);
    expect(await minedCount()).toBe(0);
    await world.manager.tick();
    expect(kindOf("a")).toBe("pending");
    await world.manager.tick();
    await mineAndTick(4);
    expect(kindOf("a")).toBe("final");
    expect([await minedCount(), signed()]).toEqual([1, ["signed send"]]);
    await world.manager.offer(world.intent("b"));
    await world.manager.tick();
    expect((await world.pool()).map(({ nonce }) => nonce)).toEqual([1]);
  });

  it("RE-2: detects such a reorg after a restart", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await mineAndTick(4);
    await world.anvil.rpc("anvil_reorg", [4, []]);
    await world.restart();
    await world.manager.tick();
    await world.manager.tick();
    await mineAndTick(1);
    expect([kindOf("a"), await minedCount()]).toEqual(["mined", 1]);
  });

  it("TX-10: if two intents of a group are pending after a reorg, a newer one replaces only the higher nonce", async () => {
    const post = (height: number) =>
      world.intent(`advance-${String(height)}`, { group: "client", rank: BigInt(height) });
    for (const height of [10, 20]) {
      await world.manager.offer(post(height));
      await world.manager.tick();
      await mineAndTick(1);
    }
    await world.anvil.rpc("anvil_reorg", [2, []]);
    await world.manager.tick();
    await world.manager.offer(post(30));
    world.clock.advance(LIMITS.times.bumpAfterMs);
    for (let round = 0; round < 3; round++) await world.manager.tick();
    const carried = (await world.pool()).map(({ nonce, input }) => [
      nonce,
      Buffer.from(input.slice(2), "hex").toString(),
    ]);
    expect(carried.sort()).toEqual([
      [0, "advance-10"],
      [1, "advance-30"],
    ]);
    await mineAndTick(2);
    expect(world.events).not.toContain("reverted");
  });

  it("TX-11: with an empty account, the fee only falls, and the call is mined once the account is funded", async () => {
    await world.manager.offer(world.intent("a"));
    let isEmpty = true;
    const funds = { outcome: "unfunded", messages: ["insufficient funds"] } as const;
    const chain = withOverrides(world.chain, {
      broadcast: (raw) => (isEmpty ? Promise.resolve(funds) : world.chain.broadcast(raw)),
    });
    await world.restart({ chain });
    for (let round = 0; round < 20; round++) {
      await world.manager.tick();
      world.clock.advance(LIMITS.times.bumpAfterMs);
    }
    const offers = world.outbox.slots()[0]?.attempts.map(({ fees }) => fees.maxFeePerGas) ?? [];
    expect(offers).toEqual([...new Set(offers)].sort((a, b) => (a > b ? -1 : 1)));
    expect(offers.length).toBeLessThan(7);
    expect(world.events, "the operator's ceiling is not at fault").not.toContain("held");
    isEmpty = false;
    await world.manager.tick();
    await mineAndTick(1);
    expect([kindOf("a"), await minedCount()]).toEqual(["mined", 1]);
  });

  it("TX-8: cancels a pending call if another sender has already done the work", async () => {
    const call = world.intent("a", { to: "0x00000000000000000000000000000000000000bb" });
    await world.manager.offer(call);
    await world.manager.tick();
    // The contract now rejects the call, as the light client would reject a height that it has reached.
    await world.anvil.rpc("anvil_setCode", [call.to, REFUSING]);
    world.clock.advance(LIMITS.times.bumpAfterMs);
    await world.manager.tick();
    expect((await world.pool()).map(({ nonce, input }) => [nonce, input])).toEqual([[0, "0x"]]);
    await mineAndTick(1);
    expect(world.manager.status(call.id)).toMatchObject({ kind: "dropped", verdict: "unrecoverable" });
    expect(await minedCount()).toBe(1);
    expect(world.events).not.toContain("reverted");
  });

  it("FEE-5: a node's cap on fees refuses a bump, and the pool drops the old transaction: the call is mined anyway", async () => {
    const cap = 100n * 10n ** 15n;
    const gas = 1_000_000n;
    let refused = 0;
    const chain = withOverrides(world.chain, {
      simulate: () => Promise.resolve({ kind: "ok", gas }),
      broadcast: (raw) => {
        const { maxFeePerGas, gasLimit } = Transaction.from(raw);
        if ((maxFeePerGas ?? 0n) * gasLimit <= cap) return world.chain.broadcast(raw);
        refused += 1;
        return Promise.resolve({ outcome: "fee-too-high", messages: ["exceeds the configured cap"] });
      },
    });
    await world.restart({ chain });
    await setBaseFee(20n);
    await world.manager.offer(world.intent("a", { gasMax: 2n * gas, urgentAtMs: 0 }));
    await world.manager.tick();
    expect(await world.pool()).toHaveLength(1);
    // At 90 gwei no transaction with this gas limit can be below the cap.
    await setBaseFee(90n);
    for (let round = 0; round < 30; round++) {
      world.clock.advance(LIMITS.times.bumpAfterMs);
      await world.manager.tick();
    }
    expect(refused).toBeGreaterThan(0);
    expect(world.outbox.slots()[0]?.attempts.length).toBeLessThan(10);
    await world.anvil.rpc("anvil_dropAllTransactions");
    // At 70 there is just enough room.
    await setBaseFee(70n);
    for (let round = 0; round < 10; round++) {
      world.clock.advance(LIMITS.times.rebroadcastAfterMs);
      await world.manager.tick();
    }
    await mineAndTick(1);
    expect([kindOf("a"), await minedCount()]).toEqual(["mined", 1]);
  });

  it("TX-5: raises the tip in timed steps while the mempool is full", async () => {
    const tips: bigint[] = [];
    const chain = withOverrides(world.chain, {
      market: async () => ({ ...(await world.chain.market()), tipPerGas: 0n }),
      broadcast: (raw) => {
        const tip = Transaction.from(raw).maxPriorityFeePerGas ?? 0n;
        tips.push(tip);
        if (tip >= GWEI / 20n) return world.chain.broadcast(raw);
        return Promise.resolve({ outcome: "pool-full", messages: ["txpool is full"] });
      },
    });
    await world.restart({ chain });
    await world.manager.offer(world.intent("a"));
    for (let second = 0; second < 90; second++) {
      await world.manager.tick();
      world.clock.advance(1_000);
    }
    expect([...new Set(tips)]).toEqual([1n, 2n, 4n, 8n].map((hundredths) => (hundredths * GWEI) / 100n));
    await mineAndTick(1);
    expect(kindOf("a")).toBe("mined");
  });

  it("TX-6: errors from the receipt index are not mistaken for another wallet", async () => {
    let isIndexing = true;
    const chain = withOverrides(world.chain, {
      receipts: (hashes, head) => {
        if (!isIndexing) return world.chain.receipts(hashes, head);
        return Promise.resolve({ receipts: new Map(), unreadable: new Set(hashes) });
      },
    });
    await world.restart({ chain });
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    for (let block = 0; block < 10; block++) {
      world.clock.advance(12_000);
      await mineAndTick(1);
    }
    expect([kindOf("a"), world.events.includes("lost")]).toEqual(["pending", false]);
    isIndexing = false;
    await mineAndTick(2);
    expect([kindOf("a"), await minedCount()]).toEqual(["final", 1]);
  });

  it("TX-5: tries other fees if nodes reject one with an unrecognized message", async () => {
    const leastTip = GWEI / 20n;
    const refusal = { outcome: "unreached", messages: ["words that nobody knows"] } as const;
    const chain = withOverrides(world.chain, {
      market: async () => ({ ...(await world.chain.market()), tipPerGas: GWEI / 100n }),
      broadcast: (raw) => {
        const isTooLow = (Transaction.from(raw).maxPriorityFeePerGas ?? 0n) < leastTip;
        return isTooLow ? Promise.resolve(refusal) : world.chain.broadcast(raw);
      },
    });
    await world.restart({ chain });
    await world.manager.offer(world.intent("a"));
    for (let round = 0; round < 5; round++) {
      await world.manager.tick();
      world.clock.advance(LIMITS.times.bumpAfterMs);
    }
    await mineAndTick(1);
    expect([kindOf("a"), await minedCount()]).toEqual(["mined", 1]);
  });

  it("reads receipts only when they may have changed", async () => {
    let read = 0;
    const chain = withOverrides(world.chain, {
      receipts: (hashes, head) => {
        read += hashes.length;
        return world.chain.receipts(hashes, head);
      },
    });
    await world.restart({ chain });
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.manager.tick();
    expect(read).toBe(0);
    await mineAndTick(1);
    for (let round = 0; round < 5; round++) await world.manager.tick();
    expect([kindOf("a"), read]).toEqual(["mined", 1]);
  });

  it("TX-13: signs nothing while a resyncing L1 node reports used nonces as free", async () => {
    let isSyncing = false;
    const chain = withOverrides(world.chain, {
      status: async (address) => {
        const status = await world.chain.status(address);
        return isSyncing ? { ...status, headNumber: 0, latestNonce: 0 } : status;
      },
    });
    await world.anvil.rpc("anvil_mine", ["0x64"]);
    await world.restart({ chain });
    for (const name of ["a", "b"]) {
      await world.manager.offer(world.intent(name));
      await world.manager.tick();
      await mineAndTick(1);
    }
    isSyncing = true;
    await expect(world.manager.tick()).rejects.toThrow("L1 is at block 0");
    expect(signed()).toEqual(["signed send", "signed send"]);
    isSyncing = false;
    await mineAndTick(4);
    expect([kindOf("b"), await minedCount()]).toEqual(["final", 2]);
  });

  it("NONCE-2: a reorg removes another sender's transaction: an empty transfer fills the gap below ours", async () => {
    const call = { type: 2, chainId: 31337, nonce: 0, to: TARGET, gasLimit: 30_000n };
    const fees = { maxFeePerGas: 4n * GWEI, maxPriorityFeePerGas: GWEI };
    await world.anvil.rpc("eth_sendRawTransaction", [await world.wallet.signTransaction({ ...call, ...fees })]);
    await mineAndTick(1);
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await mineAndTick(1);
    await world.anvil.rpc("anvil_reorg", [2, []]);
    await world.anvil.rpc("anvil_dropAllTransactions");
    await world.manager.tick();
    await world.manager.tick();
    expect((await world.pool()).map(({ nonce, input }) => [nonce, input]).sort()).toEqual([
      [0, "0x"],
      [1, world.intent("a").data],
    ]);
    await mineAndTick(1);
    expect([kindOf("a"), await minedCount()]).toEqual(["mined", 2]);
  });

  it("a call whose simulation always fails does not block other calls", async () => {
    const poison = world.intent("poison");
    const chain = withOverrides(world.chain, {
      simulate: (call) =>
        call.data === poison.data ? Promise.reject(new Error("no endpoint answers")) : world.chain.simulate(call),
    });
    await world.restart({ chain });
    await world.manager.offer(poison);
    await world.manager.offer(world.intent("a", { priority: 1 }));
    for (let round = 0; round < 2; round++) await world.manager.tick();
    expect([kindOf("poison"), kindOf("a")]).toEqual(["planned", "pending"]);
  });

  it("TX-1: an intent that is withdrawn and requested again is not sent twice while its nonce is open", async () => {
    await world.restart({ limits: { ...LIMITS, maxInFlight: 2 } });
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.manager.withdraw(world.intent("a").id, "not needed");
    await world.manager.tick();
    world.clock.advance(1_000);
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    expect((await world.pool()).map(({ nonce }) => nonce)).toEqual([0]);
    await mineAndTick(2);
    expect([kindOf("a"), await minedCount()]).toEqual(["mined", 2]);
  });

  it.each([
    ["a day ahead", DAY_MS],
    ["a day back", -DAY_MS],
  ])("clock skew: if the wall clock jumps %s, only one nonce is used", async (_title, jumpMs) => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    world.clock.setWall(world.clock.wallMs() + jumpMs);
    await world.manager.tick();
    expect((await world.pool()).map(({ nonce }) => nonce)).toEqual([0]);
    await world.restart();
    await world.manager.tick();
    await mineAndTick(4);
    expect([kindOf("a"), await minedCount()]).toEqual(["final", 1]);
  });

  it("JOB-1: a job that is delivered again, at once or after it ended, sends nothing more", async () => {
    const intent = world.intent("a");
    const askedAtMs = world.clock.wallMs();
    const deliver = () => world.manager.offer(intent, askedAtMs);
    const thrice = await Promise.all([deliver(), deliver(), deliver()]);
    expect(thrice.map(({ kind }) => kind)).toEqual(["planned", "planned", "planned"]);
    await world.manager.tick();
    await Promise.all([deliver(), deliver()]);
    await world.manager.tick();
    await mineAndTick(4);
    expect(await deliver()).toMatchObject({ kind: "final" });
    await mineAndTick(1);
    expect([await minedCount(), signed()]).toEqual([1, ["signed send"]]);
  });

  it("JOB-3: the job of a superseded intent ends, and a new job can ask for the intent again", async () => {
    const [older, newer] = [10, 20].map((height) =>
      world.intent(`advance-${String(height)}`, { group: "client", rank: BigInt(height) }),
    );
    if (older === undefined || newer === undefined) throw new Error("there are two");
    const { manager } = world;
    const askedAtMs = world.clock.wallMs();
    expect(await manager.offer(older, askedAtMs)).toMatchObject({ kind: "planned" });
    expect(await manager.offer(newer, askedAtMs)).toMatchObject({ kind: "planned" });
    world.clock.advance(1_000);
    const superseded = { kind: "dropped", verdict: "other", reason: "superseded by advance-20" };
    expect(await manager.offer(older, askedAtMs)).toMatchObject(superseded);
    expect(await manager.offer(older, world.clock.wallMs())).toMatchObject({ kind: "planned" });
  });

  it("JOB-3: a replica whose clock is an hour behind can reopen an intent that another one dropped", async () => {
    const intent = world.intent("handover-7");
    await world.manager.offer(intent);
    await world.manager.withdraw(intent.id, "drained");
    world.clock.setWall(world.clock.wallMs() - 3_600_000);
    await world.restart();
    expect(await world.manager.offer(intent)).toMatchObject({ kind: "planned" });
  });

  it("the queue recovers from a stuck nonce without changing the signer (hyperlane 2959)", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.offer(world.intent("b", { priority: 1 }));
    await world.manager.tick();
    await world.anvil.rpc("anvil_dropAllTransactions");
    world.clock.advance(LIMITS.times.bumpAfterMs);
    await world.manager.tick();
    await mineAndTick(2);
    expect([await minedCount(), kindOf("a")]).toEqual([2, "safe"]);
    expect(["mined", "safe"]).toContain(kindOf("b"));
  });

  it('a false "nonce too low" from an endpoint does not skip a nonce (OZ 681)', async () => {
    let lies = true;
    const consumed = { outcome: "nonce-used", messages: ["nonce too low"] } as const;
    const chain = withOverrides(world.chain, {
      broadcast: (raw) => (lies ? Promise.resolve(consumed) : world.chain.broadcast(raw)),
    });
    await world.restart({ chain });
    await world.manager.offer(world.intent("a"));
    for (let round = 0; round < 3; round++) await world.manager.tick();
    expect([kindOf("a"), world.outbox.slots().length]).toEqual(["pending", 1]);
    lies = false;
    world.clock.advance(LIMITS.times.rebroadcastAfterMs);
    await world.manager.tick();
    await mineAndTick(2);
    expect([await minedCount(), signed()]).toEqual([1, ["signed send"]]);
  });

  it("a transaction mined during downtime is not sent again (crash before mined is persisted)", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.anvil.mine();
    await world.restart();
    await mineAndTick(2);
    expect([await minedCount(), signed()]).toEqual([1, ["signed send"]]);
  });
});
