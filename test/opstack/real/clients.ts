import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";

import { executionClientOf } from "../../../localnet/opStack/binaries.ts";
import type { Binaries } from "../../../localnet/options.ts";

/** Identifies a binary. One that was built from source reports a placeholder as its version. */
export interface Build {
  readonly version: string;
  /** The commit that Go recorded in the binary, if it did. */
  readonly commit: string | null;
  readonly sha256: string;
}

const REVISION = "build\tvcs.revision=";
const COMMIT_DIGITS = 40;

/** The programs that a run uses, by name. */
export async function buildsOf(binaries: Binaries): Promise<Readonly<Record<string, Build>>> {
  const client = executionClientOf(binaries);
  const paths = { "op-node": binaries.opNode, [client.name]: client.command, "op-batcher": binaries.opBatcher };
  const builds: Record<string, Build> = {};
  for (const [name, path] of Object.entries(paths)) if (path !== undefined) builds[name] = await buildOf(path);
  return builds;
}

async function buildOf(path: string): Promise<Build> {
  const [{ stdout }, bytes] = await Promise.all([promisify(execFile)(path, ["--version"]), readFile(path)]);
  const at = bytes.indexOf(REVISION);
  const start = at + REVISION.length;
  return {
    version: stdout.trim().split("\n")[0] ?? "",
    commit: at < 0 ? null : bytes.toString("latin1", start, start + COMMIT_DIGITS),
    sha256: createHash("sha256").update(bytes).digest("hex"),
  };
}
