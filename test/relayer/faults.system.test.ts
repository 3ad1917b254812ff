import { Wallet } from "ethers";
import { afterEach, describe, expect, it } from "vitest";

import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import { Height } from "../../src/protocol/scalars.ts";
import { until } from "../support/until.ts";
import { provideDatabase } from "./support/backends.ts";
import { startProxy } from "./support/proxy.ts";
import { createWorld, type World } from "./support/world.ts";

describe("faulty nodes and endpoints", () => {
  let world: World;
  afterEach(() => world.close());

  it("SOURCE-2: a node that returns an invalid finalization cannot stop the others", async () => {
    world = await createWorld();
    world.chain.grow(3);
    const truth = world.chain.newest();
    if (truth === undefined) throw new Error("nothing finalized");
    const invented: FinalizedHeader = { ...truth, header: { ...truth.header, height: Height(9n) } };
    const liar = await world.serve({ newest: () => invented, handovers: () => [] });
    await world.run({ nodeUrls: [liar.url, world.node.url] });
    await world.untilPosted(3n);
    world.chain.grow(2);
    await world.untilPosted(5n);
    expect(await world.nonce()).toBe(2);
  });

  it("SOURCE-1: tolerates an unavailable node and ignores a lagging one", async () => {
    world = await createWorld();
    world.chain.grow(2);
    const old = world.chain.newest();
    const laggard = await world.serve({ newest: () => old, handovers: () => [] });
    world.chain.grow(4);
    await world.run({ nodeUrls: [laggard.url, "http://127.0.0.1:9", world.node.url] });
    await world.untilPosted(6n);
    expect(await world.nonce()).toBe(1);
  });

  it("EP-1: tolerates one of three endpoints lying about the nonce, head, receipts and fees", async () => {
    world = await createWorld({ blockTime: 1 });
    const [liar, second] = [await startProxy(world.anvil.url), await startProxy(world.anvil.url)];
    liar.lie = (method) => {
      if (method === "eth_getTransactionCount") return "0x3e8";
      if (method === "eth_blockNumber") return "0xfffffff";
      if (method === "eth_maxPriorityFeePerGas") return "0xffffffffffffff";
      if (method === "eth_getTransactionReceipt") return null;
      if (method === "eth_estimateGas") return "0x5208";
      if (method === "eth_sendRawTransaction") return `0x${"ab".repeat(32)}`;
      return undefined;
    };
    world.chain.grow(3);
    const relayer = await world.run({ l1Urls: [liar.url, second.url, world.anvil.url] });
    await world.untilPosted(3n);
    await until("the post is final", async () => (await relayer.status()).transactions["final"] === 1);
    expect(await world.nonce()).toBe(1);
    await Promise.all([liar.close(), second.close()]);
  });

  it("EP-1: tolerates one of two endpoints lagging or failing, and waits out rate limits", async () => {
    world = await createWorld({ blockTime: 1 });
    const [proxy, healthy] = [await startProxy(world.anvil.url), await startProxy(world.anvil.url)];
    proxy.lie = (method) => (method === "eth_blockNumber" ? "0x1" : undefined);
    world.chain.grow(2);
    const relayer = await world.run({ l1Urls: [proxy.url, healthy.url] });
    await world.untilPosted(2n);
    proxy.status = 429;
    world.chain.grow(2);
    await world.untilPosted(4n);
    await until("the limit is noticed", async () => (await relayer.status()).endpoints[0]?.limited);
    [proxy.requests, healthy.requests] = [0, 0];
    await until("the other endpoint has had many requests", () => healthy.requests >= 150);
    expect(proxy.requests).toBeLessThan(30);
    await Promise.all([proxy.close(), healthy.close()]);
  });

  it("another operator's relayer may race ours: every block is posted once, and nothing is stuck", async () => {
    world = await createWorld({ blockTime: 1 });
    const dataDir = world.folder();
    await provideDatabase(dataDir);
    const key = `0x${"6f".repeat(32)}`;
    const stranger = new Wallet(key).address;
    await world.anvil.fund(stranger);
    world.chain.grow(2);
    const [ours, theirs] = [world.start(), world.start({ env: { CREMA_QUEUE: "pglite" }, key, dataDir })];
    await Promise.all([ours.ready(), theirs.ready()]);
    for (let height = 2n; height < 8n; height += 2n) {
      await world.untilPosted(height);
      world.chain.grow(2);
    }
    await world.untilPosted(8n);
    const sent = (await world.nonce()) + (await world.anvil.provider.getTransactionCount(stranger));
    const posted = await world.posted();
    // Both may send in one L1 block; the loser's transaction reverts or is cancelled, and nothing is stuck.
    expect(posted.length - 1).toBeLessThanOrEqual(sent);
    expect(new Set(posted).size).toBe(posted.length);
  });
});
