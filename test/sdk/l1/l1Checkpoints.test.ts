import { JsonRpcProvider, Network, toQuantity } from "ethers";
import { afterEach, beforeEach, expect, it } from "vitest";

import { l1Provider, lightClientCheckpoints, Height, type L1Reader } from "../../../src/sdk/index.ts";
import { ethersProvider, type Eip1193Provider } from "../../../src/sdk/l1/l1Provider.ts";
import { book, CHAIN_ID, FakeL1, rangeLimit, type Reply } from "../../l1/fakeL1.ts";

let l1: FakeL1;
beforeEach(() => {
  l1 = new FakeL1();
  for (let height = 1; height <= 5; height++) {
    l1.mine(400);
    l1.emit("L1LightClient", "CheckpointKept", [height, height]);
    l1.emit("L1LightClient", "CheckpointAdvanced", [height, `0x${String(height).repeat(64)}`], false);
  }
});
afterEach(() => {
  l1.close();
});

const REFUSALS: readonly (readonly [string, Reply])[] = [
  ["Infura", { error: { code: -32602, message: "range 5000 exceeds limit of 1000" } }],
  ["Alchemy", { status: 400, error: { code: -32600, message: "eth_getLogs requests with up to a 10 block range" } }],
  ["QuickNode", { status: 413, error: { code: -32614, message: "eth_getLogs is limited to a 2,000 range" } }],
];
/** Like a wallet, this provider passes on the node's errors unchanged. */
function wallet(url: string): Eip1193Provider {
  return {
    request: async ({ method, params }) => {
      const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
      const answer = await fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body });
      const { result, error } = (await answer.json()) as { result?: unknown; error?: { message: string } };
      if (error !== undefined) throw Object.assign(new Error(error.message), error);
      return result;
    },
  };
}

const PROVIDERS: readonly (readonly [string, (url: string) => L1Reader])[] = [
  ["ours", (url) => l1Provider({ urls: [url], chainId: BigInt(CHAIN_ID) })],
  ["ethers' own", (url) => new JsonRpcProvider(url, Network.from(CHAIN_ID), { staticNetwork: true })],
  ["EIP-1193", wallet],
];

it.each(REFUSALS.flatMap(([name, refusal]) => PROVIDERS.map(([kind, open]) => [name, kind, refusal, open] as const)))(
  "ETH-18: finds checkpoints despite %s's block range limit (provider: %s)",
  async (_name, _kind, refusal, open) => {
    const provider = open((await l1.endpoint(rangeLimit(100, refusal))).url);
    const { lightClient, deployedAtBlock } = book;
    const found = await lightClientCheckpoints({ provider, lightClient, deployedAtBlock }).checkpoints(Height(4n));
    expect(found.map(({ height, position }) => [height, position])).toEqual([
      [5n, 64n],
      [5n, 5n],
      [4n, 4n],
    ]);
    if ("destroy" in provider) provider.destroy();
  },
);

it("finds a latest checkpoint that is up to 60 days of one-second blocks old", async () => {
  const node = wallet((await l1.endpoint()).url);
  const last = await ethersProvider(node).getBlockNumber();
  const latestAfter = async (blocks: number): Promise<bigint | undefined> => {
    const request: Eip1193Provider["request"] = ({ method, params }) =>
      method === "eth_blockNumber" ? Promise.resolve(toQuantity(last + blocks)) : node.request({ method, params });
    const source = lightClientCheckpoints({ provider: { request }, lightClient: book.lightClient, deployedAtBlock: 0 });
    return (await source.checkpoints(Height(4n)))[0]?.height;
  };
  expect(await latestAfter(60 * 86_400)).toBe(5n);
  expect(await latestAfter(60 * 86_400 + 1)).toBeUndefined();
});

it("rejects a wallet that is on the wrong chain", async () => {
  const { url } = await l1.endpoint();
  await expect(ethersProvider(wallet(url), BigInt(CHAIN_ID)).getBlockNumber()).resolves.toBeGreaterThan(0);
  await expect(ethersProvider(wallet(url), 5n).getBlockNumber()).rejects.toThrow("expected chain 5");
});
