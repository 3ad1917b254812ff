import { runProgram } from "../src/base/program/runProgram.ts";
import { createDeployCommand, DEPLOY_FAILURES } from "./program.ts";

await runProgram(createDeployCommand(), DEPLOY_FAILURES);
