import { afterEach, beforeEach, expect, it } from "vitest";

import { seededRandom } from "../support/seededRandom.ts";
import { until } from "../support/until.ts";
import { everyFifth, startProxy, type Proxy } from "./support/proxy.ts";
import type { RunningRelayer } from "./support/runningRelayer.ts";
import { createWorld, EPOCH_LENGTH, type World } from "./support/world.ts";

let world: World;
let proxy: Proxy;
beforeEach(async () => {
  world = await createWorld({ blockTime: 1 });
  proxy = await startProxy(world.anvil.url);
});
afterEach(async () => {
  await world.close();
  await proxy.close();
});

const untilPosted = (): Promise<void> => world.untilPosted(world.chain.height);

async function untilReadiness(relayer: RunningRelayer, text: string): Promise<void> {
  await until(`/readyz says ${text}`, async () => (await relayer.get("/readyz")).includes(text));
}

it("EP-7: installs a committee and posts behind a single endpoint on which a fifth of the requests fail", async () => {
  await world.rotate();
  world.chain.grow(Number(EPOCH_LENGTH) + 2, world.signers(2n));
  proxy.mishap = everyFifth(seededRandom(1n));
  await world.run({ l1Urls: [proxy.url] });
  await untilPosted();
  expect(await world.posted()).toEqual([0n, EPOCH_LENGTH, EPOCH_LENGTH + 2n]);
  expect(proxy.mishaps).toBeGreaterThan(10);
});

it("ROUND-1, ROUND-2: posts while L1 serves no events, and is not ready without them or without nodes", async () => {
  const node = await world.serve(world.chain);
  world.chain.grow(2);
  const relayer = await world.run({ l1Urls: [proxy.url], nodeUrls: [node.url] });
  await untilPosted();
  proxy.refuse = (method) => (method === "eth_getLogs" ? { code: -32_601, message: "method not found" } : undefined);
  await untilReadiness(relayer, "reading L1's finalized events keeps failing");
  world.chain.grow(2);
  await untilPosted();
  proxy.refuse = () => undefined;
  await untilReadiness(relayer, '"status":"ready"');
  await node.close();
  await untilReadiness(relayer, `asking the nodes keeps failing: no endpoint answered: ${node.url}`);
});

it("TX-14: posts a block again if a final receipt says that it was posted, but L1 does not have it", async () => {
  const { anvil, deployment, lightClient } = world;
  // While the relayer's transaction is mined, the light client is a contract that accepts anything and does nothing.
  const { lightClient: address } = deployment.book;
  const code = await anvil.provider.getCode(address);
  await anvil.rpc("evm_setIntervalMining", [0]);
  world.chain.grow(2);
  await world.run();
  await until(
    "the post is in the mempool",
    async () => (await anvil.provider.getTransactionCount(world.relayerAddress, "pending")) === 1,
  );
  await anvil.rpc("anvil_setCode", [address, "0x00"]);
  await anvil.mine();
  await anvil.rpc("anvil_setCode", [address, code]);
  expect([await world.nonce(), (await lightClient.state()).height]).toEqual([1, 0n]);
  await anvil.rpc("evm_setIntervalMining", [1]);
  await untilPosted();
  expect(await world.nonce()).toBe(2);
});
