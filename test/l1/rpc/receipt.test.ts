import { Wallet } from "ethers";
import { afterAll, beforeAll, expect, it } from "vitest";

import { systemClock } from "../../../src/base/runtime/clock.ts";
import { awaitReceipt } from "../../../src/l1/rpc/receipt.ts";
import { REPEAT_DELAYS_MS } from "../../../src/l1/rpc/repeater.ts";
import { startProxy } from "../../relayer/support/proxy.ts";
import { FIRST_KEY, startAnvil, type Anvil } from "../../support/anvil.ts";
import { connect } from "../deployedL1.ts";

const GWEI = 1_000_000_000n;
const clock = systemClock;
let anvil: Anvil;
beforeAll(async () => {
  anvil = await startAnvil({ automine: false });
});
afterAll(() => anvil.stop());

it.each([
  ["the same call at a higher fee counts as mined", "0x01", "mined"],
  ["another call with the same nonce counts as a replacement", "0x02", "replaced"],
])("%s", async (_title, data, kind) => {
  const wallet = new Wallet(FIRST_KEY, anvil.provider);
  const sent = await wallet.sendTransaction({ to: wallet.address, data: "0x01" });
  expect(await awaitReceipt(sent, { clock, patienceMs: 0 })).toBeUndefined();
  const fees = { maxFeePerGas: 100n * GWEI, maxPriorityFeePerGas: 50n * GWEI };
  const { hash } = await wallet.sendTransaction({ ...fees, to: wallet.address, data, nonce: sent.nonce });
  await anvil.mine(3);
  expect(await awaitReceipt(sent, { clock })).toMatchObject({ kind, receipt: { hash } });
});

it("outlasts an endpoint that is down for longer than a request is repeated", async () => {
  const proxy = await startProxy(anvil.url);
  const client = connect(proxy.url);
  const wallet = new Wallet(FIRST_KEY, client.provider);
  const sent = await wallet.sendTransaction({ to: wallet.address });
  [proxy.status, proxy.requests] = [503, 0];
  const waiting = awaitReceipt(sent, { clock });
  await anvil.mine();
  await expect.poll(() => proxy.requests).toBeGreaterThan(REPEAT_DELAYS_MS.length + 2);
  proxy.status = undefined;
  expect(await waiting).toMatchObject({ kind: "mined", receipt: { hash: sent.hash, status: 1 } });
  client.close();
  await proxy.close();
});
