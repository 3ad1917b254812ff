import * as module from "node:module";
import { fileURLToPath } from "node:url";

/**
 * Caches compiled code on disk, which halves the next startup time. Call this before importing the program. The cache
 * lives inside the project, because anyone who can write to it can run code in this process.
 */
export function useCompileCache(): void {
  // Node 20 has no compile cache.
  if (!("enableCompileCache" in module)) return;
  module.enableCompileCache(fileURLToPath(new URL("../../../node_modules/.cache/node", import.meta.url)));
}
