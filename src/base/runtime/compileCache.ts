import * as module from "node:module";
import { fileURLToPath } from "node:url";

import { setBackgroundTimer } from "./backgroundTimer.ts";

/** By then, a service has loaded its code. */
const FLUSH_MS = 5_000;

/**
 * Caches compiled code on disk, which halves the next startup time. Call this before importing the program. The cache
 * lives inside the project, because anyone who can write to it can run code in this process.
 */
export function useCompileCache(): void {
  // Node 20 has no compile cache.
  if (!("enableCompileCache" in module)) return;
  module.enableCompileCache(fileURLToPath(new URL("../../../node_modules/.cache/node", import.meta.url)));
  // Node writes the cache only at a clean exit, so a service that is killed would never help the next start.
  if ("flushCompileCache" in module) setBackgroundTimer(FLUSH_MS, module.flushCompileCache);
}
