import { useCompileCache } from "../src/runtime/compileCache.ts";

useCompileCache();
const { runProgram } = await import("../src/program/runProgram.ts");
const { createRelayerCommand, RELAYER_FAILURES } = await import("./program.ts");
await runProgram(createRelayerCommand(), RELAYER_FAILURES);
