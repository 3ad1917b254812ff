#!/usr/bin/env node
import { tuneHeapOfService } from "../base/program/heap.ts";
import { findBundledNode, followLauncher, isNodeNewEnough, relaunch } from "../base/program/newerNode.ts";
import { useCompileCache } from "../base/runtime/compileCache.ts";

/** The other commands make do with Node 20 if there is no newer one. */
const NEED_NEWER_NODE = ["run", "observer", "dev", "relayer", "deploy"];
const NODES = ["run", "observer"];
const HAVE_OWN_FAILURES = ["dev", "relayer", "deploy"];

followLauncher();
const name = process.argv[2] ?? "";
if (NODES.includes(name)) tuneHeapOfService();
useCompileCache();
const node = isNodeNewEnough() ? process.execPath : findBundledNode();
if (typeof node === "string" && !isNodeNewEnough()) await relaunch(node);

const { runProgram } = await import("../base/program/runProgram.ts");
const { loadProgram } = await import("./loadProgram.ts");
const program = (await loadProgram(name)) ?? (await import("./program.ts")).createProgram();
const failures = HAVE_OWN_FAILURES.includes(name) ? (await import("./commands/programs.ts")).FAILURES : undefined;
if (typeof node !== "string" && NEED_NEWER_NODE.includes(name)) {
  // A hook lets `--help` and `--version` work all the same.
  program.hook("preAction", () => Promise.reject(node));
}
await runProgram(program, failures?.get(name));
