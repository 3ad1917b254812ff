import { join } from "node:path";

import { toBeHex, Wallet } from "ethers";
import { describe, expect, it, onTestFinished, vi } from "vitest";

import { ConfigError } from "../../src/base/config/configTable.ts";
import { createRpc } from "../../src/base/http/rpcClient.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { readSignerConfig } from "../../src/opstack/bond/config.ts";
import { bondKey, runBondSigner } from "../../src/opstack/bond/program.ts";
import { createSigningRecord, openSigningRecord } from "../../src/opstack/bond/signingRecord.ts";
import { readOrderingConfig } from "../../src/opstack/ordering/config.ts";
import { runOrdering } from "../../src/opstack/ordering/run.ts";
import { readSidecarConfig } from "../../src/opstack/sidecar/config.ts";
import { Resources } from "../../src/opstack/sidecar/resources.ts";
import { runSidecar } from "../../src/opstack/sidecar/run.ts";
import { readTagsConfig } from "../../src/opstack/tags/config.ts";
import { runTags } from "../../src/opstack/tags/run.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import {
  ADDRESS,
  brokenService,
  evmNode,
  fileWith,
  KEY,
  networkFile,
  refusal,
  service,
  somePort,
  start,
  takenPort,
  temporaryFolder,
  WAIT,
} from "../support/programWorld.ts";
import { runCommand } from "../support/runCommand.ts";
import { readRecording } from "./checks/recorded.ts";

type Flags = Readonly<Record<string, string>>;

vi.mock(import("../../src/base/http/listen.ts"), async (original) => {
  const { listenAtOnce } = await import("../support/listenAtOnce.ts");
  return listenAtOnce(await original());
});

const key = bondKey(new Wallet(KEY));
const signatory = { address: key.address, namespace: NamespaceId(901n) };
const l2 = (): Promise<string> => service((method) => (method === "eth_chainId" ? "0x385" : undefined));

function l1WithBond(): Promise<string> {
  let calls = 0;
  return evmNode({ call: () => toBeHex(calls++ % 2 === 0 ? key.address : 901, 32) });
}

async function sidecar(changes: Flags = {}) {
  const down = await brokenService();
  const flags = {
    network: await networkFile(),
    owner: KEY,
    opNodeUrl: down,
    engineUrl: down,
    l1Url: down,
    engineJwtFile: fileWith(KEY, 0o644),
    rpcPort: "0",
    peerHost: "127.0.0.1",
    peerPort: "0",
    ...changes,
  };
  return start((logger, signal) => runSidecar(readSidecarConfig({ flags, env: {} }), logger, signal));
}

async function signer(changes: Flags = {}) {
  const flags = {
    network: await networkFile(),
    owner: KEY,
    l1Url: await l1WithBond(),
    l2Url: await l2(),
    bond: ADDRESS,
    bondKeyFile: "bond.key",
    recordDir: join(temporaryFolder(), "record"),
    httpPort: "0",
    ...changes,
  };
  return start((logger, signal) => runBondSigner(readSignerConfig({ flags, env: {} }), key, logger, signal));
}

async function ordering(changes: Flags = {}) {
  const gethUrl = await l2();
  const flags = {
    network: await networkFile(),
    gethUrl,
    engineUrl: gethUrl,
    engineJwtFile: fileWith(KEY),
    host: "127.0.0.1",
    port: "0",
    enginePort: "0",
    ...changes,
  };
  return start((logger, signal) => runOrdering(readOrderingConfig({ flags, env: {} }), logger, signal));
}

async function tags(changes: Flags = {}) {
  const down = await brokenService();
  const flags = { gethUrl: down, sidecarUrl: down, port: "0", ...changes };
  return start((logger, signal) => runTags(readTagsConfig({ flags, env: {} }), logger, signal));
}

describe("a port that is taken", () => {
  it.each([
    ["op-sidecar", "rpcPort", sidecar],
    ["op-sidecar", "peerPort", sidecar],
    ["op-signer", "httpPort", signer],
    ["op-order", "port", ordering],
    ["op-order", "enginePort", ordering],
    ["op-tags", "port", tags],
  ])("is a configuration error of %s that names %s", async (_name, setting, run) => {
    const error = await (await run({ [setting]: await takenPort() })).ended;
    expect(error).toBeInstanceOf(ConfigError);
    expect(String(error)).toContain(`, ${setting}): the port is in use`);
  });

  it("does not leave the sidecar's other server open, which would keep the process alive", async () => {
    const rpcPort = await somePort();
    await (
      await sidecar({ rpcPort, peerPort: await takenPort() })
    ).ended;
    await expect(fetch(`http://127.0.0.1:${rpcPort}/status`)).rejects.toThrow("fetch failed");
  });
});

describe("op-sidecar", () => {
  it("names every service that is down, in its status and once in its log", async () => {
    const rpcPort = await somePort();
    const { warnings } = await sidecar({ rpcPort });
    for (const name of ["opNodeUrl", "engineUrl", "l1Url"]) {
      await refusal(rpcPort, new RegExp(`^Not ready, because .*\\(${name}\\) is failing: [^;]*HTTP 502`));
      expect(warnings.filter((warning) => warning.includes(name))).toHaveLength(1);
    }
  });

  it("blames Crema's nodes and not op-node if only they are down, even if it cannot use dataDir", async () => {
    const head = { hash: KEY, number: 1, timestamp: 1_800_000_000 };
    const { rollup } = readRecording("fjord-begins");
    const up = await service((method) =>
      method === "optimism_rollupConfig" ? rollup : { unsafe_l2: head, safe_l2: head, finalized_l2: head },
    );
    const rpcPort = await somePort();
    await sidecar({ rpcPort, opNodeUrl: up, engineUrl: up, l1Url: up, dataDir: fileWith("not a folder") });
    await refusal(rpcPort, /^Not ready, because reading from Crema's nodes is failing: [^;]*502[^;]*$/);
  });

  it("ends with the error of a bug, instead of starting another session", async () => {
    const bug = new TypeError("undefined is not a function");
    const readRollup = vi.spyOn(Resources.prototype, "readRollup").mockRejectedValueOnce(bug);
    onTestFinished(() => readRollup.mockRestore());
    expect(await (await sidecar()).ended).toBe(bug);
  });

  it("warns about keys that others can read, but not about the engine's secret", async () => {
    const [keyFile, leaseKeyFile] = [fileWith(KEY, 0o644), fileWith(KEY, 0o640)];
    const rpcPort = await somePort();
    const { warnings } = await sidecar({ rpcPort, keyFile, leaseKeyFile, leaseId: "1" });
    await refusal(rpcPort, /op-node/);
    expect(warnings.filter((warning) => warning.includes("chmod"))).toEqual([
      expect.stringContaining(`chmod 600 ${keyFile}`),
      expect.stringContaining(`chmod 600 ${leaseKeyFile}`),
    ]);
  });

  it("needs the operator for a missing key, but only a restart for a secret that op-geth has yet to create", async () => {
    const missing = join(temporaryFolder(), "missing");
    expect(await (await sidecar({ leaseKeyFile: missing, leaseId: "1" })).ended).toBeInstanceOf(ConfigError);
    const error = await (await sidecar({ engineJwtFile: missing })).ended;
    expect(error).not.toBeInstanceOf(ConfigError);
    expect(String(error)).toContain("engineJwtFile");
  });

  it("status keeps the path of the URL, and reports the HTTP status of a failure", async () => {
    const url = await service((route) => (route === "/status" ? { status: "Following.", isReady: true } : undefined));
    expect((await runCommand(["op-sidecar", "status", "--url", url])).stdout).toBe("Following.\n");
    await expect(runCommand(["op-sidecar", "status", "--url", await brokenService()])).rejects.toThrow("HTTP 502");
  });
});

describe("op-signer", () => {
  it("names a node that is down at boot", async () => {
    const httpPort = await somePort();
    await signer({ httpPort, l1Url: await brokenService() });
    await refusal(httpPort, /L1 \(l1Url\) is failing: .*HTTP 502/);
  });

  it("blames the setting for a missing bond only if the L1 node is up to date", async () => {
    expect(await (await signer({ l1Url: await evmNode() })).ended).toBeInstanceOf(ConfigError);
    const httpPort = await somePort();
    await signer({ httpPort, l1Url: await evmNode({ ageSeconds: 3_600 }) });
    await refusal(httpPort, /no SequencerBond .* may still be syncing/);
  });

  it("stops with the remedy if its record is lost", async () => {
    const error = await (await signer()).ended;
    expect(error).toBeInstanceOf(ConfigError);
    expect(String(error)).toMatch(/crema op-signer record .* --chain-id 901 --above/);
  });

  it("asks for a restart while another process holds its record, and then names the failing client", async () => {
    const recordDir = temporaryFolder();
    await createSigningRecord(nodeFileSystem, recordDir, signatory);
    const held = await openSigningRecord(nodeFileSystem, recordDir, signatory);
    const error = await (await signer({ recordDir })).ended.finally(() => held.close());
    expect(error).not.toBeInstanceOf(ConfigError);
    expect(String(error)).toContain("another process");
    const httpPort = await somePort();
    await signer({ recordDir, httpPort });
    await refusal(httpPort, /\(l2Url\) is failing: .*eth_getBlockByNumber/);
  });
});

describe("the health routes on a port for users", () => {
  const get = (port: string, route: string): Promise<Response> => fetch(`http://127.0.0.1:${port}${route}`);

  it("of op-order name Crema's nodes if they are down, without their addresses", async () => {
    const port = await somePort();
    await ordering({ port });
    await refusal(port, /^Not ready, because reading from Crema's nodes is failing\.$/);
    expect((await get(port, "/healthz")).status).toBe(200);
    expect(await (await get(port, "/metrics")).text()).toContain("\ncrema_op_order_ready 0\n");
  });

  it("of op-tags follow the sidecar even if no user calls", async () => {
    let isUp = false;
    const sidecarUrl = await service(() => (isUp ? { head: { number: "7", hash: KEY } } : undefined));
    const gethUrl = await service(() => ({ hash: KEY }));
    // The services could take a port that was found before they started.
    const port = await somePort();
    await tags({ port, sidecarUrl, gethUrl });
    await refusal(port, /^Not ready, because the sidecar \(sidecarUrl\) is failing\.$/);
    isUp = true;
    await expect.poll(async () => (await get(port, "/readyz")).status).toBe(200);
    expect(await (await get(port, "/status")).json()).toEqual({ status: "Serving.", problems: [] });
    expect(await (await get(port, "/metrics")).text()).toContain("\ncrema_op_tags_ready 1\n");
  });
});

describe("op-tags", () => {
  async function ask(port: string, method: string): Promise<unknown> {
    return vi
      .waitFor(async () => {
        await fetch(`http://127.0.0.1:${port}`);
      }, WAIT)
      .then(() => createRpc({ url: `http://127.0.0.1:${port}` }).call(method, []));
  }

  it("keeps the paths of both URLs", async () => {
    const port = await somePort();
    const sidecarUrl = await service((route) =>
      route === "/status" ? { head: { number: "7", hash: KEY } } : undefined,
    );
    await tags({ port, sidecarUrl, gethUrl: await service(() => ({ hash: KEY })) });
    expect(await ask(port, "crema_confirmedBlock")).toEqual({ number: "0x7", hash: KEY });
  });

  it("logs once that the sidecar or op-geth is down", async () => {
    const port = await somePort();
    const { warnings } = await tags({ port });
    for (const method of ["crema_confirmedBlock", "eth_chainId", "eth_chainId"]) {
      await expect(ask(port, method)).rejects.toMatchObject({ code: -32_000 });
    }
    expect(warnings).toEqual([
      expect.stringMatching(/sidecarUrl.*HTTP 502/),
      expect.stringMatching(/a node did not respond.*HTTP 502/),
    ]);
  });
});
