import { spawn, type ChildProcess } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { join } from "node:path";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { startAnvil } from "../../localnet/anvil.ts";
import { freePorts } from "../../localnet/ports.ts";
import { ROOT } from "../../localnet/tools.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { needsOperator } from "../../src/base/runtime/exitCode.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { createNode } from "../../src/node/createNode.ts";
import { readNodeConfig } from "../../src/node/setup/nodeConfig.ts";
import { createValidatorKeys, TRANSPORT_KEY_NAME } from "../../src/node/signer/validatorKeys.ts";
import { startDeployedL1, type DeployedL1 } from "../l1/deployedL1.ts";

let l1: DeployedL1;
let otherL1: string;
let nodes = 0;
const PASSWORD = "correct horse";

beforeAll(async () => {
  l1 = await startDeployedL1();
  const dataDir = join(l1.layout.dataDir, "other-l1");
  mkdirSync(dataDir);
  // Use a different name, because the first process, "l1", is still running.
  otherL1 = (
    await startAnvil(
      { ...l1.processes, start: (spec) => l1.processes.start({ ...spec, name: "other-l1" }) },
      { dataDir, chainId: 5 },
    )
  ).url;
});

afterAll(async () => {
  await l1.close();
});

interface Running {
  readonly child: ChildProcess;
  readonly output: () => string;
  readonly exitCode: Promise<number | null>;
}

type Settings = Readonly<Record<string, unknown>>;

/** Creates a node's keys and directory, and returns its settings. */
async function prepare(): Promise<Settings> {
  const dataDir = join(l1.layout.dataDir, `node-${String(nodes++)}`);
  mkdirSync(dataDir);
  const keyDir = join(dataDir, "keys");
  const keyPasswordFile = join(dataDir, "password");
  writeFileSync(keyPasswordFile, PASSWORD, { mode: 0o600 });
  await createValidatorKeys({
    fileSystem: nodeFileSystem,
    directory: keyDir,
    genesis: l1.book.genesisHash,
    random: systemRandom,
    bls: await createNativeBls(),
    password: PASSWORD,
    derivation: "pbkdf2",
  });
  const [listenPort, apiPort] = await freePorts(2);
  return {
    dataDir,
    keyDir,
    keyPasswordFile,
    listenPort,
    apiPort,
    clusterFile: l1.layout.clusterFile,
    addressBook: l1.layout.addressBook,
    l1Urls: l1.url,
    l1PollMs: 200,
    l1TimeoutMs: 30_000,
    listenHost: "127.0.0.1",
  };
}

function configFileOf(settings: Settings): string {
  const path = join(l1.layout.dataDir, `node-${String(nodes++)}.json`);
  writeFileSync(path, JSON.stringify(settings));
  return path;
}

/** Starts `crema run` for a new node. */
async function validator(
  overrides: Settings = {},
): Promise<Running & { readonly api: string; readonly settings: Settings }> {
  const settings = { ...(await prepare()), ...overrides };
  const api = `http://127.0.0.1:${String(settings["apiPort"])}`;
  return { ...run(["run", "--config", configFileOf(settings)]), api, settings };
}

function run(args: readonly string[]): Running {
  const child = spawn(process.execPath, [join(ROOT, "src", "cli", "main.ts"), ...args], { cwd: ROOT });
  let output = "";
  child.stdout.on("data", (chunk: Buffer) => (output += chunk.toString()));
  child.stderr.on("data", (chunk: Buffer) => (output += chunk.toString()));
  const exitCode = new Promise<number | null>((resolve) => child.once("close", resolve));
  return { child, output: () => output, exitCode };
}

async function answers(api: string): Promise<boolean> {
  try {
    return (await fetch(`${api}/v1/status`)).ok;
  } catch {
    return false;
  }
}

async function occupied(): Promise<{ readonly server: Server; readonly port: number }> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no port");
  return { server, port: address.port };
}

describe("crema run, as a process", () => {
  it("exits with code 0 on SIGTERM, even while waiting for L1 at startup", async () => {
    const silent = await occupied();
    const asked = new Promise((resolve) => silent.server.once("connection", resolve));
    const node = await validator({ l1Urls: `http://127.0.0.1:${String(silent.port)}`, l1TimeoutMs: 120_000 });
    await asked;
    node.child.kill("SIGTERM");
    expect(await node.exitCode).toBe(0);
    silent.server.close();
  });

  it("starts, serves requests, and exits with code 0 on SIGTERM", async () => {
    const node = await validator();
    await expect.poll(() => node.output()).toContain('"msg":"ready"');
    expect(await answers(node.api)).toBe(true);
    node.child.kill("SIGTERM");
    expect(await node.exitCode).toBe(0);
    expect(node.output()).toContain('"msg":"stopped"');
  });

  it("starts while L1 is down, logs that, and connects once L1 is back", async () => {
    const [port = 0] = await freePorts(1);
    const node = await validator({ l1Urls: `http://127.0.0.1:${String(port)}` });
    await expect.poll(() => answers(node.api)).toBe(true);
    expect(node.output()).toContain("L1 is not responding");
    await expect.poll(() => node.output()).toContain('"msg":"started"');
    expect(node.output()).not.toContain('"msg":"ready"');
    const dataDir = join(l1.layout.dataDir, "late-l1");
    mkdirSync(dataDir);
    await l1.chain.mine(3);
    const proxy = createServer((socket) => {
      const target = new URL(l1.url);
      void import("node:net").then(({ connect }) => {
        const upstream = connect(Number(target.port), target.hostname);
        socket.pipe(upstream).pipe(socket);
        for (const end of [socket, upstream]) end.on("error", () => end.destroy());
      });
    });
    await new Promise<void>((resolve) => proxy.listen(port, "127.0.0.1", resolve));
    await expect.poll(() => node.output()).toContain("L1 is responding");
    await expect.poll(() => node.output()).toContain('"msg":"ready"');
    node.child.kill("SIGTERM");
    expect(await node.exitCode).toBe(0);
    proxy.close();
  });

  it("exits if a port is in use, and names the setting", async () => {
    const { server, port } = await occupied();
    const api = await validator({ apiPort: port });
    expect(await api.exitCode).toBe(2);
    expect(api.output()).toContain(
      `the API cannot listen at 127.0.0.1:${String(port)} (apiHost, apiPort): the port is in use`,
    );
    const network = await validator({ listenPort: port });
    expect(await network.exitCode).toBe(2);
    expect(network.output()).toContain("(listenHost, listenPort): the port is in use");
    server.close();
  });

  it("SIGN-9, HEAL-6: without its signing record, a node follows without signing and reports the problem", async () => {
    const { keyDir } = await prepare();
    const copy = join(l1.layout.dataDir, "without-record");
    mkdirSync(copy);
    for (const name of ["voting-1.json", TRANSPORT_KEY_NAME]) {
      cpSync(join(String(keyDir), name), join(copy, name));
    }
    const node = await validator({ keyDir: copy });
    await expect.poll(() => answers(node.api)).toBe(true);
    expect(await (await fetch(`${node.api}/healthz`)).json()).toMatchObject({ values: { problems: ["record-lost"] } });
    expect(node.output()).toContain("slashing-protection record");
    expect(node.output()).toContain("a voting key cannot sign: its signing record is lost");
    node.child.kill("SIGTERM");
    expect(await node.exitCode).toBe(0);
  });

  it("NODE-5: a second process on the same data or key directory is refused, and the first keeps running", async () => {
    const first = await validator();
    await expect.poll(() => answers(first.api)).toBe(true);
    const [listenPort, apiPort] = await freePorts(2);
    const second = await validator({ dataDir: first.settings["dataDir"], listenPort, apiPort });
    expect(await second.exitCode).not.toBe(0);
    expect(second.output()).toContain(String(first.settings["dataDir"]));
    const { keyDir, keyPasswordFile } = first.settings;
    const twin = await validator({ keyDir, keyPasswordFile });
    // The first process could be about to exit.
    expect(await twin.exitCode).toBe(1);
    expect(twin.output()).toContain("locked: another process is using this key");
    expect(await answers(first.api)).toBe(true);
    first.child.kill("SIGTERM");
    expect(await first.exitCode).toBe(0);
  });
});

describe("a validator refuses to start and names the invalid setting", () => {
  let settings: Settings;
  beforeAll(async () => {
    settings = await prepare();
  });

  async function expectRefusal(overrides: Settings, message: string): Promise<void> {
    const ports = { clock: systemClock, random: systemRandom, logger: silentLogger, onFatal: () => undefined };
    const file = configFileOf({ ...settings, ...overrides });
    const start = async (): Promise<unknown> =>
      createNode(readNodeConfig({ flags: {}, env: {}, file }), "validator", ports).start();
    const error: unknown = await start().catch((reason: unknown) => reason);
    expect(String(error)).toContain(message);
    // systemd does not restart a process that exits with this code.
    expect(needsOperator(error)).toBe(true);
  }

  it.each([
    ["an unknown setting", { apiPrt: 1 }, "apiPrt"],
    ["a value of the wrong kind", { apiPort: "many" }, "apiPort"],
    [
      "a missing cluster config",
      { clusterFile: "/nowhere/cluster.json" },
      "clusterFile: the file /nowhere/cluster.json",
    ],
    ["a missing address book", { addressBook: "/nowhere/addresses.json" }, "/nowhere/addresses.json"],
    ["a missing key directory", { keyDir: "/nowhere/keys" }, "keyDir: key file /nowhere/keys/"],
    ["a name in place of an address", { listenHost: "validator" }, "listenHost: validator is not an IP address"],
    ["a file in place of the data directory", { dataDir: process.execPath }, "is not a directory"],
    ["no key directory", { keyDir: "" }, "keyDir is missing"],
    ["no password", { keyPasswordFile: "" }, "keyPasswordFile is missing"],
    [
      "a missing password",
      { keyPasswordFile: "/nowhere/password" },
      "keyPasswordFile: password file /nowhere/password",
    ],
  ])("%s", (_what, overrides, message) => expectRefusal(overrides, message));

  it.each([
    ["corrupt", () => "{", "wrong.json"],
    ["impossible", () => JSON.stringify({ ...l1.cluster, emptyBlockDelayMs: 9_999 }), "emptyBlockDelayMs"],
    ["incomplete", () => JSON.stringify({ ...l1.cluster, epochLength: undefined }), "epochLength"],
    [
      "different from the deployed one",
      () => JSON.stringify({ ...l1.cluster, name: "another" }),
      "deployed for genesis",
    ],
  ])("a cluster config that is %s", async (_what, content, message) => {
    const clusterFile = join(l1.layout.dataDir, "wrong.json");
    writeFileSync(clusterFile, content());
    await expectRefusal({ clusterFile }, message);
  });

  it("ETH-3: an L1 endpoint on the wrong chain", async () => {
    await expectRefusal({ l1Urls: otherL1 }, "serves chain 5, expected chain 31337");
  });
});

describe("the other commands", () => {
  it("crema observer run follows without keys, but not without gateways", async () => {
    const dataDir = join(l1.layout.dataDir, "observer");
    mkdirSync(dataDir);
    const [listenPort, apiPort] = await freePorts(2);
    const flags = {
      "data-dir": dataDir,
      "cluster-file": l1.layout.clusterFile,
      "address-book": l1.layout.addressBook,
      "l1-urls": l1.url,
      "listen-port": listenPort,
      "api-port": apiPort,
      "listen-host": "127.0.0.1",
    };
    const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, String(value)]);
    const lost = run(["observer", "run", ...args]);
    expect(await lost.exitCode).toBe(2);
    expect(lost.output()).toContain("gateways is missing");
    const node = run(["observer", "run", ...args, "--gateways", "http://127.0.0.1:1"]);
    await expect.poll(() => node.output()).toContain('"role":"observer"');
    const status = run(["status", "--json", "--api-url", `http://127.0.0.1:${String(apiPort)}`]);
    expect(await status.exitCode).toBe(0);
    expect(JSON.parse(status.output())).toMatchObject({ genesisHash: l1.book.genesisHash });
    node.child.kill("SIGTERM");
    expect(await node.exitCode).toBe(0);
  });

  it("keygen, register sign and genesis work from files alone", async () => {
    const dataDir = join(l1.layout.dataDir, "operator");
    mkdirSync(dataDir);
    const keyDir = join(dataDir, "keys");
    const password = join(dataDir, "password");
    writeFileSync(password, `${PASSWORD}\n`, { mode: 0o600 });
    const cluster = ["--cluster-file", l1.layout.clusterFile];
    const key = ["--key-dir", keyDir, "--key-password-file", password];
    const keygen = run(["keygen", ...key, ...cluster]);
    expect([await keygen.exitCode, keygen.output()]).toEqual([0, expect.stringContaining(keyDir)]);
    const again = run(["keygen", ...key, ...cluster]);
    expect([await again.exitCode, again.output()]).toEqual([2, expect.stringContaining("never overwritten")]);
    const out = join(dataDir, "registration.json");
    const book = ["--address-book", l1.layout.addressBook];
    const operator = `0x${"12".repeat(20)}`;
    const listen = ["--operator", operator, "--address", "/dns4/v.example/tcp/7000"];
    const sign = run(["register", "sign", ...key, ...listen, ...book, "--out", out]);
    expect([await sign.exitCode, sign.output()]).toEqual([0, expect.stringContaining(out)]);
    const replace = run(["keys", "replace", "voting", ...key, ...cluster]);
    expect([await replace.exitCode, replace.output()]).toEqual([0, expect.stringContaining("validator set-key")]);
    const away = join(dataDir, "validator.json");
    const exported = run(["keys", "export", ...key, ...cluster, "--out", away]);
    expect([await exported.exitCode, exported.output()]).toEqual([0, expect.stringContaining("are disabled in")]);
    const elsewhere = ["--key-dir", join(dataDir, "moved"), "--key-password-file", password, ...cluster];
    const imported = run(["keys", "import", ...elsewhere, "--in", away]);
    expect([await imported.exitCode, imported.output()]).toEqual([0, expect.stringContaining(`delete ${away}`)]);
    chmodSync(password, 0o644);
    const careless = run(["register", "sign", ...key, ...listen, ...book, "--out", out]);
    expect([await careless.exitCode, careless.output()]).toEqual([2, expect.stringContaining("chmod 600")]);
    const genesis = run(["genesis", ...cluster, ...book]);
    expect([await genesis.exitCode, genesis.output().trim()]).toEqual([0, l1.book.genesisHash]);
    const status = run(["status", "--api-url", "http://127.0.0.1:9"]);
    expect([await status.exitCode, status.output()]).toEqual([1, expect.stringContaining("cannot reach a node")]);
  });
});
