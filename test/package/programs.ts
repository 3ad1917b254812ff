/** Uses the package's programs against a running local network, whose files are in `data`. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { z } from "zod";

import { readCompilerInput } from "../../deploy/artifacts.ts";
import { freePorts } from "../../localnet/ports.ts";
import { findServer } from "../../relayer/backends/privateRedis.ts";
import { createRpc } from "../../src/base/http/rpcClient.ts";
import { readNetworkFile, type NetworkFile } from "../../src/sdk/networkFile.ts";
import { end, until, type Project } from "./project.ts";

export const networkIn = (data: string): NetworkFile => readNetworkFile(join(data, "network.json"));

async function heightOf(data: string, node: number): Promise<number> {
  const response = await fetch(`${networkIn(data).nodeUrls[node] ?? ""}/v1/status`);
  return Number(z.object({ height: z.string() }).parse(await response.json()).height);
}

/** Kills a validator of the local network, and runs `crema run` in its place. */
export async function runValidator(project: Project, data: string, supervisor: ChildProcess): Promise<void> {
  const config = join(data, "validator-4/node.json");
  // The supervisor would restart its own validator, which could take the ports or pass this step instead.
  supervisor.kill("SIGSTOP");
  try {
    // Kill the process group, which includes the validator's gateway.
    process.kill(-Number.parseInt(await project.run("pgrep", "-f", `run --config ${config}`)), "SIGKILL");
    const height = await heightOf(data, 0);
    const validator = project.start(project.command, "run", "--config", config);
    try {
      await until(async () => (await heightOf(data, 3)) > height + 5, validator);
    } finally {
      await end(validator);
    }
    assert.equal(validator.exitCode, 0);
  } finally {
    supervisor.kill("SIGCONT");
  }
}

/** Buys a lease, submits with it, and has the verifier on L1 check the transaction. */
export async function useLease(project: Project, data: string): Promise<void> {
  const { l1Url, nodeUrls } = networkIn(data);
  const json = async (...args: readonly string[]): Promise<unknown> =>
    JSON.parse(await project.crema(...args, "--json"));
  await json("lease", "buy", "--namespace", "77", "--rate", "10kB/s", "--days", "2", "--yes");
  const { hash } = z
    .object({ hash: z.string() })
    .parse(await json("submit", "--lease", "lease.json", "--text", "hello"));
  // Five bytes of data, and the envelope of a lease.
  const isCharged = /^crema_lease_charged_bytes_total\S* 86$/m;
  await until(async () => isCharged.test(await (await fetch(`${nodeUrls[0] ?? ""}/metrics`)).text()));
  const proof = await json("prove", "--namespace", "77", "--hash", hash);
  const { to, calldata } = z.object({ to: z.string(), calldata: z.string() }).parse(proof);
  assert.equal(await createRpc({ url: l1Url }).call("eth_call", [{ to, data: calldata }, "latest"]), "0x");
}

const inputSchema = z.object({
  settings: z.looseObject({ outputSelection: z.unknown() }),
  sources: z.record(z.string(), z.unknown()),
});

/** Deploys a second set of contracts, and exports their sources for block explorers. */
export async function deploy(project: Project, data: string): Promise<void> {
  const parameters = "node_modules/crema/dist/deploy/parameters/local.json5";
  const files = ["--parameters", parameters, "--cluster", join(data, "cluster.json"), "--address-book", "second.json"];
  const account = ["--l1-url", networkIn(data).l1Url, "--account-key-file", join(data, "visitor.key")];
  assert.match(await project.crema("deploy", ...files, ...account), /deployed and checked/);

  await project.crema("deploy", "sources", ...files, "--out", "sources");
  const packed = inputSchema.parse(JSON.parse(readFileSync(project.file("sources/Slasher.standard.json"), "utf8")));
  const { input, solcLongVersion } = readCompilerInput("Slasher");
  const built = inputSchema.parse(input);
  // Any other difference from Hardhat's input would change the bytecode, and an explorer would reject it.
  assert.deepEqual({ ...packed.settings, outputSelection: {} }, { ...built.settings, outputSelection: {} });
  assert("project/contracts/Slasher.sol" in packed.sources);
  for (const [name, source] of Object.entries(packed.sources)) assert.deepEqual(source, built.sources[name], name);
  assert(readFileSync(project.file("sources/Slasher.json"), "utf8").includes(`"v${solcLongVersion}"`));
}

/** Runs another relayer with its dashboard, on PGlite and, if the machine has it, on Redis. */
export async function runRelayers(project: Project, data: string): Promise<void> {
  const hasRedis = findServer(process.env["PATH"] ?? "") !== undefined;
  if (!hasRedis) console.log("not tried on Redis: no redis-server on PATH");
  const { l1Url, nodeUrls } = networkIn(data);
  const password = "a password for the dashboard";
  writeFileSync(project.file("password"), password, { mode: 0o600 });
  for (const queue of hasRedis ? ["pglite", "private-redis"] : ["pglite"]) {
    const [httpPort = 0] = await freePorts(1);
    project.write("relayer.json", {
      l1Urls: [l1Url],
      l1Finality: "tag",
      nodeUrls,
      addressBook: join(data, "addresses.json"),
      dataDir: queue,
      keyFile: join(data, "visitor.key"),
      queue,
      httpPort,
      dashboard: true,
      dashboardPasswordFile: "password",
    });
    const get = (path: string): Promise<Response> =>
      fetch(`http://127.0.0.1:${httpPort}${path}`, { headers: { authorization: `Bearer ${password}` } });
    const relayer = project.start(project.command, "relayer", "run", "--config", "relayer.json");
    try {
      await until(async () => (await get("/readyz")).ok, relayer);
      const script = /src="(static\/[^"]+\.js)"/.exec(await (await get("/dashboard")).text())?.[1];
      assert(script !== undefined && (await get(`/dashboard/${script}`)).ok, "the dashboard has its files");
      assert((await get("/dashboard/api/queues")).ok);
      if (queue === "pglite") continue;
      // Only the launcher gets this signal, but the relayer must not outlive it.
      relayer.kill("SIGKILL");
      await until(() =>
        get("/healthz").then(
          () => false,
          () => true,
        ),
      );
    } finally {
      if (!relayer.killed) assert.equal(await end(relayer), 0);
    }
  }
}
