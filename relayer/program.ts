import { Command } from "commander";

import { describeWithStack } from "../src/base/program/failure.ts";
import { addSettings, sourcesOf, type Flags } from "../src/base/program/options.ts";
import type { FailureStyle } from "../src/base/program/runProgram.ts";
import { withVersion } from "../src/base/program/version.ts";
import type * as Actions from "./actions.ts";
import { readRelayerConfig, TABLE, type RelayerConfig } from "./config.ts";

export const RELAYER_FAILURES: Partial<FailureStyle> = { describe: describeWithStack, exitsAtOnce: true };

/** These secrets must not appear in the process list. */
const NEVER_A_FLAG = ["key", "redisUrl"];

/** Defines the relayer's command line. */
export function createRelayerCommand(name = "crema-relayer"): Command {
  const program = withVersion(new Command(name)).description(
    "posts final blocks to L1, and does the housekeeping that L1 needs",
  );
  addCommand(program, "run", "run until SIGTERM", (actions, config, { dryRun }) =>
    dryRun === true ? actions.printDryRun(config) : actions.run(config, process.env["PATH"] ?? ""),
  ).option("--dry-run", "print what the relayer would send now, send nothing, and exit");

  const group = program.command("config").description("check or print the configuration");
  addCommand(group, "check", "check all settings; exit code 2 if something is wrong", (actions, config) =>
    actions.check(config),
  );
  addCommand(group, "print", "print all settings except secrets", (actions, config) => actions.printConfig(config));

  addCommand(program, "status", "print the status of the running relayer", (actions, config, flags) =>
    actions.showStatus(config, flags),
  ).option("--json", "print JSON, even on a terminal");
  addCommand(program, "retry", "retry failed jobs and reverted transactions", (actions, config) =>
    actions.ask(config, "POST", "/admin/retry"),
  );
  addCommand(program, "advance", "post the newest block now", (actions, config, { chain }) => {
    const query = typeof chain === "string" ? `?chain=${encodeURIComponent(chain)}` : "";
    return actions.ask(config, "POST", `/admin/advance${query}`);
  }).option("--chain <id>", "post only to this chain");
  addCommand(program, "drain", "stop accepting new work and finish pending transactions", (actions, config, { off }) =>
    actions.ask(config, "POST", `/admin/drain?on=${String(off !== true)}`),
  ).option("--off", "start accepting work again");
  return program;
}

/** Adds a command that accepts the settings as flags. Its code is loaded only once the settings are known to be valid. */
function addCommand(
  parent: Command,
  name: string,
  description: string,
  act: (actions: typeof Actions, config: RelayerConfig, flags: Flags) => Promise<void> | void,
): Command {
  const command = addSettings(parent.command(name).description(description), TABLE, NEVER_A_FLAG);
  return command.action(async (flags: Flags) => {
    const config = readRelayerConfig(sourcesOf(flags));
    await act(await import("./actions.ts"), config, flags);
  });
}
