import { join } from "node:path";

import { IS_PACKAGE, programFile, ROOT } from "../src/base/program/installation.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import { findBundle } from "./bundleFolder.ts";
import type { Progress } from "./progress.ts";
import { runTool } from "./tools.ts";

/** The files that the validators and the relayer run. */
export interface Programs {
  /** A bundle has only the command `run`. */
  readonly crema: string;
  readonly relayer: string;
}

export const INSTALLED: Programs = { crema: programFile("src/cli/main"), relayer: programFile("relayer/main") };

/** A bundle starts much faster than a checkout's sources do. The package is bundled already. */
export async function bundlePrograms(signal: AbortSignal, progress: Progress): Promise<Programs> {
  if (IS_PACKAGE) return INSTALLED;
  try {
    const folder = findBundle() ?? (await runTool("bundling", [join(ROOT, "scripts", "bundle.ts")], {}, signal)).trim();
    return { crema: join(folder, "crema.mjs"), relayer: join(folder, "relayer.mjs") };
  } catch (error) {
    if (!signal.aborted) progress.note(`Starting from the sources, which is slower, because ${messageOf(error)}`);
    return INSTALLED;
  }
}
