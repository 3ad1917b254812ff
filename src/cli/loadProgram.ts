import { Command } from "commander";

import { withVersion } from "../base/program/version.ts";
import { addExamples } from "./examples.ts";

type Add = (program: Command) => void;

/** Where each command is defined. Even a definition imports its settings' parsers, and the libraries that they use. */
export const DEFINITIONS: ReadonlyMap<string, () => Promise<Add>> = new Map([
  ["genesis", async () => (await import("./commands/checks.ts")).addChecks],
  ["config", async () => (await import("./commands/checks.ts")).addChecks],
  ["health", async () => (await import("./commands/checks.ts")).addHealth],
  ["members", async () => (await import("./commands/checks.ts")).addMembers],
  ["status", async () => (await import("./commands/checks.ts")).addStatus],
  ["keygen", async () => (await import("./commands/keys.ts")).addKeygen],
  ["keys", async () => (await import("./commands/keys.ts")).addKeys],
  ["lease", async () => (await import("./commands/lease.ts")).addLease],
  ["market-maker", async () => (await import("./commands/marketMaker.ts")).addMarketMaker],
  ["l1-snapshot", async () => (await import("./commands/node.ts")).addL1Snapshot],
  ["resume", async () => (await import("./commands/node.ts")).addResume],
  ["run", async () => (await import("./commands/node.ts")).addRun],
  ["observer", async () => (await import("./commands/node.ts")).addRun],
  ["signer", async () => (await import("./commands/node.ts")).addSigner],
  ["op-order", async () => (await import("./commands/opProxies.ts")).addOpOrder],
  ["op-tags", async () => (await import("./commands/opProxies.ts")).addOpTags],
  ["op-sidecar", async () => (await import("./commands/opSidecar.ts")).addOpSidecar],
  ["op-signer", async () => (await import("./commands/opSigner.ts")).addOpSigner],
  ["deploy", async () => (await import("./commands/programs.ts")).addDeploy],
  ["dev", async () => (await import("./commands/programs.ts")).addDev],
  ["relayer", async () => (await import("./commands/programs.ts")).addRelayer],
  ["version", async () => (await import("./commands/programs.ts")).addVersion],
  ["retire", async () => (await import("./commands/retire.ts")).addRetire],
  ["follow", async () => (await import("./commands/shell.ts")).addFollow],
  ["prove", async () => (await import("./commands/shell.ts")).addProve],
  ["submit", async () => (await import("./commands/shell.ts")).addSubmit],
  ["rotate", async () => (await import("./commands/stake.ts")).addCommittee],
  ["settle", async () => (await import("./commands/stake.ts")).addCommittee],
  ["seats", async () => (await import("./commands/stake.ts")).addCommittee],
  ["stake", async () => (await import("./commands/stake.ts")).addStake],
  ["upgrade", async () => (await import("./commands/upgrade.ts")).addUpgrade],
  ["register", async () => (await import("./commands/validator.ts")).addRegister],
  ["seat", async () => (await import("./commands/validator.ts")).addSeat],
  ["validator", async () => (await import("./commands/validator.ts")).addValidator],
]);

/** The `crema` command without its subcommands. */
export function createRoot(): Command {
  return withVersion(new Command("crema"))
    .description("decentralized confirmation and sequencing layer for Ethereum L2 chains")
    .showHelpAfterError("--help shows all options");
}

/** Returns a program with only the command of that name, or undefined if there is no such command. */
export async function loadProgram(name: string): Promise<Command | undefined> {
  const add = await DEFINITIONS.get(name)?.();
  if (add === undefined) return undefined;
  const program = createRoot();
  add(program);
  addExamples(program);
  return program;
}
