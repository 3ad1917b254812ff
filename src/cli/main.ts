#!/usr/bin/env node
import { useCompileCache } from "../base/runtime/compileCache.ts";

useCompileCache();
const { runProgram } = await import("../base/program/runProgram.ts");
const { createProgram } = await import("./program.ts");
await runProgram(createProgram());
