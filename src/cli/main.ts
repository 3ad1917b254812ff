#!/usr/bin/env node
import { useCompileCache } from "../runtime/compileCache.ts";

useCompileCache();
const { runProgram } = await import("../program/runProgram.ts");
const { createProgram } = await import("./program.ts");
await runProgram(createProgram());
