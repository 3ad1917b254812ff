import { Transaction, Wallet } from "ethers";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";

import { localSigner } from "../../../relayer/keys/localSigner.ts";
import { REVERTS_MAX } from "../../../relayer/tx/transitions.ts";
import { ATTEMPTS_MAX, UNEXPLAINED_FOR_MS } from "../../../relayer/tx/txManager.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { L1UnavailableError } from "../../../src/l1/rpc/l1Errors.ts";
import type { Anvil } from "../../support/anvil.ts";
import { until } from "../../support/until.ts";
import { createTxWorld, LIMITS, REFUSING, SILENT, startTxL1, TARGET, type TxWorld } from "../support/txWorld.ts";
import { withOverrides } from "../support/withOverrides.ts";

const GWEI = 1_000_000_000n;

describe("the transaction manager against a real L1 node", () => {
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

  /** Mines a block, and returns the gas limits of its transactions. */
  async function gasLimits(): Promise<readonly bigint[] | undefined> {
    await world.anvil.mine();
    return (await world.anvil.provider.getBlock("latest", true))?.prefetchedTransactions.map(
      ({ gasLimit }) => gasLimit,
    );
  }

  it("TX-2: assign, sign, persist, broadcast, mined, safe, final", async () => {
    await world.manager.offer(world.intent("a"));
    expect(kindOf("a")).toBe("planned");
    await world.manager.tick();
    expect(kindOf("a")).toBe("pending");
    expect((await world.pool()).map(({ nonce }) => nonce)).toEqual([0]);
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("a")).toBe("mined");
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("a")).toBe("safe");
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("a")).toBe("final");
    expect(world.events).toEqual(["signed send", "broadcast accepted", "mined"]);
  });

  it("TX-1: the same intent is accepted once, before and after a restart", async () => {
    for (let i = 0; i < 3; i++) await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.restart();
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.anvil.mine();
    await world.manager.tick();
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    expect(kindOf("a")).toBe("mined");
    expect(await world.anvil.provider.getTransactionCount(world.wallet.address)).toBe(1);
  });

  it("NONCE-1: a signer that is down consumes no nonce (op 7782)", async () => {
    let down = true;
    const signer = localSigner(world.wallet);
    const flaky = {
      address: signer.address,
      sign: (tx: Parameters<typeof signer.sign>[0]) => (down ? Promise.reject(new Error("down")) : signer.sign(tx)),
    };
    await world.restart({ signer: flaky });
    await world.manager.offer(world.intent("a"));
    for (let i = 0; i < 3; i++) await expect(world.manager.tick()).rejects.toThrow("down");
    expect(world.outbox.slots()).toEqual([]);
    down = false;
    await world.manager.tick();
    expect((await world.pool()).map(({ nonce }) => nonce)).toEqual([0]);
  });

  it("one in flight: the second waits for the first, and takes the next nonce", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.offer(world.intent("b", { priority: 1 }));
    await world.manager.tick();
    expect([kindOf("a"), kindOf("b")]).toEqual(["pending", "planned"]);
    await world.anvil.mine();
    await world.manager.tick();
    expect([kindOf("a"), kindOf("b")]).toEqual(["mined", "pending"]);
    expect((await world.pool()).map(({ nonce }) => nonce)).toEqual([1]);
  });

  it("dropped from the mempool: the same bytes go out again, without a higher fee (op 11614)", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    const [before] = await world.pool();
    await world.anvil.rpc("anvil_dropAllTransactions");
    expect(await world.pool()).toEqual([]);
    world.clock.advance(LIMITS.times.rebroadcastAfterMs);
    await world.manager.tick();
    expect(await world.pool()).toEqual([before]);
    expect(world.events.filter((event) => event.startsWith("signed"))).toEqual(["signed send"]);
  });

  it("TX-7: stuck: replaced in the same nonce with 15 % more, every hash watched (hyperlane 2924, 931)", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    const [first] = await world.pool();
    world.clock.advance(LIMITS.times.bumpAfterMs);
    await world.manager.tick();
    const [second, ...rest] = await world.pool();
    expect(rest).toEqual([]);
    expect(second?.nonce).toBe(first?.nonce);
    expect((second?.maxFeePerGas ?? 0n) * 100n >= (first?.maxFeePerGas ?? 0n) * 115n).toBe(true);
    await world.anvil.rpc("anvil_dropAllTransactions");
    // A node that never saw the replacement mines the first transaction after all.
    const [attempt] = world.outbox.slots()[0]?.attempts ?? [];
    await world.anvil.rpc("eth_sendRawTransaction", [attempt?.raw]);
    await world.anvil.mine();
    await world.manager.tick();
    expect(world.manager.status(world.intent("a").id)).toMatchObject({ kind: "mined", hash: first?.hash });
  });

  it("gas is estimated once: a replacement keeps the first limit (op 4830)", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    world.clock.advance(LIMITS.times.bumpAfterMs);
    await world.manager.tick();
    const limits = world.outbox.slots()[0]?.attempts.map(({ raw }) => Transaction.from(raw).gasLimit);
    expect(limits).toHaveLength(2);
    expect(new Set(limits).size).toBe(1);
  });

  it("underpriced: an unknown transaction sits in the nonce, ours is raised until it wins (hyperlane 931)", async () => {
    // A transaction left in the mempool by another process with this key, or by this one before it lost its disk.
    const raw = await world.wallet.signTransaction({
      type: 2,
      chainId: 31337,
      nonce: 0,
      to: TARGET,
      gasLimit: 30_000n,
      maxFeePerGas: 4n * GWEI,
      maxPriorityFeePerGas: 3n * GWEI,
    });
    await world.anvil.rpc("eth_sendRawTransaction", [raw]);
    await world.manager.offer(world.intent("a"));
    for (let i = 0; i < 20; i++) await world.manager.tick();
    const [entry, ...rest] = await world.pool();
    expect(rest).toEqual([]);
    expect(entry?.input).toBe(world.intent("a").data);
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("a")).toBe("mined");
    expect(world.events).toContain("broadcast fee-too-low");
  });

  it("FEE-3: waits out a gas spike above the ceiling, and uses the urgent ceiling after the deadline (op fee limit)", async () => {
    await world.anvil.rpc("anvil_setNextBlockBaseFeePerGas", [`0x${(150n * GWEI).toString(16)}`]);
    await world.anvil.mine();
    await world.manager.offer(world.intent("a", { urgentAtMs: world.clock.wallMs() + 60_000 }));
    await world.manager.tick();
    expect([kindOf("a"), world.events]).toEqual(["planned", ["held"]]);
    world.clock.advance(60_000);
    await world.manager.tick();
    expect(kindOf("a")).toBe("pending");
    const [entry] = await world.pool();
    expect((entry?.maxFeePerGas ?? 0n) > LIMITS.fees.ceilingPerGas).toBe(true);
  });

  it("FEE-3: a pending transaction above the ceiling is kept in the pool and not raised", async () => {
    const ceilingPerGas = 3n * GWEI;
    await world.restart({
      limits: { ...LIMITS, fees: { ...LIMITS.fees, ceilingPerGas, urgentCeilingPerGas: ceilingPerGas } },
    });
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    for (let i = 0; i < 20; i++) {
      world.clock.advance(LIMITS.times.bumpAfterMs);
      await world.manager.tick();
    }
    const [entry] = await world.pool();
    expect((entry?.maxFeePerGas ?? 0n) <= ceilingPerGas).toBe(true);
    expect(world.events).toContain("held");
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("a")).toBe("mined");
  });

  it("TX-6: abandons a nonce that another wallet used, and resends with the next one (OZ 818)", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.anvil.rpc("anvil_dropAllTransactions");
    const raw = await world.wallet.signTransaction({
      type: 2,
      chainId: 31337,
      nonce: 0,
      to: TARGET,
      gasLimit: 30_000n,
      maxFeePerGas: 4n * GWEI,
      maxPriorityFeePerGas: GWEI,
    });
    await world.anvil.rpc("eth_sendRawTransaction", [raw]);
    await world.anvil.mine();
    for (let i = 0; i < 3; i++) {
      await world.manager.tick();
      await world.anvil.mine();
    }
    await world.manager.tick();
    expect(world.events).toContain("lost");
    await world.anvil.mine();
    await world.manager.tick();
    expect(["mined", "safe"]).toContain(kindOf("a"));
    expect(world.manager.status(world.intent("a").id)).toMatchObject({ nonce: 1 });
  });

  it("RE-1: a transaction removed by a reorg is resent unchanged and mined", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.anvil.mine();
    await world.manager.tick();
    const before = world.manager.status(world.intent("a").id);
    expect(before).toMatchObject({ kind: "mined" });
    await world.anvil.rpc("anvil_reorg", [1, []]);
    await world.manager.tick();
    expect(kindOf("a")).toBe("pending");
    await world.manager.tick();
    await world.anvil.mine();
    await world.manager.tick();
    expect(world.manager.status(world.intent("a").id)).toMatchObject({ kind: "mined", nonce: 0 });
    expect(world.events).toContain("reorged");
    expect(world.events.filter((event) => event.startsWith("signed"))).toEqual(["signed send"]);
  });

  it("supersede: a group's newest intent replaces the stuck one, and only the newest is mined", async () => {
    const older = world.intent("advance-10", { group: "client", rank: 10n });
    const newer = world.intent("advance-20", { group: "client", rank: 20n });
    await world.manager.offer(older);
    await world.manager.tick();
    await world.manager.offer(newer);
    await world.manager.tick();
    expect(world.manager.status(newer.id)?.kind).toBe("planned");
    world.clock.advance(LIMITS.times.bumpAfterMs);
    await world.manager.tick();
    expect(world.manager.status(older.id)).toMatchObject({ kind: "dropped", reason: "superseded by advance-20" });
    await world.anvil.mine();
    await world.manager.tick();
    expect(world.manager.status(newer.id)).toMatchObject({ kind: "mined", nonce: 0 });
    expect(await world.anvil.provider.getTransactionCount(world.wallet.address)).toBe(1);
  });

  it("supersede: a backlog of hundreds leaves one transaction (hermes clear on start)", async () => {
    for (let height = 1; height <= 300; height++) {
      await world.manager.offer(world.intent(`advance-${String(height)}`, { group: "client", rank: BigInt(height) }));
    }
    await world.manager.tick();
    await world.anvil.mine();
    await world.manager.tick();
    expect(world.manager.status(world.intent("advance-300").id)?.kind).toBe("mined");
    expect(await world.anvil.provider.getTransactionCount(world.wallet.address)).toBe(1);
  });

  it("TX-8: a pending transaction that is no longer needed is cancelled with the same nonce", async () => {
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.manager.withdraw(world.intent("a").id, "done by another");
    await world.manager.tick();
    await world.anvil.mine();
    await world.manager.tick();
    expect(world.manager.status(world.intent("a").id)).toMatchObject({ kind: "dropped" });
    expect(world.outbox.slots()[0]).toMatchObject({ status: "mined" });
    const block = await world.anvil.provider.getBlock("latest", true);
    expect(block?.prefetchedTransactions.map(({ to, data }) => [to, data])).toEqual([[world.wallet.address, "0x"]]);
    await world.manager.offer(world.intent("b"));
    await world.manager.tick();
    expect((await world.pool()).map(({ nonce }) => nonce)).toEqual([1]);
  });

  it("TX-4: a transaction that reverts is paid for once: L1 reports the reason, and the call is not sent again", async () => {
    const warn = vi.fn();
    await world.restart({ logger: { ...silentLogger, warn } });
    const reverting = world.intent("boom", { to: "0x00000000000000000000000000000000000000bb" });
    // Succeeds in the preflight, but reverts when mined, because the code is deployed in between.
    await world.manager.offer(reverting);
    await world.manager.tick();
    await world.anvil.rpc("anvil_setCode", [reverting.to, REFUSING]);
    await world.anvil.mine();
    await world.manager.tick();
    expect(warn.mock.calls).toMatchObject([["transaction reverted", { label: "boom" }]]);
    const refused = { kind: "dropped", verdict: "unrecoverable", error: "unknown error 0xdeadbeef" };
    expect(world.manager.status(reverting.id)).toMatchObject(refused);
    for (let i = 0; i < 3; i++) {
      world.clock.advance(60_000);
      await world.manager.offer(reverting);
      await world.manager.tick();
      await world.anvil.mine();
    }
    expect(await world.anvil.provider.getTransactionCount(world.wallet.address)).toBe(1);
    expect(world.events.filter((event) => event.startsWith("signed"))).toHaveLength(1);
  });

  it("TX-4: a call that fails transiently is retried for a while", async () => {
    const chain = withOverrides(world.chain, { simulate: () => Promise.resolve({ kind: "ok", gas: 50_000n }) });
    await world.restart({ chain });
    const call = world.intent("early", { to: "0x00000000000000000000000000000000000000bb" });
    const mineAndTick = async (): Promise<void> => {
      await world.anvil.mine();
      await world.manager.tick();
    };
    await world.anvil.rpc("anvil_setCode", [call.to, SILENT]);
    await world.manager.offer(call);
    await world.manager.tick();
    await mineAndTick();
    expect([kindOf("early"), world.events.at(-2)]).toEqual(["pending", "signed send"]);
    for (let block = 0; block < 10; block++) await mineAndTick();
    expect(world.manager.status(call.id)).toMatchObject({ kind: "reverted" });
    expect(await world.anvil.provider.getTransactionCount(world.wallet.address)).toBe(REVERTS_MAX);
    await world.anvil.rpc("anvil_setCode", [call.to, "0x"]);
    await world.manager.retry(call.id);
    await world.manager.tick();
    await mineAndTick();
    expect(kindOf("early")).toBe("mined");
  });

  it("a call that would revert is not sent at all, and its error is known", async () => {
    const reverting = world.intent("boom", { to: "0x00000000000000000000000000000000000000bb" });
    await world.anvil.rpc("anvil_setCode", [reverting.to, REFUSING]);
    await world.manager.offer(reverting);
    await world.manager.tick();
    expect(world.manager.status(reverting.id)).toMatchObject({ kind: "dropped", verdict: "unrecoverable" });
    expect(world.events).toEqual([]);
  });

  it("TX-4: a revert without a reason is retried, because the call may have been too early", async () => {
    const early = world.intent("early", { to: "0x00000000000000000000000000000000000000bb" });
    const hopeless = world.intent("hopeless", { to: "0x00000000000000000000000000000000000000cc" });
    for (const { to } of [early, hopeless]) await world.anvil.rpc("anvil_setCode", [to, SILENT]);
    await world.manager.offer(early);
    await world.manager.offer(hopeless);
    await world.manager.tick();
    expect([kindOf("early"), kindOf("hopeless"), world.events]).toEqual(["planned", "planned", []]);
    await world.anvil.rpc("anvil_setCode", [early.to, "0x"]);
    world.clock.advance(UNEXPLAINED_FOR_MS);
    await world.manager.tick();
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("early")).toBe("mined");
    expect(world.manager.status(hopeless.id)).toMatchObject({ kind: "dropped", verdict: "other" });
  });

  it("drops a call whose gas estimate exceeds the job's limit", async () => {
    await world.manager.offer(world.intent("a", { gasMax: 20_000n }));
    await world.manager.tick();
    expect(world.manager.status(world.intent("a").id)).toMatchObject({ kind: "dropped" });
    expect(world.events).toEqual([]);
  });

  it("caps the margin, and not a call that fits its limit", async () => {
    await world.restart({
      chain: withOverrides(world.chain, { simulate: () => Promise.resolve({ kind: "ok", gas: 900_000n }) }),
    });
    await world.manager.offer(world.intent("a", { gasMax: 1_000_000n }));
    await world.manager.tick();
    expect(await gasLimits()).toEqual([1_000_000n]);
  });

  it("gives up the margin if L1 allows a transaction less gas than a block", async () => {
    const chain = withOverrides(world.chain, {
      simulate: () => Promise.resolve({ kind: "ok", gas: 15_000_000n }),
      broadcast: (raw) =>
        Transaction.from(raw).gasLimit > 2n ** 24n
          ? Promise.resolve({ outcome: "invalid", messages: ["transaction gas limit too high"] })
          : world.chain.broadcast(raw),
    });
    await world.restart({ chain });
    await world.manager.offer(world.intent("a", { gasMax: 30_000_000n }));
    await world.manager.tick();
    expect(await gasLimits()).toEqual([15_000_000n]);
    await world.manager.tick();
    expect(kindOf("a")).toBe("mined");
  });

  it.each([
    ["with L1's estimate", () => Promise.resolve({ kind: "ok", gas: 33_000n } as const), 33_000n],
    ["with the gas of the call, if L1 gives no estimate", () => Promise.reject(new Error("down")), 100_000n],
  ])("TX-8: cancels %s", async (_title, ofTransfer, expected) => {
    const chain = withOverrides(world.chain, {
      simulate: ({ data }) => (data === "0x" ? ofTransfer() : Promise.resolve({ kind: "ok", gas: 100_000n })),
    });
    await world.restart({ chain });
    await world.manager.offer(world.intent("a", { gasMax: 100_000n }));
    await world.manager.tick();
    await world.manager.withdraw(world.intent("a").id, "no longer needed");
    await world.manager.tick();
    expect(world.events).toContain("signed cancel");
    expect(await gasLimits()).toEqual([expected]);
  });

  it("keeps a call while the account is empty, and sends it once it is funded", async () => {
    await world.anvil.rpc("anvil_setBalance", [world.wallet.address, "0x1"]);
    await world.manager.offer(world.intent("a"));
    await world.manager.tick().catch(() => undefined);
    await world.anvil.rpc("anvil_setBalance", [world.wallet.address, `0x${(10n ** 18n).toString(16)}`]);
    world.clock.advance(LIMITS.times.rebroadcastAfterMs);
    await world.manager.tick();
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("a")).toBe("mined");
  });

  it("sends the same transaction exactly once across an L1 outage", async () => {
    await world.manager.offer(world.intent("a"));
    world.anvil.freeze();
    await expect(world.manager.tick()).rejects.toThrow(L1UnavailableError);
    world.anvil.thaw();
    await until("the endpoint is trusted again", () => world.manager.tick().then(() => true));
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("a")).toBe("mined");
    expect(world.outbox.slots()).toHaveLength(1);
  });

  it("retries a broadcast that reached no endpoint in the next round", async () => {
    let reachable = false;
    const nobody = { outcome: "unreached", messages: [] } as const;
    const chain = withOverrides(world.chain, {
      broadcast: (raw) => (reachable ? world.chain.broadcast(raw) : Promise.resolve(nobody)),
    });
    await world.restart({ chain });
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    await world.manager.tick();
    expect(await world.pool()).toEqual([]);
    reachable = true;
    await world.manager.tick();
    expect(await world.pool()).toHaveLength(1);
    expect(world.events.filter((event) => event.startsWith("signed"))).toEqual(["signed send"]);
  });

  it("discards a nonce's oldest attempt beyond the maximum", async () => {
    const ceilingPerGas = 10n ** 15n;
    await world.restart({
      limits: { ...LIMITS, fees: { ...LIMITS.fees, ceilingPerGas, urgentCeilingPerGas: ceilingPerGas } },
    });
    await world.anvil.rpc("anvil_setBalance", [world.wallet.address, `0x${(10n ** 30n).toString(16)}`]);
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    for (let i = 0; i < ATTEMPTS_MAX + 1; i++) {
      world.clock.advance(LIMITS.times.bumpAfterMs);
      await world.manager.tick();
    }
    expect(world.outbox.slots()[0]?.attempts).toHaveLength(ATTEMPTS_MAX);
    await world.anvil.mine();
    await world.manager.tick();
    expect(kindOf("a")).toBe("mined");
  });

  it("a key with an empty outbox starts at the chain's nonce", async () => {
    const other = new Wallet(`0x${"11".repeat(32)}`, world.anvil.provider);
    for (let nonce = 0; nonce < 3; nonce++) await other.sendTransaction({ to: TARGET, nonce });
    await world.anvil.mine();
    await world.manager.offer(world.intent("a"));
    await world.manager.tick();
    expect((await world.pool()).map(({ nonce }) => nonce)).toEqual([3]);
  });
});
