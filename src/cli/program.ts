import type { Command } from "commander";

import { addChecks, addHealth, addMembers, addStatus } from "./commands/checks.ts";
import { addKeygen, addKeys } from "./commands/keys.ts";
import { addLease } from "./commands/lease.ts";
import { addMarketMaker } from "./commands/marketMaker.ts";
import { addL1Snapshot, addResume, addRun, addSigner } from "./commands/node.ts";
import { addOpOrder, addOpTags } from "./commands/opProxies.ts";
import { addOpSidecar } from "./commands/opSidecar.ts";
import { addOpSigner } from "./commands/opSigner.ts";
import { addDeploy, addDev, addRelayer, addVersion } from "./commands/programs.ts";
import { addRetire } from "./commands/retire.ts";
import { addFollow, addProve, addSubmit } from "./commands/shell.ts";
import { addCommittee, addStake } from "./commands/stake.ts";
import { addUpgrade } from "./commands/upgrade.ts";
import { addRegister, addSeat, addValidator } from "./commands/validator.ts";
import { addExamples } from "./examples.ts";
import { createRoot } from "./loadProgram.ts";

/** Defines every command of `crema`. To run just one, `loadProgram` is faster. */
export function createProgram(): Command {
  const program = createRoot();

  const groups = {
    "Networks:": [addDev, addRelayer, addDeploy],
    "Transactions:": [addSubmit, addFollow, addProve],
    "Validators:": [
      addKeygen,
      addRegister,
      addSeat,
      addValidator,
      addRun,
      addKeys,
      addSigner,
      addUpgrade,
      addResume,
      addRetire,
      addL1Snapshot,
    ],
    "Stake:": [addStake, addCommittee],
    "Bandwidth:": [addLease],
    "OP Stack chains:": [addOpSidecar, addOpOrder, addOpTags, addOpSigner],
    "Swaps:": [addMarketMaker],
    "Checks:": [addStatus, addHealth, addMembers, addChecks, addVersion],
  };
  for (const [heading, commands] of Object.entries(groups)) {
    program.commandsGroup(heading);
    for (const add of commands) add(program);
  }
  addExamples(program);
  return program;
}
