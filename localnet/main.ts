import { useCompileCache } from "../src/base/runtime/compileCache.ts";

useCompileCache();
const { runProgram } = await import("../src/base/program/runProgram.ts");
const { createLocalnetCommand, LOCALNET_FAILURES } = await import("./program.ts");
await runProgram(createLocalnetCommand(), LOCALNET_FAILURES);
