/**
 * `npm test` and `npm run test:system`. The compiler uses one core and takes more than a minute in a fresh clone, so the
 * tests that do not need it run at the same time.
 */
import { join } from "node:path";

import { z } from "zod";

import { isCurrent } from "../deploy/compiled.ts";
import { setExitCode } from "../src/base/program/exit.ts";
import { onSignals, TERMINAL_SIGNALS } from "../src/base/program/signals.ts";
import { runStages, type Stage, type Step } from "./lanes.ts";
import { findTestFiles, type Group, type TestFile } from "./tiers.ts";

const ROOT = join(import.meta.dirname, "..");
const HARDHAT = "node_modules/hardhat/dist/src/cli.js";
const VITEST = "node_modules/vitest/vitest.mjs";

const tier = z.enum(["fast", "system"]).parse(process.argv[2]);
const isInTier = ({ group, hasCampaign }: TestFile): boolean =>
  tier === "fast" ? group !== "system" : group === "system" || hasCampaign;
const files = findTestFiles().filter(isInTier);

function pathsIn(...groups: readonly Group[]): readonly string[] {
  return files.filter(({ group }) => groups.includes(group)).map(({ path }) => path);
}

const compile: Step = {
  name: "compile the contracts",
  args: ["deploy/build.ts"],
  env: { NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --import=${import.meta.resolve("./fasterSolc.ts")}` },
  isBuild: true,
};
const buildPage: Step = { name: "build the page", args: ["page/build.ts"], isBuild: true };
const mocha: Step = {
  name: "contract tests",
  args: [HARDHAT, "test", "mocha", "--no-compile", ...pathsIn("contracts")],
};

function vitest(name: string, ...groups: readonly Group[]): Step {
  return { name, args: [VITEST, "run", ...pathsIn(...groups)] };
}

function plan(): readonly Stage[] {
  if (tier === "system") {
    return [
      [[compile, buildPage]],
      [[vitest("system tests and campaigns", "system", "unit", "evm", "mocked")], [mocha]],
    ];
  }
  const withoutCompiler = [buildPage, vitest("one network", "network"), vitest("unit tests", "unit", "mocked")];
  const withCompiler = [mocha, vitest("unit tests on Hardhat's EVM", "evm")];
  // The tests read contracts/compiled, which the compiler replaces if a contract has changed.
  return isCurrent() ? [[withoutCompiler, [compile, ...withCompiler]]] : [[[compile]], [withoutCompiler, withCompiler]];
}

const interruption = new AbortController();
onSignals(TERMINAL_SIGNALS, () => interruption.abort());

const exitCode = await runStages(plan(), {
  cwd: ROOT,
  env: {
    NODE_COMPILE_CACHE: join(ROOT, "node_modules/.cache/node"),
    ...process.env,
    ...(tier === "system" && { CREMA_CAMPAIGNS: "full" }),
  },
  signal: interruption.signal,
  print: (text) => console.log(text),
  ...(!process.stdout.isTTY && { show: (text: string) => void process.stdout.write(text) }),
});
setExitCode(exitCode);
