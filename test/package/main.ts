/**
 * Packs the repository, installs the package in an empty project, and uses it there as the documentation says, under the
 * oldest Node that is supported and in a browser. Needs npm's registry.
 *
 *   npm run test:package
 */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { findChromium, runInBrowser } from "./browser.ts";

const ROOT = join(import.meta.dirname, "../..");
const NODE = `node-${process.platform === "darwin" && process.arch === "arm64" ? "bin-" : ""}${process.platform}-${process.arch}`;
const READY_TIMEOUT_MS = 300_000;

const folder = mkdtempSync(join(tmpdir(), "crema-package-"));
const project = join(folder, "project");
const data = join(folder, "network");
const command = join(project, "node_modules/.bin/crema");
const oldestNode = join(project, "node_modules", NODE, "bin/node");

function run(program: string, args: readonly string[], cwd = project): string {
  return execFileSync(program, args, { cwd, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
}

async function step(what: string, work: () => unknown): Promise<void> {
  const startedMs = performance.now();
  await work();
  console.log(`${what} (${((performance.now() - startedMs) / 1_000).toFixed(1)} s)`);
}

/** The code blocks of a document that import the package. */
function samples(document: string, language: string): readonly string[] {
  const blocks = readFileSync(join(ROOT, document), "utf8").matchAll(/^```(\w+)\n(.*?)^```/gms);
  return [...blocks].flatMap(([, kind, code = ""]) => (kind === language && /from "crema/.test(code) ? [code] : []));
}

function write(path: string, content: string | object): void {
  writeFileSync(join(project, path), typeof content === "string" ? content : JSON.stringify(content));
}

/** The test project borrows the repository's tools instead of installing them again. */
const tool = (path: string): string => join(ROOT, "node_modules", path);

async function until(isTrue: () => Promise<boolean>, program: ChildProcess): Promise<void> {
  const deadline = performance.now() + READY_TIMEOUT_MS;
  while (!(await isTrue().catch(() => false))) {
    assert(program.exitCode === null && performance.now() < deadline, `${program.spawnargs.join(" ")} does not work`);
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

async function end(program: ChildProcess): Promise<void> {
  const ended = new Promise((resolve) => program.once("exit", resolve));
  if (program.exitCode === null && program.kill("SIGINT")) await ended;
}

function startNetwork(): ChildProcess {
  const args = [join(ROOT, "localnet/main.ts"), "--data", data, "--no-rollups", "--no-join"];
  return spawn(process.execPath, args, { cwd: ROOT, stdio: ["ignore", "ignore", "inherit"] });
}

interface NetworkFile {
  readonly l1Url: string;
  readonly relayerUrl: string;
  readonly nodeUrls: readonly string[];
}

const readNetwork = (): NetworkFile => JSON.parse(readFileSync(join(data, "network.json"), "utf8")) as NetworkFile;

async function heightOf(node: number): Promise<number> {
  const status = (await (await fetch(`${readNetwork().nodeUrls[node]!}/v1/status`)).json()) as { height: string };
  return Number(status.height);
}

/** Kills a validator of the local network, and runs the packaged command in its place. */
async function runValidator(supervisor: ChildProcess): Promise<void> {
  const config = join(data, "validator-4/node.json");
  // The supervisor would restart its own validator, which could take the ports or pass this step instead.
  supervisor.kill("SIGSTOP");
  try {
    // Kill the process group, which includes the validator's gateway.
    process.kill(-Number.parseInt(run("pgrep", ["-f", `run --config ${config}`])), "SIGKILL");
    const height = await heightOf(0);
    const args = [command, "run", "--config", config];
    const validator = spawn(process.execPath, args, { stdio: ["ignore", "ignore", "inherit"] });
    try {
      await until(async () => (await heightOf(3)) > height + 5, validator);
    } finally {
      await end(validator);
    }
  } finally {
    supervisor.kill("SIGCONT");
  }
}

let network: ChildProcess | undefined;
try {
  mkdirSync(project);
  await step("packed", () => run("npm", ["pack", "--silent", "--pack-destination", folder], ROOT));
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { version: string };

  await step("installed in an empty project", () => {
    write("package.json", { private: true, type: "module" });
    const packages = [join(folder, `crema-${version}.tgz`), "viem@2", `${NODE}@^20.19.0`];
    run("npm", ["install", "--silent", "--no-audit", "--no-fund", ...packages]);
    assert.match(run(oldestNode, ["--version"]), /^v20\./);
  });

  await step("the command runs", () => {
    assert.match(run(oldestNode, [command, "--help"]), /run a validator/);
    assert.match(run(oldestNode, [command, "run", "--help"]), /--cluster-file/);
    const { stderr } = spawnSync(oldestNode, [command, "run"], { encoding: "utf8" });
    assert.match(stderr, / a node requires Node.js 22.13 or newer for its database, but this is 20[.\d]+\n$/);
  });

  await step("a CommonJS program can require it", () => {
    run(oldestNode, ["--disable-warning=ExperimentalWarning", "-e", 'require("crema").createClient.call']);
  });

  await step("a contract that imports ours compiles", () => {
    mkdirSync(join(project, "contracts"));
    samples("docs/act-on-another-chain.md", "solidity").forEach((code, index) =>
      write(`contracts/${String(index)}.sol`, code),
    );
    assert(existsSync(join(project, "contracts/0.sol")));
    symlinkSync(tool("hardhat"), join(project, "node_modules/hardhat"));
    const compiler = JSON.stringify({ version: "0.8.37", path: tool("solc/soljson.js") });
    write("hardhat.config.js", `export default { solidity: ${compiler} };\n`);
    run(process.execPath, [tool("hardhat/dist/src/cli.js"), "build", "--quiet"]);
    assert(existsSync(join(project, "artifacts/contracts/0.sol/OtherChain.json")));
  });

  await step("a local network runs", async () => {
    network = startNetwork();
    await until(async () => (await fetch(`${readNetwork().relayerUrl}/readyz`)).ok, network);
    cpSync(join(data, "network.json"), join(project, "network.json"));
  });

  const programs = new Map([
    ...["confirm.ts", "lease.ts"].map((name) => [name, readFileSync(join(ROOT, "scripts", name), "utf8")] as const),
    ...samples("README.md", "ts").map((code, index) => [`readme-${String(index)}.ts`, code] as const),
    ...samples("docs/integration.md", "ts").map((code, index) => [`integration-${String(index)}.ts`, code] as const),
  ]);
  assert(programs.has("readme-0.ts") && programs.has("integration-0.ts"));
  await step("the samples have the right types", () => {
    for (const [name, code] of programs) write(name, code);
    const strict = { strict: true, noUncheckedIndexedAccess: true, skipLibCheck: false, resolveJsonModule: true };
    const target = { target: "es2022", lib: ["es2022", "dom"], module: "nodenext", types: ["node"], outDir: "out" };
    write("tsconfig.json", { compilerOptions: { ...strict, ...target }, files: [...programs.keys()] });
    run(process.execPath, [tool("typescript/bin/tsc"), "-p", "."]);
  });
  for (const name of programs.keys()) {
    await step(`${name} runs`, () => {
      const script = join("out", name.replace(".ts", ".js"));
      process.stdout.write(run(oldestNode, ["--disable-warning=ExperimentalWarning", script, "network.json"]));
    });
  }

  await step("the command delegates stake", () => {
    const l1 = ["--address-book", join(data, "addresses.json"), "--l1-url", readNetwork().l1Url];
    const terms = ["--validator", "1", "--amount", "100", "--account-key-file", join(data, "visitor.key")];
    run(oldestNode, [command, "stake", "delegate", ...l1, ...terms, "--yes"]);
  });

  await step("the command runs a validator", () => runValidator(network!));

  const chromium = findChromium();
  if (chromium === undefined) console.log("not tried in a browser: no chromium on PATH");
  else {
    await step("the README's sample runs in a browser", async () => {
      console.log(await runInBrowser(chromium, join(project, "out/readme-0.js"), folder));
    });
  }
} finally {
  if (network !== undefined) await end(network);
  rmSync(folder, { recursive: true, force: true });
}
