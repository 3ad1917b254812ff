import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, beforeAll, expect, it } from "vitest";

import { BlsUnavailableError, openBls } from "../../../src/node/setup/openBls.ts";

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "crema-bls-"));
});
afterAll(() => rm(directory, { recursive: true }));

async function opening(check: string): Promise<unknown> {
  const path = join(directory, "check.mjs");
  await writeFile(path, check);
  return openBls(path);
}

it("checks a known signature in a child process first", async () => {
  const bls = await openBls();
  expect(bls.publicKey(new Uint8Array(32).fill(1))).toHaveLength(96);
});

it.each([
  ["an instruction that the processor lacks", 'process.kill(process.pid, "SIGILL")', "this processor does not have"],
  ["a crash", 'process.kill(process.pid, "SIGSEGV")', "crashed (SIGSEGV)"],
  ["a missing build", 'import "@chainsafe/blst-for-no-machine"', "Cannot find package"],
  ["a wrong answer", 'throw new Error("a known signature came out wrong")', "came out wrong"],
])("names the cause: %s", async (_, check, cause) => {
  const failure = opening(`${check};\nsetTimeout(() => {}, 10_000);\n`);
  await expect(failure).rejects.toThrow(BlsUnavailableError);
  await expect(failure).rejects.toThrow(cause);
});
