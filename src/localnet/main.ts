import { runProgram } from "../program/runProgram.ts";
import { createLocalnetCommand, LOCALNET_FAILURES } from "./program.ts";

await runProgram(createLocalnetCommand(), LOCALNET_FAILURES);
