// Runs after `npm ci` and `npm install` in a checkout, under the system's Node.
//
// Hardhat needs Node >= 22.13. The project ships a current Node as an optional platform package, and this script
//  1. links it into node_modules/.bin, so that every `npm run` and `npx` uses it;
//  2. repeats the install once under that Node if npm left out Hardhat's native binding: npm skips optional packages
//     whose `engines` field excludes the Node version that runs npm;
//  3. loads the project's programs once.
//
// npm also runs it in the temporary clone of a git dependency. There, it builds the package, which needs no Hardhat.
// In the installed package, it only keeps the bundled Node from replacing the user's own.
//
// If the bundled Node is on the PATH but cannot run, package.json falls back on the one that runs npm.
import { spawnSync } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { join, relative } from "node:path";

const root = process.cwd();
const NODE_PACKAGES = [`node-${process.platform}-${process.arch}`, `node-bin-${process.platform}-${process.arch}`];

function projectNode() {
  return NODE_PACKAGES.map((name) => join(root, "node_modules", name, "bin", "node")).find(existsSync);
}

function linkProjectNode() {
  const target = projectNode();
  if (target === undefined || process.platform === "win32") return target;
  const bin = join(root, "node_modules", ".bin");
  const link = join(bin, "node");
  mkdirSync(bin, { recursive: true });
  if (lstatSync(link, { throwIfNoEntry: false }) !== undefined) rmSync(link);
  symlinkSync(relative(bin, target), link);
  return target;
}

/** Without this check, a Node that cannot run would look like a missing binding. */
function exitUnlessRuns(node) {
  const { status, stderr, error } = spawnSync(node, ["--version"], { encoding: "utf8" });
  if (status === 0) return;
  const reason = error?.message ?? stderr.trim();
  console.error(`crema: the bundled Node (${node}) does not run on this machine: ${reason}`);
  if (reason.includes("libatomic")) {
    console.error("Install libatomic1 (Debian, Ubuntu) or libatomic (Fedora, RHEL), and try again.");
  }
  process.exit(1);
}

function bindingLoads(node) {
  return spawnSync(node, ["-e", "require('@nomicfoundation/edr')"], { cwd: root, stdio: "ignore" }).status === 0;
}

function buildPackage() {
  const node = process.features.typescript ? process.execPath : (projectNode() ?? process.execPath);
  exitUnlessRuns(node);
  for (const args of [["page/build.ts"], ["scripts/package.ts", "git"]]) {
    if (spawnSync(node, args, { cwd: root, stdio: "inherit" }).status !== 0) process.exit(1);
  }
}

/** npm links the bundled Node into node_modules/.bin, where all of the user's own scripts would run on it. */
function unlinkBundledNode() {
  for (const project of [root, join(root, "..", "..")]) {
    const link = join(project, "node_modules", ".bin", "node");
    const name = NODE_PACKAGES.find(
      (each) => existsSync(link) && realpathSync(link).endsWith(join(each, "bin", "node")),
    );
    if (name !== undefined && (project === root || !dependsOn(project, name))) rmSync(link);
  }
}

function dependsOn(project, name) {
  const file = join(project, "package.json");
  if (!existsSync(file)) return false;
  const { dependencies, devDependencies, optionalDependencies } = JSON.parse(readFileSync(file, "utf8").trim());
  const all = { ...dependencies, ...devDependencies, ...optionalDependencies };
  return name in all || "node" in all;
}

if (existsSync(join(root, "dist")) && !existsSync(join(root, "src"))) {
  unlinkBundledNode();
} else if (process.env._PACOTE_NO_PREPARE_ !== undefined) {
  // npm sets this variable only while it prepares a git dependency.
  buildPackage();
} else if (process.env.CREMA_REINSTALL === undefined) {
  const node = linkProjectNode() ?? process.execPath;
  exitUnlessRuns(node);
  if (!bindingLoads(node)) {
    const npm = process.env.npm_execpath;
    const result = spawnSync(node, [npm, "install", "--no-save", "--ignore-scripts", "--no-audit", "--no-fund"], {
      cwd: root,
      stdio: "inherit",
      env: { ...process.env, CREMA_REINSTALL: "1" },
    });
    linkProjectNode();
    if (result.status !== 0 || !bindingLoads(node)) {
      console.error("crema: Hardhat's native binding (@nomicfoundation/edr) could not be installed for this platform");
      process.exit(1);
    }
  }
  // Warm Node's compile cache, so that the first `npm start` is as fast as later ones.
  for (const program of ["src/cli/main.ts", "relayer/main.ts"]) {
    if (existsSync(join(root, program))) spawnSync(node, [program, "--help"], { cwd: root, stdio: "ignore" });
  }
}
