/**
 * Builds everything that a release needs in the folder `release`. Building the same commit again produces identical files.
 *
 *   npm run release
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { writeSources } from "../deploy/sources.ts";
import { compiledPath, CONTRACTS } from "../src/l1/contracts.ts";

const ROOT = join(import.meta.dirname, "..");
const RELEASE = join(ROOT, "release");

function run(command: string, ...args: readonly string[]): string {
  return execFileSync(command, args, { cwd: ROOT, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
}

/** Returns the changelog's section for this version, or its unreleased changes. */
function changesIn(version: string): string {
  const sections = readFileSync(join(ROOT, "CHANGELOG.md"), "utf8").split(/^(?=## )/m);
  const section = [`## ${version}`, `## [${version}]`, "## Unreleased"].flatMap(
    (title) => sections.find((each) => each.startsWith(title)) ?? [],
  )[0];
  if (section === undefined) throw new Error(`CHANGELOG.md has no section for ${version}`);
  return `${section.trim()}\n`;
}

function requireCommitted(): void {
  const changed = run("git", "status", "--porcelain").trim();
  if (changed !== "") throw new Error(`a release is built from a commit, and these files differ from it:\n${changed}`);
}

requireCommitted();
// Leftovers from an earlier build must not end up in the release.
for (const path of ["artifacts", "cache", "page/dist", "release"])
  rmSync(join(ROOT, path), { recursive: true, force: true });
run("npm", "run", "--silent", "build");
// `contracts/compiled` is checked in, and must match what the build just produced.
requireCommitted();

const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { version: string };
mkdirSync(join(RELEASE, "abi"), { recursive: true });
run("npm", "pack", "--silent", "--pack-destination", RELEASE);
copyFileSync(join(ROOT, "page/dist/index.html"), join(RELEASE, "crema.html"));
// The container's build context. The image is made from the package, and packing needs the whole source.
const name = `crema-${version}-server`;
run("git", "archive", `--prefix=${name}/`, `--output=${join(RELEASE, `${name}.tar.gz`)}`, "HEAD");
writeSources(
  join(RELEASE, "contracts"),
  CONTRACTS.map((contract) => ({ name: contract })),
);
for (const contract of CONTRACTS) {
  const { abi } = JSON.parse(readFileSync(compiledPath(contract), "utf8")) as { abi: unknown };
  writeFileSync(join(RELEASE, "abi", `${contract}.json`), `${JSON.stringify(abi, null, 2)}\n`);
}
writeFileSync(join(RELEASE, "CHANGES.md"), changesIn(version));

const files = globSync("**/*.*", { cwd: RELEASE }).sort();
const hashOf = (file: string): string =>
  createHash("sha256")
    .update(readFileSync(join(RELEASE, file)))
    .digest("hex");
const sums = files.map((file) => `${hashOf(file)}  ${file}\n`).join("");
writeFileSync(join(RELEASE, "SHA256SUMS"), sums);
process.stdout.write(sums);
