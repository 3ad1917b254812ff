import { Command } from "commander";

import { addChecks } from "./check.ts";
import { addExamples } from "./examples.ts";
import { addHealth, addMembers } from "./health.ts";
import { addKeygen } from "./keygen.ts";
import { addKeys } from "./keys.ts";
import { addL1Snapshot } from "./l1Snapshot.ts";
import { addMarketMaker } from "./marketMaker.ts";
import { addOpOrder, addOpTags } from "./opOrder.ts";
import { addOpSidecar } from "./opSidecar.ts";
import { addOpSigner } from "./opSigner.ts";
import { addResume } from "./resume.ts";
import { addRun } from "./run.ts";
import { addSigner } from "./signer.ts";
import { addCommittee } from "./staking/committee.ts";
import { addRegister } from "./staking/register.ts";
import { addSeat } from "./staking/seat.ts";
import { addStake } from "./staking/stake.ts";
import { addValidator } from "./staking/validator.ts";
import { addStatus } from "./status.ts";

export function createProgram(): Command {
  const program = new Command("crema")
    .description("decentralized confirmation and sequencing layer for Ethereum L2 chains")
    .showHelpAfterError("--help shows all options");

  const groups = {
    "Validators:": [
      addKeygen,
      addRegister,
      addSeat,
      addValidator,
      addRun,
      addKeys,
      addSigner,
      addResume,
      addL1Snapshot,
    ],
    "Stake:": [addStake, addCommittee],
    "OP Stack chains:": [addOpSidecar, addOpOrder, addOpTags, addOpSigner],
    "Swaps:": [addMarketMaker],
    "Checks:": [addStatus, addHealth, addMembers, addChecks],
  };
  for (const [heading, commands] of Object.entries(groups)) {
    program.commandsGroup(heading);
    for (const add of commands) add(program);
  }
  addExamples(program);
  return program;
}
