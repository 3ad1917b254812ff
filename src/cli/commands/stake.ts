import type { Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { l1Address, recipientAddress, tokenAmount, whole } from "../../base/program/options.ts";
import { addL1Options, addTransactionAction, addValidatorOption, ID_MAX } from "./sharedOptions.ts";

/** `crema stake`: the commands for delegators. */
export function addStake(program: Command): void {
  const stake = program.command("stake").description("delegate stake to a validator, and get it back");
  addTransactionAction(
    pool(stake.command("delegate").description("stake tokens with a validator")),
    async () => (await import("../staking/stake.ts")).delegate,
  );
  const undelegate = stake
    .command("undelegate")
    .description("unstake tokens; you get a ticket that can be withdrawn after the unbonding period")
    .requiredOption("--validator <number>", "number of the validator", whole(1, ID_MAX))
    .option("--amount <tokens>", "how much, such as 1500.5", tokenAmount)
    .option("--all", "the account's entire stake with this validator");
  addTransactionAction(undelegate, async () => (await import("../staking/stake.ts")).planUndelegate);
  addTransactionAction(
    ticket(stake.command("withdraw").description("pay out a ticket to its owner; anyone can do this")),
    async () => (await import("../staking/stake.ts")).withdraw,
  );
  const transfer = ticket(
    stake.command("transfer-ticket").description("give a ticket to another account; cannot be undone"),
  );
  addTransactionAction(
    transfer.requiredOption(
      "--recipient <address>",
      "the new owner; the address must have its checksum, a mix of capital and small letters",
      recipientAddress,
    ),
    async () => (await import("../staking/stake.ts")).transferTicket,
  );
  addTransactionAction(
    pool(stake.command("reward").description("give tokens to a validator and its delegators")),
    async () => (await import("../staking/stake.ts")).reward,
  );
  addL1Options(
    stake
      .command("show")
      .description("show the stakes and tickets of an account")
      .requiredOption("--owner <address>", "the account", l1Address),
  ).action(lazy(async () => (await import("../staking/stakeView.ts")).showStake));
}

function pool(command: Command): Command {
  return command
    .requiredOption("--validator <number>", "validator number, from `validator list`", whole(1, ID_MAX))
    .requiredOption("--amount <tokens>", "how much, such as 1500.5", tokenAmount);
}

function ticket(command: Command): Command {
  return command.requiredOption("--ticket <number>", "number from `undelegate` or `show`", whole(1, ID_MAX));
}

/** `crema rotate`, `crema settle` and `crema seats`. Anyone can do this for the network; relayers do it automatically. */
export function addCommittee(program: Command): void {
  const rotation = program.command("rotate");
  addTransactionAction(
    rotation.description("create the next committee from the seats; anyone can do this once it is due"),
    async () => (await import("../staking/committee.ts")).rotate,
  );
  const settlement = addValidatorOption(program.command("settle"));
  addTransactionAction(
    settlement.description(
      "apply the penalty of a slashed validator; anyone can do this once the unbonding period is over",
    ),
    async () => (await import("../staking/committee.ts")).settle,
  );
  addL1Options(
    program.command("seats").description("show who has a seat, and when the next committee can be created"),
  ).action(lazy(async () => (await import("../staking/committee.ts")).seats));
}
