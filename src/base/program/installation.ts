/** Where this copy of the code is, and how its user starts it. It is either a checkout or the npm package. */
import { existsSync, readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The package has only JavaScript, and a checkout has only TypeScript. */
export const IS_PACKAGE = import.meta.url.endsWith(".js");

/** The root of a checkout, or the package's `dist`, which has the same layout. */
export const ROOT = dirname(fileURLToPath(new URL("../../../package.json", import.meta.url)));

/** The programs that are started by their path. The package has a file for each. */
export const PROGRAMS = [
  "src/cli/main",
  "relayer/main",
  "localnet/swaps/sequencer",
  "localnet/swaps/taker",
  "scripts/swap",
] as const;

/** Returns the file to pass to Node. `src/cli/main` switches to a newer Node if it needs one. */
export function programFile(name: (typeof PROGRAMS)[number]): string {
  return join(ROOT, `${name}.${IS_PACKAGE ? "js" : "ts"}`);
}

export function readVersion(): string {
  const manifest: unknown = JSON.parse(readFileSync(join(ROOT, IS_PACKAGE ? ".." : ".", "package.json"), "utf8"));
  const hasVersion = typeof manifest === "object" && manifest !== null && "version" in manifest;
  return hasVersion ? String(manifest.version) : "unknown";
}

/** Returns what the user types to run `crema`, for hints that they can copy. */
export function cremaCommand(): string {
  if (!IS_PACKAGE) return "npm run crema --";
  // npm adds its own folders to the PATH of this process, but the user's shell does not have them.
  const folders = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => !folder.includes("node_modules"));
  return folders.some((folder) => existsSync(join(folder, "crema"))) ? "crema" : "npx crema";
}
