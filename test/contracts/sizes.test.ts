import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";

import { expect } from "chai";
import { describe, it } from "mocha";

/** EIP-170 limits code to 24,576 bytes. The margin leaves room for a fix. */
const CODE_BYTES_MAX = 24_576 - 1_024;
/** A library with only internal functions compiles to a stub shorter than this. */
const LIBRARY_BYTES = 100;
const ARTIFACTS = new URL("../../artifacts/contracts/", import.meta.url).pathname;

/** Returns the code size of each deployed contract except the test contracts, largest first. */
function sizes(): [name: string, bytes: number][] {
  return readdirSync(ARTIFACTS, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".json") && !path.startsWith("test/") && !path.startsWith("interfaces/"))
    .map((path): [string, number] => {
      const artifact = JSON.parse(readFileSync(join(ARTIFACTS, path), "utf8")) as { deployedBytecode?: string };
      return [basename(path, ".json"), ((artifact.deployedBytecode ?? "0x").length - 2) / 2];
    })
    .filter(([, bytes]) => bytes > LIBRARY_BYTES)
    .sort(([, a], [, b]) => b - a);
}

describe("contract sizes", () => {
  for (const [name, bytes] of sizes()) {
    it(`${name} has ${bytes.toLocaleString("en")} bytes, at least 1 kB below the limit of EIP-170`, () => {
      expect(bytes).to.be.at.most(CODE_BYTES_MAX);
    });
  }
});
