import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";

import { git, Installation } from "./installation.ts";

export const RELEASE = "f0dc99736fbe99e085ed46a2851572259e789691";
const NAME = RELEASE.slice(0, 8);

/** Opens the copy that CREMA_RELEASED names. Without that setting, the first run installs one in the user's cache. */
export function openRelease(repository: string): Installation {
  const given = process.env["CREMA_RELEASED"] ?? "";
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const folder = given === "" ? join(cache, "crema", `release-${NAME}`) : resolve(given);
  if (given === "" && !existsSync(folder)) install(repository, folder);
  const fault = faultOf(folder);
  if (fault === undefined) return new Installation("the release", folder);
  const remedy = given === "" ? "delete it, and it will be installed again" : "correct or unset CREMA_RELEASED";
  throw new Error(`${folder} ${fault}: ${remedy}`);
}

function faultOf(folder: string): string | undefined {
  if (!existsSync(join(folder, ".git"))) return "is not a git checkout";
  if (git(folder, "rev-parse", "HEAD") !== RELEASE) return `is not at commit ${NAME}`;
  if (git(folder, "status", "--porcelain", "--untracked-files=no") !== "") return "has changes";
  return existsSync(join(folder, "node_modules")) ? undefined : "has not been installed with `npm ci`";
}

function install(repository: string, folder: string): void {
  try {
    git(repository, "cat-file", "-e", `${RELEASE}^{commit}`);
  } catch {
    throw new Error(
      `commit ${NAME} is not in this repository's history. In a shallow clone, run \`git fetch --unshallow\`. ` +
        "Or set CREMA_RELEASED to an installed checkout of that commit.",
    );
  }
  console.log(`installing commit ${NAME} in ${folder}`);
  mkdirSync(dirname(folder), { recursive: true });
  // The folder only gets its name once it is complete, so an interrupted run leaves no broken copy.
  const unfinished = mkdtempSync(`${folder}.unfinished-`);
  try {
    git(repository, "clone", "--quiet", "--no-checkout", ".", unfinished);
    git(unfinished, "checkout", "--quiet", "--detach", RELEASE);
    execFileSync("npm", ["ci", "--no-audit", "--no-fund"], { cwd: unfinished, stdio: ["ignore", "ignore", "inherit"] });
    if (!existsSync(folder)) renameSync(unfinished, folder);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
}
