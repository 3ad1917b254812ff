import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

import * as z from "zod";

const paths = z.record(z.string(), z.string());
const manifestSchema = z.object({ exports: paths, bin: paths, scripts: paths });

/** The `crema` command, and the programs that users start through an npm script. */
export const PROGRAMS = ["crema", "relayer", "start", "deploy"] as const;
export type ProgramName = (typeof PROGRAMS)[number];

/** A checkout after `npm ci`. Everything in it is found through package.json or git, never by a fixed path. */
export class Installation {
  readonly name: string;
  readonly root: string;
  readonly manifest: z.output<typeof manifestSchema>;
  /** The files that git does not ignore, relative to `root`. */
  readonly files: readonly string[];

  constructor(name: string, root: string) {
    this.name = name;
    this.root = root;
    this.manifest = manifestSchema.parse(JSON.parse(this.read("package.json")));
    const listed = git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0");
    this.files = listed.filter((path) => path !== "" && existsSync(join(root, path)));
  }

  /** The version of Node that this checkout pins. */
  get node(): string {
    const own = join(this.root, "node_modules/.bin/node");
    return existsSync(own) ? own : process.execPath;
  }

  read(path: string): string {
    return readFileSync(join(this.root, path), "utf8");
  }

  /** The file that `bin` names, or else the last one that the npm script passes to Node. */
  entryOf(name: string): string {
    const { bin, scripts } = this.manifest;
    const entry = bin[name] ?? [...(scripts[name] ?? "").matchAll(/node (\S+\.[cm]?[jt]s)/g)].at(-1)?.[1];
    if (entry === undefined) throw new Error(`the package.json of ${this.name} has no program "${name}"`);
    return join(this.root, entry);
  }
}

/** The two sides of every comparison. */
export interface Versions {
  readonly released: Installation;
  readonly current: Installation;
}

export function git(folder: string, ...args: string[]): string {
  return execFileSync("git", ["-C", folder, ...args], { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] }).trim();
}
