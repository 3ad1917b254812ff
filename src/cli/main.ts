#!/usr/bin/env node
import { useCompileCache } from "../runtime/compileCache.ts";

useCompileCache();
const { reportFailure } = await import("../program/failure.ts");
try {
  const { createProgram } = await import("./program.ts");
  await createProgram().parseAsync();
} catch (error) {
  reportFailure(error);
}
