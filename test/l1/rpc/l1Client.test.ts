import { createServer, type Server } from "node:http";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { startAnvil, type LocalL1 } from "../../../localnet/anvil.ts";
import { createProcesses } from "../../../localnet/processes.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { createL1Client, type FinalityRule, type L1Client } from "../../../src/l1/rpc/l1Client.ts";

const CHAIN_ID = 31_337;
const processes = createProcesses();
const dataDir = mkdtempSync(join(tmpdir(), "crema-l1-"));
let anvil: LocalL1;

function client(urls: readonly string[], finality: FinalityRule = { kind: "tag" }): L1Client {
  return createL1Client({ urls, chainId: BigInt(CHAIN_ID), finality, timeoutMs: 2_000, clock: systemClock });
}

/** An endpoint that answers every request in the same way. */
async function stub(body: string, delayMs = 0): Promise<{ url: string; server: Server }> {
  const server = createServer((_request, response) => {
    setTimeout(() => {
      response.end(body);
    }, delayMs);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no port");
  return { url: `http://127.0.0.1:${String(address.port)}`, server };
}

beforeAll(async () => {
  anvil = await startAnvil(processes, { dataDir, chainId: CHAIN_ID });
  const l1 = client([anvil.url]);
  for (let i = 0; i < 6; i++) await rpc(l1, "evm_mine");
  l1.close();
});

afterAll(async () => {
  await processes.stopAll();
  rmSync(dataDir, { recursive: true, force: true });
});

async function rpc(l1: L1Client, method: string): Promise<void> {
  const provider = l1.provider;
  if (!("send" in provider) || typeof provider.send !== "function") throw new Error("no send");
  await provider.send(method, []);
}

describe("L1 client against a real node", () => {
  it("reads the newest, the finalized and numbered blocks, and undefined for those that do not exist", async () => {
    const l1 = client([anvil.url]);
    const latest = await l1.latestBlock();
    const finalized = await l1.finalizedBlock();
    expect(latest.number).toBe(6n);
    expect(finalized?.number).toBe(4n);
    expect(await l1.blockByNumber(latest.number)).toEqual(latest);
    expect(await l1.blockByHash(latest.hash)).toEqual(latest);
    expect((await l1.blockByNumber(5n))?.hash).toBe(latest.parent);
    expect(await l1.blockByNumber(1_000n)).toBeUndefined();
    expect(await l1.blockByHash(`0x${"11".repeat(32)}` as typeof latest.hash)).toBeUndefined();
    l1.close();
  });

  it("ETH-1: finality by depth trails the head by that many blocks, and is undefined on a shorter chain", async () => {
    expect((await client([anvil.url], { kind: "depth", blocks: 1 }).finalizedBlock())?.number).toBe(5n);
    expect((await client([anvil.url], { kind: "depth", blocks: 6 }).finalizedBlock())?.number).toBe(0n);
    expect(await client([anvil.url], { kind: "depth", blocks: 7 }).finalizedBlock()).toBeUndefined();
  });

  it("ETH-4: fails over from endpoints that refuse, hang or return garbage", async () => {
    const nonsense = await stub("{}");
    const silent = await stub("{}", 10_000);
    const l1 = client(["http://127.0.0.1:1", nonsense.url, silent.url, anvil.url]);
    expect((await l1.latestBlock()).number).toBe(6n);
    l1.close();
    for (const { server } of [nonsense, silent]) {
      server.closeAllConnections();
      server.close();
    }
  });

  it("names an unsupported method in the error", async () => {
    const l1 = client([anvil.url]);
    await expect(rpc(l1, "no_such_method")).rejects.toThrow(/no_such_method/);
    l1.close();
  });
});
