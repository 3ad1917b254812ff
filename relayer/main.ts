import { useCompileCache } from "../src/base/runtime/compileCache.ts";

useCompileCache();
const { runProgram } = await import("../src/base/program/runProgram.ts");
const { createRelayerCommand, RELAYER_FAILURES } = await import("./program.ts");
await runProgram(createRelayerCommand(), RELAYER_FAILURES);
