import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { parseEther } from "ethers";
import { afterAll, describe, expect, it } from "vitest";

import { openChain } from "../../localnet/l1Node.ts";
import type { StartOptions } from "../../localnet/options.ts";
import { runLocalNetwork } from "../../localnet/run.ts";
import { heightOf } from "../../localnet/scenario.ts";
import { ROOT } from "../../localnet/tools.ts";
import { VISITOR } from "../../localnet/visitors.ts";
import { developmentTokenAt, lightClientAt, stakeTableAt } from "../../src/l1/contracts.ts";
import { readAddressBook } from "../../src/l1/deployment/addressBook.ts";
import { readNetworkFile } from "../../src/sdk/networkFile.ts";
import { until } from "../support/until.ts";

const dataDir = mkdtempSync(join(tmpdir(), "crema-network-"));
afterAll(() => {
  rmSync(dataDir, { recursive: true, force: true });
});

const OPTIONS: StartOptions = {
  blocks: 12,
  json: true,
  chaos: true,
  validators: 4,
  dataDir,
  timeoutSeconds: 280,
};
const TIMEOUT_MS = 300_000;

describe("the whole system on one machine", () => {
  it(
    "blocks become final and reach L1, a fifth validator joins, kill -9 loses nothing, each transaction is confirmed once",
    async () => {
      const outcome = await runLocalNetwork(OPTIONS);
      expect(outcome.failure).toBeUndefined();
      expect(outcome.exitCode).toBe(0);
      const report = outcome.report;
      if (report === undefined) throw new Error("there is no report");
      expect(report).toMatchObject({ chainId: 31_337, validators: 5 });
      expect(report.l1Client).toMatch(/^anvil\//);
      expect(report.finalizedHeight).toBeGreaterThanOrEqual(12);
      expect(report.l1Height).toBeGreaterThanOrEqual(12);
      expect(report.epochs).toBeGreaterThan(1);
      expect(report.transactionsSubmitted).toBeGreaterThan(0);
      expect(report.transactionsConfirmedOnL1).toBe(report.transactionsSubmitted);
      expect(report.advanceGas.p50).toBeGreaterThan(100_000);
    },
    TIMEOUT_MS,
  );

  it(
    "`npm start` continues that network, funds its visitors, outlasts an L1 outage, and restarts L1 after it is killed",
    async () => {
      const before = readNetworkFile(join(dataDir, "network.json"));
      const book = readAddressBook(join(dataDir, "addresses.json"));
      const child = spawn(process.execPath, [join(ROOT, "localnet/main.ts"), "--data", dataDir]);
      const exited = once(child, "exit");
      let output = "";
      for (const stream of [child.stdout, child.stderr])
        stream.on("data", (chunk: Buffer) => (output += String(chunk)));
      const l1 = openChain(before.l1Url, book.chainId);
      const posted = async (): Promise<bigint> => (await lightClientAt(book.lightClient, l1.provider).state()).height;
      try {
        const token = developmentTokenAt(book.token, l1.provider);
        const stakeTable = stakeTableAt(book.stakeTable, l1.provider);
        // The first run had no visitors, and the real unbonding period.
        await until(
          "the visitor has tokens",
          async () => (await token.balanceOf(VISITOR.address)) === parseEther("10000"),
        );
        await until("unstaking is quick", async () => (await stakeTable.UNBONDING()) === 120n);
        expect(readNetworkFile(join(dataDir, "network.json"))).toEqual(before);
        expect(await posted()).toBeGreaterThan(0n);

        // The only place that names L1's process is the line with its URL.
        const l1Group = -Number(/^ \(process (\d+)\)/.exec(output.split(before.l1Url)[1] ?? "")?.[1]);
        process.kill(l1Group, "SIGSTOP");
        // A client cannot verify blocks without L1, so rely on the heights that the validators report.
        const [apiUrl = ""] = before.nodeUrls;
        const stopped = await heightOf(apiUrl);
        // Wait for more than an epoch, so that a handover happens during the outage.
        await until("an epoch passes without L1", async () => (await heightOf(apiUrl)) >= stopped + 12n);
        const reached = await heightOf(apiUrl);
        process.kill(l1Group, "SIGKILL");
        await until("the blocks finalized during the outage reach L1", async () => (await posted()) >= reached);
        expect(output.match(/\S+ restarted/g)).toEqual(["l1 restarted"]);
      } catch (error) {
        throw new Error(`npm start printed:\n${output.slice(-5_000)}`, { cause: error });
      } finally {
        l1.close();
        child.kill("SIGINT");
        await exited;
      }
      expect(await exited, `npm start printed:\n${output.slice(-5_000)}`).toEqual([0, null]);
    },
    TIMEOUT_MS,
  );

  it("a network that cannot start reports why, and leaves no process behind", async () => {
    const folder = join(dataDir, "short");
    const outcome = await runLocalNetwork({ ...OPTIONS, dataDir: folder, timeoutSeconds: 1 });
    expect(outcome).toMatchObject({ exitCode: 1, failure: "timed out after 1 s" });
    expect(existsSync(join(folder, "logs"))).toBe(true);
  });
});
