import { isBuiltin } from "node:module";

import type { Command } from "commander";

import { NODE_FIELDS, readNodeConfig } from "../node/setup/nodeConfig.ts";
import { addSettings, sourcesOf } from "../program/options.ts";
import { ConfigError } from "../runtime/configError.ts";
import { runNode } from "./runNode.ts";

/** `crema run` and `crema observer run`. */
export function addRun(program: Command): void {
  addNode(program.command("run").description("run a validator"), "validator");
  const observer = program.command("observer").description("follow the network without a voting key");
  addNode(observer.command("run").description("run a node that verifies, stores and serves every block"), "observer");
}

function addNode(command: Command, role: "validator" | "observer"): void {
  addSettings(command, NODE_FIELDS).action(async (options: Record<string, string>) => {
    if (!isBuiltin("node:sqlite")) {
      throw new ConfigError([
        `a node requires Node.js 22.13 or newer for its database, but this is ${process.versions.node}`,
      ]);
    }
    await runNode(readNodeConfig(sourcesOf(options)), role);
  });
}
