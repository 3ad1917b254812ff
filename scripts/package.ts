import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";

import { rolldown, type Plugin } from "rolldown";
import ts from "typescript";

import { isCurrent } from "../deploy/compiled.ts";
import { PROGRAMS } from "../src/base/program/installation.ts";
import { describeContracts, generateTypes } from "./packageContracts.ts";

/**
 * Builds the package, which contains the SDK, the contracts with their ABIs, and the `crema` command.
 *
 * npm always packs the `package.json` in the root, so `prepack` swaps in the package's manifest and `postpack` swaps it out. If npm is
 * killed in between, run `git restore package.json`.
 *
 * For a git dependency, npm runs neither of them. `scripts/postinstall.mjs` runs the step `git` instead, in npm's temporary clone.
 */

const ROOT = fileURLToPath(new URL("..", import.meta.url));
/** Source maps have paths relative to this folder, so a reproducible package needs a fixed folder. */
const FOLDER = join(ROOT, "dist");
const MANIFEST = join(ROOT, "package.json");
const SAVED_MANIFEST = join(FOLDER, "repository.json");

/** Every program that uses the SDK needs these, except for hash-wasm, which checks the files of a node's stores. */
const DEPENDENCIES = ["@noble/curves", "@noble/hashes", "ethers", "hash-wasm", "yaml", "zod"];
/** The dashboard's files. The repository's optional dependencies, which cannot be bundled either, are added to this. */
const OPTIONAL = ["@bull-board/ui"];
/** BullMQ loads these only for backends that the relayer does not use. */
const UNUSED = ["pg", "@valkey/valkey-glide"];
/** Some contracts import OpenZeppelin. It is a peer dependency because contract developers choose their own version. */
const PEERS = { "@openzeppelin/contracts": "^5.7.0" };

/** Files that gateways and commands read at run time. */
const COPIED = [
  "page/dist/index.html",
  "page/dist/wallet.html",
  "src/base/crypto/kernels-linux-x64.node",
  "docs/runbook",
  "contracts/compiled",
  "deploy/cluster.yaml",
  "deploy/parameters",
];

interface Repository {
  readonly exports: Readonly<Record<string, string>>;
  readonly bin: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly optionalDependencies: Readonly<Record<string, string>>;
  readonly scripts: { readonly postinstall: string };
  readonly [field: string]: unknown;
}

/** `dist` mirrors the repository's layout, so relative paths between files stay valid. */
async function prepack({ isFromGit }: { readonly isFromGit: boolean }): Promise<void> {
  if (!isCurrent()) throw new Error("contracts/compiled is out of date: run `npm run build`, and commit the result");
  const repository = JSON.parse(readFileSync(MANIFEST, "utf8")) as Repository;
  rmSync(FOLDER, { recursive: true, force: true });
  const artifacts = writeAbis();
  if (isFromGit) await generateTypes(artifacts);
  compileSdk(Object.values(repository.exports).filter(isProgram), { noCheck: isFromGit });
  for (const path of COPIED) cpSync(join(ROOT, path), join(FOLDER, path), { recursive: true });
  await bundlePrograms([...DEPENDENCIES, ...OPTIONAL, ...Object.keys(repository.optionalDependencies)]);
  cpSync(MANIFEST, SAVED_MANIFEST);
  // npm has already chosen a git dependency's own dependencies from the committed manifest, so the two must agree.
  const { dependencies, optionalDependencies } = repository;
  const manifest = { ...manifestOf(repository), ...(isFromGit && { dependencies, optionalDependencies }) };
  writeFileSync(MANIFEST, `${JSON.stringify(manifest, null, 2)}\n`);
}

function postpack(): void {
  renameSync(SAVED_MANIFEST, MANIFEST);
  rmSync(FOLDER, { recursive: true });
}

const isProgram = (path: string): boolean => path.endsWith(".ts");

function manifestOf(repository: Repository): object {
  const { name, version, description, license, type, engines, files, bin } = repository;
  const built = (path: string, extension: string): string => `./${join("dist", path.replace(/\.ts$/, extension))}`;
  const versions = (names: readonly string[]): object =>
    Object.fromEntries(names.map((each) => [each, `^${repository.dependencies[each]!}`]));
  const programs = (path: string): object => ({ types: built(path, ".d.ts"), default: built(path, ".js") });
  return {
    name,
    version,
    description,
    license,
    type,
    engines,
    files,
    exports: {
      ...Object.fromEntries(
        Object.entries(repository.exports).map(([entry, path]) => [entry, isProgram(path) ? programs(path) : path]),
      ),
      "./abi": programs("./abi.ts"),
      "./artifacts/*": "./dist/artifacts/contracts/*",
    },
    bin,
    scripts: { postinstall: repository.scripts.postinstall },
    dependencies: versions(DEPENDENCIES),
    optionalDependencies: {
      ...repository.optionalDependencies,
      // These must match the code that is bundled.
      ...Object.fromEntries(OPTIONAL.map((each) => [each, repository.dependencies[each]])),
    },
    peerDependencies: PEERS,
  };
}

/** Compiles each file of the SDK to JavaScript, types and a source map, for the oldest supported version of Node. */
function compileSdk(entries: readonly string[], { noCheck }: { readonly noCheck: boolean }): void {
  const { config } = ts.readConfigFile(join(ROOT, "tsconfig.json"), (path) => readFileSync(path, "utf8")) as {
    config: { compilerOptions: object };
  };
  const changes = {
    noEmit: false,
    noCheck,
    rootDir: ROOT,
    outDir: FOLDER,
    rewriteRelativeImportExtensions: true,
    declaration: true,
    sourceMap: true,
    inlineSources: true,
    target: "es2022",
    lib: ["es2023"],
    types: ["node"],
  };
  const { options } = ts.convertCompilerOptionsFromJson({ ...config.compilerOptions, ...changes }, ROOT);
  const program = ts.createProgram({ rootNames: entries.map((path) => join(ROOT, path)), options });
  const { diagnostics } = program.emit(undefined, (path, text) => {
    // The SDK imports only types from TypeChain's output.
    if (relative(FOLDER, path).startsWith("types") && !path.endsWith(".d.ts")) return;
    write(
      relative(FOLDER, path),
      path.endsWith(".d.ts") ? text.replace(/(["']\.{1,2}\/[^"']+)\.ts(["'])/g, "$1.js$2") : text,
    );
  });
  const problems = [...ts.getPreEmitDiagnostics(program), ...diagnostics];
  if (problems.length === 0) return;
  const host = { getCanonicalFileName: String, getCurrentDirectory: () => ROOT, getNewLine: () => "\n" };
  throw new Error(ts.formatDiagnostics(problems, host));
}

/** Writes the ABI of each deployable contract, both as JSON and as a typed constant for viem. Returns the JSON files. */
function writeAbis(): readonly string[] {
  const { contracts, buildInfos } = describeContracts();
  const constants: string[] = [];
  const types: string[] = [];
  const files = contracts.map((contract) => {
    const { contractName, sourceName, abi } = contract;
    const path = join("artifacts", sourceName, `${contractName}.json`);
    write(path, JSON.stringify(contract));
    const constant = `${contractName.replace(/^[A-Z][0-9]?/, (first) => first.toLowerCase())}Abi`;
    constants.push(`export const ${constant} = ${JSON.stringify(abi)};\n`);
    types.push(`export declare const ${constant}: ${typeOf(abi)};\n`);
    return join(FOLDER, path);
  });
  write("abi.js", constants.join(""));
  write("abi.d.ts", types.join(""));
  for (const [id, buildInfo] of buildInfos) write(`artifacts/build-info/${id}.json`, JSON.stringify(buildInfo));
  return files;
}

/** Returns the literal type of a JSON value. */
function typeOf(value: unknown): string {
  if (Array.isArray(value)) return `readonly [${value.map(typeOf).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  return `{ ${Object.entries(value)
    .map(([key, field]) => `readonly ${key}: ${typeOf(field)}`)
    .join("; ")} }`;
}

/** Bundles the programs with their dependencies, so that users of the SDK do not have to install them. */
async function bundlePrograms(external: readonly string[]): Promise<void> {
  const bundle = await rolldown({
    input: Object.fromEntries(PROGRAMS.map((name) => [name, join(ROOT, `${name}.ts`)])),
    platform: "node",
    external: (id) => [...external, ...UNUSED].some((name) => id === name || id.startsWith(`${name}/`)),
    // The dashboard calls `eval` only if it is not told where its files are.
    checks: { eval: false },
    plugins: [withFiles],
  });
  const { output } = await bundle.write({
    dir: FOLDER,
    format: "esm",
    entryFileNames: "[name].js",
    chunkFileNames: "src/command/[name].js",
  });
  await bundle.close();
  const modules = output.flatMap((file) => (file.type === "chunk" ? file.moduleIds : []));
  write("third-party-licenses.txt", licenses(modules));
}

const RELATIVE_URL = /new URL\((["`])(\.[^"`]*)\1, import\.meta\.url\)/g;
/** Stands for the URL of `dist` until it is known which chunk a module has ended up in. */
const DIST_URL = "__CREMA_DIST_URL__";

/** Keeps the paths of files valid in any chunk, and also bundles the child processes that such paths name. */
const withFiles: Plugin = {
  name: "with-files",
  transform(code, id) {
    if (!id.startsWith(ROOT) || id.includes("node_modules", ROOT.length)) return null;
    return code.replace(RELATIVE_URL, (_, quote: string, path: string) => {
      const source = join(dirname(id), path);
      const fileName = relative(ROOT, source).replace(/\.ts$/, ".js") + (path.endsWith("/") ? "/" : "");
      if (isProgram(source)) this.emitFile({ type: "chunk", id: source, fileName });
      return `new URL(${quote}${fileName}${quote}, ${DIST_URL})`;
    });
  },
  renderChunk(code, { fileName }) {
    return code.replaceAll(DIST_URL, `new URL("${relative(dirname(fileName), ".")}/", import.meta.url)`);
  },
};

/** The licences of the packages that are in the bundle. */
function licenses(modules: readonly string[]): string {
  const packages = new Set(modules.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []));
  const texts = [...packages].sort().map((path) => {
    const { name, version, license } = JSON.parse(readFileSync(join(path, "package.json"), "utf8")) as Repository;
    const file = readdirSync(path)
      .sort()
      .find((each) => /^(licen[cs]e|copying)/i.test(each));
    const text = file === undefined ? "" : `\n\n${readFileSync(join(path, file), "utf8").trim()}`;
    return `${String(name)} ${String(version)} (${String(license)})${text}\n`;
  });
  return texts.join(`\n${"-".repeat(80)}\n\n`);
}

function write(path: string, text: string): void {
  const file = join(FOLDER, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

if (process.argv[2] === "postpack") postpack();
else await prepack({ isFromGit: process.argv[2] === "git" });
