import { appendFileSync, mkdirSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";

import { silentLogger, type Logger } from "../../../src/base/runtime/logger.ts";

/** What a power cut, a bad disk or a careless copy can do to a file. */
export const DAMAGE = {
  emptied: (path) => truncateSync(path, 0),
  zeroed: (path) => writeFileSync(path, Buffer.alloc(Math.max(1, statSync(path).size))),
  truncated: (path) => truncateSync(path, statSync(path).size >> 2),
  "padded with zeros": (path) => appendFileSync(path, Buffer.alloc(512)),
  garbled: (path) => writeFileSync(path, Buffer.alloc(Math.max(1, statSync(path).size), "\x01\xfe garbage", "latin1")),
  missing: (path) => rmSync(path, { recursive: true }),
  "a folder": (path) => {
    rmSync(path, { recursive: true });
    mkdirSync(`${path}/inside`, { recursive: true });
  },
  "a file": (path) => {
    rmSync(path, { recursive: true });
    writeFileSync(path, "x");
  },
} satisfies Record<string, (path: string) => void>;

/** A logger that keeps its warnings. */
export function warningLog(): Logger & { readonly warnings: string[] } {
  const warnings: string[] = [];
  return { ...silentLogger, warnings, warn: (message) => void warnings.push(message) };
}
