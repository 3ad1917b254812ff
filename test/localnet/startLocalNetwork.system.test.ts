import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { MaxUint256, Wallet } from "ethers";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";

import { StartError, startLocalNetwork, type RunningNetwork } from "../../localnet/index.ts";
import { openChain } from "../../localnet/l1Node.ts";
import { createLayout } from "../../localnet/layout.ts";
import { SECONDS_PER_DAY } from "../../localnet/leases.ts";
import { bringUp } from "../../localnet/network.ts";
import { holdPorts } from "../../localnet/ports.ts";
import { createProcesses } from "../../localnet/processes.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { mined } from "../../src/l1/account.ts";
import { developmentTokenAt, leasesAt } from "../../src/l1/contracts.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import { LEASED_OVERHEAD_BYTES, PLAIN_OVERHEAD_BYTES } from "../../src/protocol/Transaction.ts";
import { clientFromNetworkFile, readNetworkFile } from "../../src/sdk/networkFile.ts";
import { leaseWithKey, submitterOf } from "../../src/sdk/transactions/lease.ts";
import { submitFollowAndProve } from "../cli/shellJourney.ts";
import { until } from "../support/until.ts";

const TIMEOUT_MS = 300_000;
const TRANSACTION_BYTES = 2 * 1024 * 1024;
const namespace = NamespaceId(4242n);

/** The networks' temporary folders go here, so that the tests can see whatever is left of them. */
const temporary = mkdtempSync(join(tmpdir(), "crema-dev-"));
beforeAll(() => {
  vi.stubEnv("TMPDIR", temporary);
});
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(temporary, { recursive: true, force: true });
});

/** L1 and the validators have their folder on their command line. */
const processesIn = (folder: string): string[] =>
  execFileSync("ps", ["-A", "-ww", "-o", "args="], { encoding: "utf8" })
    .split("\n")
    .filter((line) => line.includes(folder));
const leftovers = (): string[] => [...readdirSync(temporary), ...processesIn(temporary)];

describe("two networks at once", { timeout: TIMEOUT_MS }, () => {
  const signalHandlers = (): number[] => ["SIGINT", "SIGTERM", "SIGHUP"].map((name) => process.listenerCount(name));
  const handlersBefore = signalHandlers();
  let local: RunningNetwork;
  let other: RunningNetwork;
  beforeAll(async () => {
    [local, other] = await Promise.all([startLocalNetwork(), startLocalNetwork()]);
    return async () => {
      await Promise.all([local.stop(), other.stop()]);
    };
  }, TIMEOUT_MS);

  it("are ready, have no traffic of their own, and stop separately", async () => {
    const { hash } = await other.client.submit(namespace, Uint8Array.of(1));
    expect(await local.client.confirmation(namespace, hash)).toBeUndefined();
    expect(await local.client.namespace(NamespaceId(901_001n))).toBeUndefined();
    expect(signalHandlers()).toEqual(handlersBefore);
    expect(processesIn(join(other.dataDir, "validator-"))).toHaveLength(4);
    await other[Symbol.asyncDispose]();
    expect([existsSync(other.dataDir), processesIn(other.dataDir)]).toEqual([false, []]);
    expect(processesIn(join(local.dataDir, "validator-"))).toHaveLength(4);
  });

  it("take a transaction from a shell to L1, where the gateway gives the same calldata", () =>
    submitFollowAndProve(local.networkFile));

  it("finalize 2 MiB without a lease, and refuse one byte more", async () => {
    const bytes = TRANSACTION_BYTES - PLAIN_OVERHEAD_BYTES;
    const { confirmation } = await local.client.submit(namespace, new Uint8Array(bytes).fill(1));
    expect(confirmation.envelope.length).toBe(TRANSACTION_BYTES);
    await expect(local.client.submit(namespace, new Uint8Array(bytes + 1))).rejects.toThrow(
      `the limit is ${TRANSACTION_BYTES}`,
    );
  });

  it("finalize 2 MiB with a small lease, which the development account can pay for", async () => {
    const { network, networkFile, l1Url, account } = local;
    const l1 = openChain(l1Url, network.chainId);
    onTestFinished(() => l1.close());
    const wallet = new Wallet(account.privateKey, l1.provider);
    expect(wallet.address).toBe(account.address);
    await mined(developmentTokenAt(network.token, wallet).approve(network.leases, MaxUint256));
    const seed = systemRandom.bytes(32);
    const first = Math.floor(((await l1.provider.getBlock("latest"))?.timestamp ?? 0) / SECONDS_PER_DAY) + 1;
    const terms = [namespace, submitterOf(seed), 10_000, first, first + 1, MaxUint256] as const;
    const leases = leasesAt(network.leases, wallet);
    const id = await leases.lease.staticCall(...terms);
    await mined(leases.lease(...terms));

    const clientWith = (key: Uint8Array) =>
      clientFromNetworkFile(networkFile, { leases: [leaseWithKey(id, namespace, key)] });
    // A node treats an unknown lease as free traffic, but refuses the wrong key for one that it knows.
    const stranger = await clientWith(systemRandom.bytes(32));
    const isRefused = (error: unknown): boolean => String(error).includes("did not sign this");
    // Each try needs new data, because a node does not check a transaction that it already has.
    const tryAsStranger = () => stranger.enqueue(namespace, systemRandom.bytes(8)).then(() => false, isRefused);
    await until("the lease is known", tryAsStranger);

    const client = await clientWith(seed);
    const bytes = TRANSACTION_BYTES - LEASED_OVERHEAD_BYTES;
    const { confirmation } = await client.submit(namespace, new Uint8Array(bytes).fill(2));
    expect(confirmation.envelope.length).toBe(TRANSACTION_BYTES);
    await expect(client.submit(namespace, new Uint8Array(bytes + 1))).rejects.toThrow(
      `the limit is ${TRANSACTION_BYTES}`,
    );
  });

  it("leave nothing behind, however often they are stopped", async () => {
    await Promise.all([local.stop(), local.stop()]);
    await local.stop();
    expect(leftovers()).toEqual([]);
  });
});

it("a saved network keeps its genesis, its limits and its folder", { timeout: TIMEOUT_MS }, async () => {
  const dataDir = join(temporary, "saved network");
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }));
  // These are the limits of the release's local network.
  const limits = {
    transactionBytesMax: 2 ** 21,
    transactionsMax: 10_000,
    namespacesMax: 100,
    payloadBytesMax: 2 ** 23,
  };
  const [layout, processes] = [createLayout(dataDir), createProcesses()];
  const preparing = bringUp({
    options: { blocks: undefined, json: true, chaos: false, validators: 4, dataDir, timeoutSeconds: 280 },
    layout,
    processes,
    epochLength: 100,
    clusterChanges: { limits },
    savesL1: false,
    signal: new AbortController().signal,
    progress: { step: () => undefined, event: () => undefined, note: () => undefined },
    // Everything is on disk by now, so there is no need to start the validators twice.
    onPrepared: ({ l1 }) => {
      l1.close();
      return Promise.reject(new Error("saved"));
    },
  });
  await expect(preparing.finally(() => processes.stopAll())).rejects.toThrow("saved");
  const before = readNetworkFile(layout.networkFile);

  const { client, network, stop } = await startLocalNetwork({ dataDir });
  onTestFinished(stop);
  expect(network).toEqual(before);
  expect((await client.status()).limits).toEqual(limits);
  await stop();
  expect([existsSync(layout.networkFile), processesIn(dataDir)]).toEqual([true, []]);
});

describe("nothing is left behind", { timeout: TIMEOUT_MS }, () => {
  afterEach(async () => {
    await until("the network has gone", () => leftovers().length === 0);
  }, TIMEOUT_MS);

  it("if a port is taken, and the error says so", async () => {
    const { ports, release } = await holdPorts(1);
    onTestFinished(release);
    const starting = startLocalNetwork({ l1Port: ports[0] });
    await expect(starting).rejects.toThrow(StartError);
    await expect(starting).rejects.toThrow(/address already in use/i);
    expect(leftovers()).toEqual([]);
  });

  it("if the folder cannot be created", async () => {
    const file = join(temporary, "file");
    writeFileSync(file, "");
    await expect(startLocalNetwork({ dataDir: file })).rejects.toThrow(/ENOTDIR/);
    rmSync(file);
  });

  it("if the start takes too long", async () => {
    await expect(startLocalNetwork({ timeoutMs: 1 })).rejects.toThrow("was not ready within 1 ms");
    expect(leftovers()).toEqual([]);
  });

  it("if the caller's process group is killed", async () => {
    const source = JSON.stringify(new URL("../../localnet/index.ts", import.meta.url).href);
    const program = `import(${source}).then(({ startLocalNetwork }) => startLocalNetwork({ log: console.log }));`;
    const caller = spawn(process.execPath, ["-e", program], { detached: true, stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => void caller.kill("SIGKILL"));
    let output = "";
    caller.stdout.on("data", (chunk: Buffer) => (output += String(chunk)));
    await until("the contracts are being deployed", () => output.includes("deploying the contracts"));
    expect(processesIn(temporary)).toHaveLength(1);
    process.kill(-Number(caller.pid), "SIGKILL");
    await once(caller, "exit");
  });
});
