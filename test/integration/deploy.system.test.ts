import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import JSON5 from "json5";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { startAnvil } from "../../localnet/anvil.ts";
import { localClusterConfig } from "../../localnet/localCluster.ts";
import { createProcesses } from "../../localnet/processes.ts";
import { buildContracts, ROOT, runTool } from "../../localnet/tools.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { leasesAt } from "../../src/l1/contracts.ts";
import { readAddressBook, type AddressBook } from "../../src/l1/deployment/addressBook.ts";
import { readLeasesBook } from "../../src/l1/deployment/leasesBook.ts";
import { createL1Client, type L1Client } from "../../src/l1/rpc/l1Client.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";

/** The L1 node's first development account. Its key is public and worthless anywhere else. */
const DEPLOYER_KEY = "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";

const processes = createProcesses();
const directory = mkdtempSync(join(tmpdir(), "crema-deploy-"));
const parametersOf = (network: string): string => join(ROOT, "deploy", "parameters", `${network}.json5`);

/** An L1 with a cluster config for it, and the deployment commands. */
class Target {
  readonly client: L1Client;
  readonly #url: string;
  readonly #directory: string;

  constructor(url: string, chainId: number, files: string) {
    this.#url = url;
    this.#directory = files;
    const cluster = { ...localClusterConfig(systemClock.wallMs(), 1_000), l1ChainId: chainId };
    writeFileSync(this.file("cluster.json"), JSON.stringify(cluster));
    this.genesisHash = Genesis.hash(cluster);
    const options = { finality: { kind: "tag" }, timeoutMs: 5_000, clock: systemClock, logger: silentLogger } as const;
    this.client = createL1Client({ urls: [url], chainId: BigInt(chainId), ...options });
  }

  readonly genesisHash: string;

  file(name: string): string {
    return join(this.#directory, name);
  }

  /** Returns the command's output. Rejects if it exits with a non-zero code or is interrupted. */
  run(
    command: "run" | "check" | "sources" | "leases" | "check-leases",
    parameters: string,
    args: readonly string[] = [],
    interrupted = new AbortController().signal,
  ): Promise<string> {
    const files = ["--cluster", this.file("cluster.json"), "--address-book", this.file("addresses.json")];
    const all = [join(ROOT, "deploy", "main.ts"), command, "--parameters", parameters, ...files, ...args];
    return runTool(command, all, { L1_URL: this.#url }, interrupted);
  }

  book(): AddressBook {
    return readAddressBook(this.file("addresses.json"));
  }

  /** Copies the parameters, overriding values at the top level or within a section. */
  parameters(network: string, change: Readonly<Record<string, unknown>>): string {
    const value: unknown = JSON5.parse(readFileSync(parametersOf(network), "utf8"));
    const path = this.file(`parameters-${String(Object.keys(change))}.json`);
    writeFileSync(path, JSON.stringify({ ...Object(value), ...change }));
    return path;
  }
}

async function target(name: string, chainId: number): Promise<Target> {
  const files = join(directory, name);
  mkdirSync(files);
  const start = {
    ...processes,
    start: (spec: Parameters<typeof processes.start>[0]) => processes.start({ ...spec, name }),
  };
  return new Target((await startAnvil(start, { dataDir: files, chainId })).url, chainId, files);
}

beforeAll(async () => {
  await buildContracts(new AbortController().signal);
});

afterAll(async () => {
  await processes.stopAll();
  rmSync(directory, { recursive: true, force: true });
});

describe("deployment", () => {
  it("DEPLOY-3: a network is deployed and checked, and a second run changes nothing", async () => {
    const local = await target("local", 31_337);
    await local.run("run", parametersOf("local"));
    const book = local.book();
    expect(book).toMatchObject({ chainId: 31_337, genesisHash: local.genesisHash });
    const before = await local.client.latestBlock();
    await local.run("run", parametersOf("local"));
    expect(local.book()).toEqual(book);
    expect((await local.client.latestBlock()).number).toBe(before.number);

    const report = await local.run("check", parametersOf("local"));
    expect(report).toMatch(/^ok +StakeTable.BOND +10000000000000000000$/m);
    expect(report).toMatch(/^[1-9]\d* values compared, 0 differ$/m);
  });

  it("DEPLOY-3: the check fails if the parameters, the genesis or a contract differ", async () => {
    const local = await target("other", 31_337);
    await local.run("run", parametersOf("local"));
    const more = local.parameters("local", { lightClient: { ringInterval: 6 } });
    await expect(local.run("check", more)).rejects.toThrow(
      /DIFFERS L1LightClient.RING_INTERVAL +5, expected 6\n[^]*\b2 differ/,
    );
    const book = local.book();
    const write = (change: Partial<AddressBook>): void => {
      writeFileSync(local.file("addresses.json"), JSON.stringify({ ...book, ...change }));
    };
    write({ slasher: book.outages });
    await expect(local.run("check", parametersOf("local"))).rejects.toThrow(/DIFFERS StakeTable.SLASHER /);
    write({
      genesisHash: book.genesisHash.replace(/.$/, (digit) => (digit === "0" ? "1" : "0")) as typeof book.genesisHash,
    });
    await expect(local.run("check", parametersOf("local"))).rejects.toThrow(/DIFFERS genesis hash /);
  });

  it("LEASE-13: a further Leases contract is deployed and checked", async () => {
    const local = await target("leases", 31_337);
    await local.run("run", parametersOf("local"));
    const cheaper = local.parameters("local", { leases: { capacity: 1_000_000, pricePerGigabyte: 5 } });
    const file = ["--leases-book", local.file("leases.json")];
    await expect(local.run("leases", cheaper, [...file, "--number", "0"])).rejects.toThrow("--number");
    const other = local.file("other.json");
    writeFileSync(other, JSON.stringify(localClusterConfig(1_000_000, 1_000)));
    const misled = local.run("leases", cheaper, [...file, "--number", "2", "--cluster", other]);
    await expect(misled).rejects.toThrow("nothing was deployed");
    await local.run("leases", cheaper, [...file, "--number", "2"]);
    await expect(local.run("leases", cheaper, [...file, "--number", "3"])).rejects.toThrow("a different --leases-book");
    const added = readLeasesBook(local.file("leases.json"));
    expect(await leasesAt(added.address, local.client.provider).newest()).toBe(2n * 2n ** 32n);
    expect(await local.run("check-leases", cheaper, file)).toMatch(/ 0 differ$/m);
    writeFileSync(local.file("leases.json"), JSON.stringify({ ...added, number: 3 }));
    await expect(local.run("check-leases", cheaper, file)).rejects.toThrow(/DIFFERS FurtherLeases creation /);
  });

  it("DEPLOY-2: nothing is spent on a public network without an 18-decimal token", async () => {
    const sepolia = await target("sepolia", 11_155_111);
    await expect(sepolia.run("run", parametersOf("sepolia"))).rejects.toThrow("address of the stake token");
    const nobody = sepolia.parameters("sepolia", { token: `0x${"11".repeat(20)}` });
    await expect(sepolia.run("run", nobody)).rejects.toThrow("there is no token");
    expect((await sepolia.client.latestBlock()).number).toBe(0n);
  });

  it("the mainnet parameters are accepted with an existing token and a custom account", async () => {
    const mainnet = await target("mainnet", 1);
    await mainnet.run("run", parametersOf("local"));
    const { token } = mainnet.book();
    for (const name of ["addresses.json", "addresses.json.plan"]) rmSync(mainnet.file(name));
    writeFileSync(mainnet.file("account.key"), DEPLOYER_KEY, { mode: 0o600 });
    const parameters = mainnet.parameters("mainnet", { token });
    await mainnet.run("run", parameters, ["--account-key-file", mainnet.file("account.key")]);
    expect(mainnet.book().token).toBe(token);
    const report = await mainnet.run("check", parameters);
    expect(report).toMatch(/StakeTable.MIN_FIRST_STAKE +10000000000000000000000000$/m);
    expect(report).toMatch(/Leases.PRICE +50000000000000000000000000000$/m);
  });

  it("an interrupted run resumes where it stopped, even with a pending transaction", async () => {
    const local = await target("interrupted", 31_337);
    const { provider } = local.client;
    await provider.send("evm_setAutomine", [false]);
    const interruption = new AbortController();
    const first = local.run("run", parametersOf("local"), [], interruption.signal);
    const isSent = async (): Promise<boolean> => {
      const [account] = await provider.listAccounts();
      return ((await account?.getNonce("pending")) ?? 0) > 0;
    };
    await expect.poll(isSent, { timeout: 60_000 }).toBe(true);
    interruption.abort();
    await expect(first).rejects.toThrow("abort");
    const second = local.run("run", parametersOf("local"));
    await provider.send("evm_setAutomine", [true]);
    await provider.send("evm_mine", []);
    await second;
    expect(await local.run("check", parametersOf("local"))).toContain("0 differ");
  });

  it("compiler input and constructor arguments are exported for block explorers", async () => {
    const local = await target("sources", 31_337);
    await local.run("run", parametersOf("local"));
    await local.run("sources", parametersOf("local"), ["--out", local.file("sources")]);
    const read = (name: string): unknown => JSON.parse(readFileSync(local.file(`sources/${name}.json`), "utf8"));
    const { stakeTable, lightClient } = local.book();
    const word = (address: string): string => address.slice(2).padStart(64, "0");
    expect(read("Slasher")).toMatchObject({
      qualifiedName: "project/contracts/Slasher.sol:Slasher",
      compiler: expect.stringMatching(/^v0\.8\.37\+commit\.[0-9a-f]{8}$/) as unknown,
      constructorArguments: word(stakeTable) + word(lightClient),
    });
    const settings = { evmVersion: "osaka", viaIR: true };
    expect(read("Slasher.standard")).toMatchObject({ language: "Solidity", settings });

    const there = { l1Block: stakeTable, lightClient: `0x${"11".repeat(20)}`, confirmationVerifier: stakeTable };
    const remoteBook = { chainId: 10, deployedAtBlock: 1, ...there, swaps: `0x${"22".repeat(20)}` };
    writeFileSync(local.file("remote.json"), JSON.stringify(remoteBook));
    const remote = ["--remote-book", local.file("remote.json"), "--out", local.file("remote")];
    await local.run("sources", parametersOf("local"), remote);
    const swaps: unknown = JSON.parse(readFileSync(local.file("remote/Swaps.json"), "utf8"));
    expect(swaps).toMatchObject({ address: remoteBook.swaps, constructorArguments: word(there.lightClient) });
  });
});
