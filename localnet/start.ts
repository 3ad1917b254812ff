import { runProgram } from "../src/base/program/runProgram.ts";
import { createLocalnetCommand, LOCALNET_FAILURES } from "./program.ts";

// The command imports the rest on demand. In a bundle, the rest may need this module, so this one must finish first.
void runProgram(createLocalnetCommand(), LOCALNET_FAILURES);
