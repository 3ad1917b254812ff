import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { Wallet } from "ethers";
import { describe, expect, it, onTestFinished, vi } from "vitest";

import { ConfigError } from "../../src/base/config/configTable.ts";
import { RpcUnavailableError } from "../../src/base/http/rpcClient.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { openDiskStore } from "../../src/base/storage/diskStore.ts";
import { readMarketMakerConfig } from "../../src/marketMaker/config.ts";
import { runMarketMaker } from "../../src/marketMaker/run.ts";
import { LOSS_FILE, openSwapStore } from "../../src/marketMaker/swapStore.ts";
import { swapId } from "../../src/sdk/swaps/contract.ts";
import {
  brokenService,
  evmNode,
  fileWith,
  KEY,
  networkFile,
  refusal,
  somePort,
  start,
  takenPort,
  temporaryFolder,
} from "../support/programWorld.ts";
import { modelMarket } from "./market.ts";
import { ESCROW, TOKEN } from "./modelChain.ts";
import { recordOf, storeSwaps } from "./storedSwaps.ts";

vi.mock(import("../../src/base/http/listen.ts"), async (original) => {
  const { listenAtOnce } = await import("../support/listenAtOnce.ts");
  return listenAtOnce(await original());
});

async function marketMaker({ dataDir = temporaryFolder(), rpcUrl = "", statusPort = "0" }) {
  const pair = {
    name: "pair",
    paysChain: "north",
    paysToken: TOKEN,
    getsChain: "north",
    getsToken: TOKEN,
    price: 1,
    amountMin: 1,
    amountMax: 1,
    lockedMax: 1,
  };
  const chains = [{ name: "north", rpcUrl: rpcUrl === "" ? await brokenService() : rpcUrl, escrow: ESCROW }];
  const settings = {
    network: await networkFile(),
    keyFile: "maker.key",
    dataDir,
    chains,
    pairs: [pair],
    statusPort,
    httpPort: 0,
  };
  const config = readMarketMakerConfig({ flags: {}, env: {}, file: fileWith(JSON.stringify(settings)) });
  return start((logger, signal) => runMarketMaker(config, new Wallet(KEY), logger, signal));
}

describe("the market maker's process", () => {
  it("names a taken port's setting", async () => {
    const error = await (await marketMaker({ statusPort: await takenPort() })).ended;
    expect(error).toBeInstanceOf(ConfigError);
    expect(String(error)).toContain("(statusPort): the port is in use");
  });

  it("asks for a restart while another process has its store open", async () => {
    const dataDir = temporaryFolder();
    const held = await openSwapStore(dataDir, silentLogger);
    onTestFinished(() => held.close());
    const error = await (await marketMaker({ dataDir })).ended;
    expect(error).not.toBeInstanceOf(ConfigError);
    expect(String(error)).toContain("in use");
  });

  it("blames the setting for a missing escrow only if the node is up to date", async () => {
    expect(await (await marketMaker({ rpcUrl: await evmNode() })).ended).toBeInstanceOf(ConfigError);
    const statusPort = await somePort();
    await marketMaker({ statusPort, rpcUrl: await evmNode({ ageSeconds: 3_600 }) });
    await refusal(statusPort, /the endpoint of north .* no Swaps contract .* may still be syncing/);
  });

  it("stops with the remedy if records were lost and no swap is left", async () => {
    const dataDir = temporaryFolder();
    const store = await openDiskStore(dataDir);
    await store.batch([{ kind: "put", key: new Uint8Array(32), value: Uint8Array.of(1) }], { sync: true });
    await store.close();
    const error = await (await marketMaker({ dataDir })).ended;
    expect(error).toBeInstanceOf(ConfigError);
    expect(String(error)).toMatch(/the record of swap 0x0+ cannot be read.* then delete /);
  });

  it("stays up for the remaining swaps if records were lost, and reports that it needs the operator", async () => {
    const [dataDir, statusPort] = [temporaryFolder(), await somePort()];
    await storeSwaps(openDiskStore(dataDir), [1]);
    writeFileSync(join(dataDir, LOSS_FILE), "the log is damaged");
    await marketMaker({ dataDir, statusPort });
    expect(await refusal(statusPort, /records may be lost.*north.*HTTP 502/, "/healthz")).toMatchObject({ open: 1 });
  });
});

describe("a market maker", () => {
  it("SWAP-4: locks nothing for a swap whose record was not stored, and trades on afterwards", async () => {
    const { quote, run, records, north, south, legs } = await modelMarket();
    const put = vi.spyOn(records, "put").mockRejectedValueOnce(new Error("no space left on device"));
    await expect(quote()).rejects.toThrow("no space left");
    const swap = await quote();
    north.lockForTaker(swap);
    await run(12);
    expect(put.mock.calls.map(([record]) => south.legState(record.swap, 1))).toEqual(["none", "released"]);
    expect(legs(swap)).toEqual(["released", "released"]);
  });

  it("names the chain that a stored swap needs, if it is no longer configured", async () => {
    const { records, restart } = await modelMarket();
    const { swap, ...record } = recordOf(1);
    const moved = { ...swap, legs: [{ ...swap.legs[0], chainId: 3n }, swap.legs[1]] as const };
    await records.put({ ...record, id: swapId(moved), swap: moved });
    await expect(restart()).rejects.toMatchObject({
      name: "ConfigError",
      message: expect.stringContaining("chain 3") as unknown,
    });
  });

  it("names an endpoint that does not accept its transactions", async () => {
    const { quote, run, south, problems } = await modelMarket();
    const answer = south.answer.bind(south);
    const refusing = vi.spyOn(south, "answer").mockImplementation((method, ...rest) => {
      if (method === "eth_sendRawTransaction") throw new RpcUnavailableError("http://south", method, "HTTP 403");
      return answer(method, ...rest);
    });
    await quote();
    await run(1);
    expect(problems()).toEqual([expect.stringContaining("south does not accept transactions")]);
    refusing.mockRestore();
    await run(2);
    expect(problems()).toEqual([]);
  });

  it("names what keeps it from quoting", async () => {
    const { run, clock, north, south, problems } = await modelMarket();
    expect(problems()).toEqual([]);
    north.ether = 0n;
    south.isClientLive = false;
    await run(1);
    clock.advance(60_000);
    expect(problems().join("; ")).toMatch(
      /Crema has stalled.*north has no new block.*ether on north.*light client on south/,
    );
  });
});
