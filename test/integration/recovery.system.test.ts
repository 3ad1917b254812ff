import { readFileSync } from "node:fs";
import { getPriority } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { expectPresent } from "../../src/base/runtime/assert.ts";
import { lightClientAt } from "../../src/l1/contracts.ts";
import { requestHealth } from "../../src/node/admin/adminClient.ts";
import { Archive } from "../../src/node/gateway/archive.ts";
import { INDEX_FILE } from "../../src/node/setup/openStorage.ts";
import * as Views from "../../src/protocol/api/views.ts";
import { gatewayPid } from "../support/gatewayPid.ts";
import { runCommand } from "../support/runCommand.ts";
import { until } from "../support/until.ts";
import { startTestNetwork, TIMEOUT_MS, type TestNetwork } from "./testNetwork.ts";

const DAY_SECONDS = 86_400;

let network: TestNetwork;

async function statusOf(url: string) {
  return Views.status.parse(await (await fetch(`${url}/v1/status`)).json());
}

/** Advances L1's clock by a number of days. */
async function pass(days: number): Promise<void> {
  await network.l1.provider.send("evm_increaseTime", [Math.round(days * DAY_SECONDS)]);
  await network.chain.mine(4);
}

describe("a network recovers", { timeout: TIMEOUT_MS }, () => {
  beforeAll(async () => {
    network = await startTestNetwork();
  }, TIMEOUT_MS);
  afterAll(async () => {
    await network.close();
  });

  it("GATE-1: a stopped or killed gateway delays no blocks, and catches up even without its index", async () => {
    const { validators, layout } = network;
    const { name, apiUrl } = expectPresent(validators[0], "a validator");
    const nodeHeight = async (): Promise<bigint> => BigInt((await requestHealth(layout.nodeDir(name))).height);
    const ownGateway = (): number => expectPresent(gatewayPid(join(layout.logs, `${name}.log`)), "a gateway");
    const goesOn = async (end: () => void, comeBack: () => void): Promise<void> => {
      const before = await nodeHeight();
      end();
      await until("blocks go on", async () => (await nodeHeight()) > before + 5n);
      comeBack();
      await until("the gateway has caught up", async () => (await statusOf(apiUrl)).height > before + 5n);
    };

    const submitted = await fetch(`${apiUrl}/v1/namespaces/7/transactions?wait=true`, {
      method: "POST",
      headers: { "content-type": "application/octet-stream" },
      body: Uint8Array.of(1, 2, 3),
    });
    const { hash, receipt } = Views.submitted.parse(await submitted.json());
    expect(receipt).toBeDefined();

    const first = ownGateway();
    expect(getPriority(first)).toBeGreaterThan(0);
    await goesOn(
      () => process.kill(first, "SIGSTOP"),
      () => process.kill(first, "SIGCONT"),
    );
    await goesOn(
      () => {
        process.kill(first, "SIGKILL");
        Archive.remove(join(layout.nodeDir(name), INDEX_FILE));
      },
      () => undefined,
    );
    expect(ownGateway()).not.toBe(first);
    const place = await fetch(`${apiUrl}/v1/namespaces/7/transactions/${hash}`);
    expect(await place.json()).toMatchObject({ kind: "finalized" });
    expect(await (await fetch(`${apiUrl}/metrics`)).text()).toMatch(/^crema_finalized_height \d+$/m);

    // Damage that only a user's request runs into.
    process.kill(ownGateway(), "SIGKILL");
    const index = new DatabaseSync(join(layout.nodeDir(name), INDEX_FILE), { timeout: TIMEOUT_MS });
    index.exec("ALTER TABLE evidence DROP COLUMN record");
    index.close();
    await until(
      "the index is rebuilt",
      async () => (await fetch(`${apiUrl}/v1/evidence`).catch(() => undefined))?.ok === true,
    );
    expect(readFileSync(join(layout.logs, `${name}.log`), "utf8")).toContain("index.sqlite is damaged");
  });

  it("RESUME-1, RESUME-5: operators resume the chain over their sockets after L1's light client has expired", async () => {
    const { validators, stakers, book, l1, layout, processes } = network;
    const client = lightClientAt(book.lightClient, l1.provider);
    const urls = validators.map(({ apiUrl }) => apiUrl);
    const first = urls[0] ?? "";
    await until("a checkpoint is on L1", async () => (await client.state()).height > 0n);

    // Skip past committee 1's whole trust period, with no checkpoint posted that would have replaced it.
    await pass(15);
    // On a slow machine, heights can also stand still before the validators have noticed the expiry.
    for (const { name } of validators) {
      await until(`${name} sees that the light client has expired`, async () => {
        const { problems } = await requestHealth(layout.nodeDir(name));
        return problems.some(({ code }) => code === "light-client");
      });
    }
    let stood: bigint[] = [];
    await until("every validator has halted", async () => {
      const before = stood;
      stood = (await Promise.all(urls.map(statusOf))).map(({ height }) => height);
      const { number } = await l1.latestBlock();
      await until("L1 has two more blocks", async () => (await l1.latestBlock()).number >= number + 2n);
      return before.join() === stood.join();
    });

    await stakers.rotate();
    const committee = await stakers.newestCommittee();
    await pass(2.1);
    const { height, epoch } = await statusOf(first);
    const lowest = stood.reduce((least, each) => (each < least ? each : least), height);
    const answer = await fetch(`${first}/v1/blocks/${lowest.toString()}`);
    const block = Views.block.parse(await answer.json()).hash;
    const request = { epoch: (epoch + 2n).toString(), block, committee: committee.toString() };
    const flags = Object.entries(request).flatMap(([name, value]) => [`--${name}`, value]);
    for (const { name } of validators.slice(0, 3)) {
      const sign = ["resume", "sign", "--data-dir", layout.nodeDir(name), ...flags];
      await expect(runCommand(sign)).rejects.toThrow("add --yes");
      // L1 finalizes the new committee some blocks later.
      await until(`${name} signs`, async () => {
        expect(JSON.parse((await runCommand([...sign, "--yes", "--json"])).stdout)).toEqual(request);
        return true;
      });
    }
    await until("the relayer proposes the resume", async () => (await client.pendingResume()).epoch === epoch + 2n);
    await pass(4.1);
    await until("the resume is applied and new blocks reach L1", async () => {
      const { epochShift, height: posted } = await client.state();
      return epochShift > 1n && posted > lowest + 2n;
    });
    for (const url of urls) {
      await until("every validator has caught up", async () => (await statusOf(url)).height > lowest + 2n);
      const next = await fetch(`${url}/v1/blocks/${(lowest + 1n).toString()}`);
      const { header } = Views.block.parse(await next.json());
      expect(header).toMatchObject({ epoch: epoch + 2n, parent: block });
      // FINAL-4: the newest committee takes over, which may be newer than the one that signed the resume.
      expect(header.committee).toBeGreaterThanOrEqual(committee);
    }
    expect(processes.unexpected).toEqual([]);
  });
});
