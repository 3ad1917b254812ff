import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { toBeHex, Wallet } from "ethers";
import { expect, it, onTestFinished, vi } from "vitest";

import { ConfigError } from "../../src/base/config/configTable.ts";
import { createRpc, RpcUnavailableError } from "../../src/base/http/rpcClient.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { readMarketMakerConfig } from "../../src/marketMaker/config.ts";
import { runMarketMaker } from "../../src/marketMaker/run.ts";
import { LOSS_FILE } from "../../src/marketMaker/swapStore.ts";
import type { LenientClient } from "../../src/sdk/client.ts";
import { clientFromNetworkFile } from "../../src/sdk/networkFile.ts";
import { addressOf } from "../../src/sdk/swaps/contract.ts";
import { parseSwap } from "../../src/sdk/swaps/quote.ts";
import {
  fileWith,
  KEY,
  networkFile,
  refusal,
  somePort,
  start,
  temporaryFolder,
  WAIT,
} from "../support/programWorld.ts";
import { AMOUNT, clientOf, MAKER, rpcOf, signed, WEALTH } from "./market.ts";
import { ESCROW, modelAccount, ModelChain, TOKEN } from "./modelChain.ts";
import { ModelCrema } from "./modelCrema.ts";

vi.mock(import("../../src/base/http/rpcClient.ts"), async (original) => ({
  ...(await original()),
  createRpc: vi.fn(),
}));
vi.mock(import("../../src/sdk/networkFile.ts"), async (original) => ({
  ...(await original()),
  clientFromNetworkFile: vi.fn(),
}));

it(
  "SWAP-4: a running market maker names a chain that is down, and settles its swaps before it stops for lost records",
  { timeout: 120_000 },
  async () => {
    const taker = new Wallet(KEY);
    const account = addressOf(taker.address);
    const crema = new ModelCrema(100n, Date.now());
    const balances = new Map([MAKER, account].map((each) => [each, WEALTH]));
    const [north, south] = [new ModelChain(1n, crema, MAKER, balances), new ModelChain(2n, crema, MAKER, balances)];
    let isDown = false;
    vi.mocked(clientFromNetworkFile).mockResolvedValue(clientOf(crema) as LenientClient);
    vi.mocked(createRpc).mockImplementation(({ url }) => {
      const rpc = rpcOf(url.includes("north") ? north : south);
      const call: typeof rpc.call = async (method, params) => {
        if (isDown && url.includes("south")) throw new RpcUnavailableError(url, method, "connection refused");
        const answer = await rpc.call(method, params);
        return method === "eth_getBlockByNumber" ? Object.assign({ timestamp: toBeHex(0) }, answer) : answer;
      };
      return { ...rpc, call };
    });
    const grow = (): void => {
      crema.grow(Date.now(), () => true);
      for (const chain of [north, south]) chain.grow(() => false);
    };
    const growing = setInterval(grow, 200);
    onTestFinished(() => clearInterval(growing));

    const [dataDir, httpPort, statusPort] = [temporaryFolder(), await somePort(), await somePort()];
    const chains = ["north", "south"].map((name) => ({ name, rpcUrl: `http://${name}`, escrow: ESCROW }));
    const pairs = [
      {
        name: "pair",
        paysChain: "north",
        paysToken: TOKEN,
        getsChain: "south",
        getsToken: TOKEN,
        price: 1,
        amountMin: 0.1,
        amountMax: 9,
        lockedMax: 9,
      },
    ];
    const file = fileWith(
      JSON.stringify({
        network: await networkFile(),
        keyFile: "key",
        dataDir,
        chains,
        pairs,
        httpPort,
        statusPort,
        openPerStrangerMax: 9,
      }),
    );
    const config = readMarketMakerConfig({ flags: {}, env: {}, file });
    const run = (stop: AbortSignal) =>
      start((logger, signal) => runMarketMaker(config, modelAccount(MAKER), logger, AbortSignal.any([signal, stop])))
        .ended;
    const isReady = async (): Promise<void> =>
      expect((await fetch(`http://127.0.0.1:${statusPort}/readyz`)).status).toBe(200);
    async function quote(): Promise<Response> {
      const side = { token: TOKEN, account };
      const request = await signed(taker, {
        pays: { ...side, chainId: 1n, amount: AMOUNT },
        gets: { ...side, chainId: 2n, amount: 1n },
        time: Date.now(),
      });
      const body = JSON.stringify(request, (_name, value: unknown) =>
        typeof value === "bigint" ? String(value) : value,
      );
      return fetch(`http://127.0.0.1:${httpPort}/swaps`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body,
      });
    }

    const first = new AbortController();
    const stopped = run(first.signal);
    await vi.waitFor(isReady, WAIT);
    isDown = true;
    await refusal(statusPort, /^not ready: the endpoint of south .*connection refused/);
    isDown = false;
    await vi.waitFor(isReady, WAIT);
    const answer = (await (await quote()).json()) as { swap: unknown };
    const swap = expectPresent(parseSwap(answer.swap), "a swap");
    await vi.waitUntil(() => south.legState(swap, 1) === "locked", WAIT);
    first.abort();
    expect(await stopped).toBeUndefined();

    writeFileSync(join(dataDir, LOSS_FILE), "the log is damaged");
    const ended = run(new AbortController().signal);
    await vi.waitFor(async () => expect(await (await quote()).text()).toContain("cannot store swaps"), WAIT);
    north.lockForTaker(swap);
    expect(await ended).toBeInstanceOf(ConfigError);
    expect([north.legState(swap, 0), south.legState(swap, 1)]).toEqual(["released", "released"]);
  },
);
