import { runProgram } from "../src/base/program/runProgram.ts";
import { createLocalnetCommand, LOCALNET_FAILURES } from "./program.ts";

await runProgram(createLocalnetCommand(), LOCALNET_FAILURES);
