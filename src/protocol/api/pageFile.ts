import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

import { keccakHash } from "../../base/crypto/hash.ts";
import type { Page } from "../../base/http/page.ts";

/** Reads a page built by `page/build.ts`, or returns undefined if it has not been built. */
export function readPage(name: "index.html" | "wallet.html"): Page | undefined {
  const file = fileURLToPath(new URL(`../../../page/dist/${name}`, import.meta.url));
  if (!existsSync(file)) return undefined;
  const plain = readFileSync(file);
  let gzipped: Buffer | undefined;
  return {
    plain,
    // Compressing would delay the start, and many gateways never serve the page.
    get gzipped(): Buffer {
      return (gzipped ??= gzipSync(plain, { level: 9 }));
    },
    tag: `"${keccakHash(plain)}"`,
  };
}
