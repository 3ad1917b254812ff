import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";

import { expect, it } from "vitest";

const SDK = fileURLToPath(new URL("../../src/sdk/index.ts", import.meta.url));
/** The packages allowed in a browser bundle. */
const PACKAGES = ["@noble/", "ethers", "zod"];

/** The SDK's transitive runtime imports. `import type` is erased, so it is not followed. */
function imports(file: string, seen = new Set<string>()): Set<string> {
  if (seen.has(file)) return seen;
  seen.add(file);
  const text = readFileSync(file, "utf8");
  const atStart = text.matchAll(/^(?:import|export)\s(?!type\s)[^;]*?\bfrom\s+"([^"]+)";/gms);
  const later = text.matchAll(/\bimport\("([^"]+)"\)/g);
  for (const [, specifier = ""] of [...atStart, ...later]) {
    if (specifier.startsWith(".")) imports(resolve(dirname(file), specifier), seen);
    else seen.add(specifier);
  }
  return seen;
}

it("the SDK runs in browsers: it imports no Node modules and only portable packages", () => {
  const specifiers = [...imports(SDK)].filter((name) => !name.startsWith("/"));
  expect(specifiers.length).toBeGreaterThan(3);
  expect(specifiers.filter((name) => !PACKAGES.some((allowed) => name.startsWith(allowed)))).toEqual([]);
});
