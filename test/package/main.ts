/**
 * Installs the package in empty projects, from a tarball and from git, and uses it there as the documentation says, under
 * the oldest Node that is supported and in a browser. Needs npm's registry. The git install has only what is committed.
 *
 *   npm run test:package
 */
import assert from "node:assert/strict";
import { execFile, execFileSync, type ChildProcess } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

import { z } from "zod";

import { readVersion, ROOT } from "../../src/base/program/installation.ts";
import { findChromium, runInBrowser } from "./browser.ts";
import { deploy, networkIn, runRelayers, runValidator, useLease } from "./programs.ts";
import { end, NODE_PACKAGE, Project, until } from "./project.ts";

const QUIET = "--disable-warning=ExperimentalWarning";
/** What another project's test does with `crema/dev`. */
const THEIR_TEST = `
import { NamespaceId } from "crema";
import { startLocalNetwork } from "crema/dev";
import { leasesAt, type Leases } from "crema/contracts";

export const quoteOf = (leases: ReturnType<typeof leasesAt>): Leases["quote"] => leases.quote;
const { client, stop } = await startLocalNetwork();
const { confirmation } = await client.submit(NamespaceId(4242n), new Uint8Array([1, 2, 3]));
console.log(confirmation.header.height);
await stop();
`;

const reportSchema = z.object({
  finalizedHeight: z.number().min(20),
  transactionsSubmitted: z.number().positive(),
  transactionsConfirmedOnL1: z.number(),
});

const folder = mkdtempSync(join(tmpdir(), "crema-package-"));
const data = join(folder, "network");
const tarball = join(folder, `crema-${readVersion()}.tgz`);

async function step(what: string, work: () => Promise<unknown>): Promise<void> {
  const startedMs = performance.now();
  await work();
  console.log(`${what} (${((performance.now() - startedMs) / 1_000).toFixed(1)} s)`);
}

/** The code blocks of a document that import the package. */
function samples(document: string, language: string): readonly string[] {
  const blocks = readFileSync(join(ROOT, document), "utf8").matchAll(/^```(\w+)\n(.*?)^```/gms);
  return [...blocks].flatMap(([, kind, code = ""]) => (kind === language && /from "crema/.test(code) ? [code] : []));
}

/** The test projects borrow the repository's tools instead of installing them again. */
const tool = (path: string): string => join(ROOT, "node_modules", path);

/** Returns the Node that runs npm if that is Node 20, and otherwise installs one. */
async function findOldestNode(): Promise<string> {
  const system = process.env["npm_node_execpath"] ?? process.execPath;
  if (execFileSync(system, ["--version"], { encoding: "utf8" }).startsWith("v20.")) return system;
  const holder = new Project(join(folder, "node"), process.execPath);
  await holder.install(`${NODE_PACKAGE}@^20.19.0`);
  return holder.file(`node_modules/${NODE_PACKAGE}/bin/node`);
}

/** Checks the types of the programs, and writes their JavaScript to `out`. */
async function compile(project: Project, programs: ReadonlyMap<string, string>): Promise<void> {
  for (const [name, code] of programs) project.write(name, code);
  const strict = { strict: true, noUncheckedIndexedAccess: true, skipLibCheck: false, resolveJsonModule: true };
  const target = { target: "es2022", lib: ["es2022", "dom"], module: "nodenext", types: ["node"], outDir: "out" };
  project.write("tsconfig.json", { compilerOptions: { ...strict, ...target }, files: [...programs.keys()] });
  await project.run(process.execPath, tool("typescript/bin/tsc"), "-p", ".");
}

async function checkCommand(project: Project): Promise<void> {
  assert.match(await project.run("npm", "exec", "--call", "node --version"), /^v20\./, "scripts keep the user's Node");
  assert.match(await project.crema("--help"), /run a validator/);
  assert.match(await project.crema("run", "--help"), /--cluster-file/);
  assert.equal(await project.crema("--version"), `${readVersion()}\n`);
  await assert.rejects(project.crema("run"), { code: 2, stderr: /dataDir is missing/ });
  await assert.rejects(project.crema("dev", "--blocks", "none"), { code: 1 });
}

async function confirmOnL1(project: Project): Promise<void> {
  const output = await project.run("npx", "crema", "dev", "--blocks", "20", "--json");
  const report = reportSchema.parse(JSON.parse(output.trim().split("\n").at(-1) ?? ""));
  assert.equal(report.transactionsConfirmedOnL1, report.transactionsSubmitted);
}

async function checkSdkAlone(project: Project): Promise<void> {
  await project.install("--omit=optional", tarball);
  await project.run(
    "node",
    QUIET,
    "-e",
    'require("crema").createClient.call; require("crema/node"); require("crema/dev")',
  );
  assert.match(await project.crema("stake", "--help"), /delegate/);
  const hint = /not installed.*npm install --include=optional/;
  await assert.rejects(project.crema("run"), { code: 2, stderr: hint });
  await assert.rejects(project.run(process.execPath, project.command, "dev"), { code: 2, stderr: hint });
}

async function compileContract(project: Project): Promise<void> {
  mkdirSync(project.file("contracts"));
  samples("docs/act-on-another-chain.md", "solidity").forEach((code, index) =>
    project.write(`contracts/${String(index)}.sol`, code),
  );
  assert(existsSync(project.file("contracts/0.sol")));
  symlinkSync(tool("hardhat"), project.file("node_modules/hardhat"));
  const compiler = JSON.stringify({ version: "0.8.37", path: tool("solc/soljson.js") });
  project.write("hardhat.config.js", `export default { solidity: ${compiler} };\n`);
  await project.run(process.execPath, tool("hardhat/dist/src/cli.js"), "build", "--quiet");
  assert(existsSync(project.file("artifacts/contracts/0.sol/OtherChain.json")));
}

const programs = new Map([
  ["confirm.ts", readFileSync(join(ROOT, "scripts/confirm.ts"), "utf8")],
  ...samples("README.md", "ts").map((code, index) => [`readme-${String(index)}.ts`, code] as const),
  ...samples("docs/integration.md", "ts").map((code, index) => [`integration-${String(index)}.ts`, code] as const),
]);
assert(programs.has("readme-0.ts") && programs.has("integration-0.ts"));

async function prepareFromTarball(project: Project, sdkOnly: Project): Promise<void> {
  await step("packed", () => promisify(execFile)("npm", ["pack", "--pack-destination", folder], { cwd: ROOT }));
  await step("installed from the tarball", () => project.install(tarball, "viem@2"));
  await step("the command runs", () => checkCommand(project));
  await step("the SDK works without the optional parts, in CommonJS too", () => checkSdkAlone(sdkOnly));
  await step("a contract that imports ours compiles", () => compileContract(project));
}

async function prepareFromGit(project: Project): Promise<void> {
  const commit = execFileSync("git", ["rev-parse", "HEAD"], { cwd: ROOT, encoding: "utf8" }).trim();
  await step("installed from git", () => project.install(`git+${pathToFileURL(ROOT).href}#${commit}`));
  await step("git: the command runs", () => checkCommand(project));
  await step("git: crema/dev has the right types", () => compile(project, new Map([["test.ts", THEIR_TEST]])));
}

async function useNetwork(project: Project, network: ChildProcess): Promise<void> {
  await step("a local network runs", async () => {
    await until(async () => (await fetch(`${networkIn(data).relayerUrl ?? ""}/readyz`)).ok, network);
    cpSync(join(data, "network.json"), project.file("network.json"));
    assert.match(await (await fetch(networkIn(data).nodeUrls[0] ?? "")).text(), /<!doctype html>/i);
  });
  await step("the samples have the right types", () => compile(project, programs));
  for (const name of programs.keys()) {
    await step(`${name} runs`, async () => {
      process.stdout.write(await project.run("node", QUIET, join("out", name.replace(".ts", ".js")), "network.json"));
    });
  }
  await step("the command delegates stake", () => {
    const l1 = ["--address-book", join(data, "addresses.json"), "--l1-url", networkIn(data).l1Url];
    const terms = ["--validator", "1", "--amount", "100", "--account-key-file", join(data, "visitor.key")];
    return project.crema("stake", "delegate", ...l1, ...terms, "--yes");
  });
  await step("the command buys a lease, submits with it, and proves that on L1", () => useLease(project, data));
  await step("the command deploys the contracts", () => deploy(project, data));
  await step("the command runs a relayer", () => runRelayers(project, data));
  await step("the command runs a validator", () => runValidator(project, data, network));

  const chromium = findChromium();
  if (chromium === undefined) console.log("not tried in a browser: no chromium on PATH");
  else {
    await step("the README's sample runs in a browser", async () => {
      console.log(await runInBrowser(chromium, project.file("out/readme-0.js"), folder));
    });
  }
}

let network: ChildProcess | undefined;
try {
  const node = await findOldestNode();
  const fromTarball = new Project(join(folder, "tarball"), node);
  const fromGit = new Project(join(folder, "git"), node);
  // Both must have ended before the folder is removed. The networks run one at a time, because they need the CPU.
  const preparing = [prepareFromTarball(fromTarball, new Project(join(folder, "sdk"), node)), prepareFromGit(fromGit)];
  await Promise.allSettled(preparing);
  await Promise.all(preparing);

  await step("tarball: crema dev confirms every transaction on L1", () => confirmOnL1(fromTarball));
  await step("git: crema dev confirms every transaction on L1", () => confirmOnL1(fromGit));
  await step("git: a test starts a network with crema/dev", () => fromGit.run("node", "out/test.js"));

  // This network runs on a Node that is new enough, so the process that was started is the supervisor itself.
  network = fromTarball.start(
    process.execPath,
    fromTarball.command,
    "dev",
    "--data",
    data,
    "--no-rollups",
    "--no-join",
  );
  await useNetwork(fromTarball, network);
} finally {
  if (network !== undefined) await end(network);
  rmSync(folder, { recursive: true, force: true });
}
