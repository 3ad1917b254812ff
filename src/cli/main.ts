#!/usr/bin/env node
import { findBundledNode, followLauncher, isNodeNewEnough, relaunch } from "../base/program/newerNode.ts";
import { useCompileCache } from "../base/runtime/compileCache.ts";

/** The other commands make do with Node 20 if there is no newer one. */
const NEED_NEWER_NODE = ["run", "observer", "dev", "relayer", "deploy"];

followLauncher();
useCompileCache();
const name = process.argv[2] ?? "";
const node = isNodeNewEnough() ? process.execPath : findBundledNode();
if (typeof node === "string" && !isNodeNewEnough()) await relaunch(node);

const { runProgram } = await import("../base/program/runProgram.ts");
const { createProgram } = await import("./program.ts");
const { FAILURES } = await import("./commands/programs.ts");
const program = createProgram();
if (typeof node !== "string" && NEED_NEWER_NODE.includes(name)) {
  // A hook lets `--help` and `--version` work all the same.
  program.hook("preAction", () => Promise.reject(node));
}
await runProgram(program, FAILURES.get(name));
