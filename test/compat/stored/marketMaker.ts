import assert from "node:assert/strict";
import { join } from "node:path";

import type { Swap } from "crema";
import { MaxUint256, parseEther } from "ethers";

import { freePort, getText, localUrl } from "../http.ts";
import { during, Program } from "../program.ts";
import { servedAt, STATUS_ROUTES } from "../surface/served.ts";
import { assertKept, type Surface } from "../surface/surface.ts";
import { connect } from "./releasedSdk.ts";
import { fundedWallet, subfolder, writeSecret, type Stage } from "./stage.ts";

/** Long enough to stop the market maker while its swaps are open, and short enough to wait for their end. */
const QUOTE_BLOCKS = 40;

/**
 * The released market maker locks its tokens in two swaps, and is stopped. Only its records hold the terms, without which
 * the current one cannot get the tokens back. Both legs are on L1, which spares two more chains.
 */
export async function checkMarketMaker(stage: Stage): Promise<void> {
  const { released, current, sdk, network } = stage;
  const { l1Url: rpcUrl, swaps: escrow, token } = network;
  const chainId = BigInt(network.chainId);
  const [maker, taker] = await Promise.all([fundedWallet(stage), fundedWallet(stage)]);
  const l1 = sdk.l1Provider({ urls: [rpcUrl], chainId });
  await Promise.all(
    [maker, taker].map(async (wallet) => {
      const tokens = sdk.developmentTokenAt(token, wallet.connect(l1));
      await (await tokens.mint(wallet.address, parseEther("1000"))).wait();
      await (await tokens.approve(escrow, MaxUint256, { nonce: 1 })).wait();
    }),
  );
  const folder = subfolder(stage, "market-maker");
  const [httpPort, statusPort] = [await freePort(), await freePort()];
  const pair = { name: "pair", paysChain: "l1", paysToken: token, getsChain: "l1", getsToken: token };
  const settings = {
    network: stage.networkFile,
    keyFile: writeSecret(join(folder, "key"), maker.privateKey),
    dataDir: join(folder, "data"),
    chains: [{ name: "l1", rpcUrl, escrow }],
    pairs: [{ ...pair, price: 1, amountMin: 1, amountMax: 100, lockedMax: 1_000 }],
    takers: [taker.address],
    blocks: QUOTE_BLOCKS,
    httpPort,
    statusPort,
  };
  const args = [
    "market-maker",
    "run",
    "--config",
    writeSecret(join(folder, "settings.json"), JSON.stringify(settings)),
  ];
  const served = async (program: Program): Promise<Surface> => {
    await program.until("the market maker is ready", () => getText(`${localUrl(statusPort)}/readyz`));
    const surface = await servedAt(localUrl(statusPort), STATUS_ROUTES);
    return program.until("takers are served", () =>
      servedAt(localUrl(httpPort), ["GET /pairs", "POST /swaps"], surface),
    );
  };
  const client = await connect(stage);
  const provider = sdk.accountProvider({ url: rpcUrl, chainId, key: taker.privateKey });
  const chain = { provider, chainId, escrow, account: taker.address };
  const quote = (program: Program, tokens: string): Promise<Swap> => {
    const pays = { chain, token, amount: parseEther(tokens) };
    const request = { pays, gets: { chain, token, amount: pays.amount / 2n } };
    return program.until("a swap is quoted", () =>
      sdk.quoteSwap(client, localUrl(httpPort), request, { blocksMin: 1 }),
    );
  };
  const statesOf = (swaps: readonly Swap[]): Promise<string[]> =>
    Promise.all(swaps.map((swap) => sdk.legState(chain, swap, 1)));

  const [before, swaps] = await during(new Program(released, "crema", args), async (program) => {
    return [await served(program), await Promise.all([quote(program, "10"), quote(program, "20")])] as const;
  });
  assert.deepEqual(await statesOf(swaps), ["locked", "locked"], "the release left no open swaps");

  await during(new Program(current, "crema", args), async (program) => {
    assertKept(before, await served(program), 40);
    await program.until("both swaps are refunded", async () => {
      assert.deepEqual(await statesOf(swaps), ["refunded", "refunded"]);
    });
    // The released SDK still understands a quote.
    await quote(program, "30");
  });
}
