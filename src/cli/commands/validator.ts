import { Option, type Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { percentage, recipientAddress } from "../../base/program/options.ts";
import { ORDERS } from "../staking/validatorOrder.ts";
import { addJsonOption, addL1Options, addTransactionAction, addValidatorOption } from "./sharedOptions.ts";

/**
 * `crema register`. `sign` runs offline on the machine with the voting key, and `send` on the machine with the account. The two
 * keys need never be on the same machine.
 */
export function addRegister(program: Command): void {
  const register = program.command("register").description("register a validator on L1");
  addJsonOption(register.command("sign"))
    .description("sign a registration with the validator's keys; works offline")
    .requiredOption("--key-dir <directory>", "keys of the validator (crema keygen)")
    .requiredOption("--key-password-file <file>", "file whose first line is their password")
    .requiredOption("--operator <address>", "L1 account that will register and manage the validator", recipientAddress)
    .requiredOption("--address <address>", "where other nodes reach it: v.example:7000, or /dns4/v.example/tcp/7000")
    .requiredOption("--address-book <file>", "addresses of the contracts")
    .requiredOption("--out <file>", "registration to write")
    .action(lazy(async () => (await import("../staking/register.ts")).sign));
  const send = register
    .command("send")
    .description("register with a signed registration, and deposit the bond")
    .requiredOption("--registration <file>", "written by `register sign`")
    .addOption(
      new Option("--commission <percentage>", "your share of the validator's rewards")
        .argParser(percentage)
        .default(percentage("5%"), "5%"),
    );
  addTransactionAction(send, async () => (await import("../staking/register.ts")).planRegistration);
}

/** `crema seat`: joins the next committee, or leaves it. */
export function addSeat(program: Command): void {
  const seat = program
    .command("seat")
    .description("take or leave a seat; the next committee is created from the seats");
  addTransactionAction(
    addValidatorOption(seat.command("take").description("take a free seat, or the one with the least stake")),
    async () => (await import("../staking/seat.ts")).take,
  );
  addTransactionAction(
    addValidatorOption(seat.command("leave").description("give up the seat")),
    async () => (await import("../staking/seat.ts")).leave,
  );
}

/** `crema validator`: shows validators and lets operators manage their own. */
export function addValidator(program: Command): void {
  const validator = program.command("validator").description("show validators, and manage your own");
  const order = `sort by ${ORDERS.join(", ")}`;
  addL1Options(
    validator.command("list").description("list all validators").option("--sort <column>", order, "stake"),
  ).action(lazy(async () => (await import("../staking/validatorView.ts")).listValidators));
  addL1Options(addValidatorOption(validator.command("show").description("show one validator"))).action(
    lazy(async () => (await import("../staking/validatorView.ts")).showValidator),
  );
  const commission = addValidatorOption(validator.command("set-commission"))
    .description("lower your commission immediately, or raise it after the unbonding period")
    .requiredOption("--commission <percentage>", "your share of the rewards, such as 5%", percentage);
  addTransactionAction(commission, async () => (await import("../staking/validator.ts")).setCommission);
  const announcement = addValidatorOption(validator.command("announce"))
    .description("change the address at which other nodes reach the validator")
    .requiredOption("--registration <file>", "written by `register sign` with the new address");
  addTransactionAction(announcement, async () => (await import("../staking/validator.ts")).announce);
  addProfile(addValidatorOption(validator.command("set-profile")));
  const key = addValidatorOption(validator.command("set-key"))
    .description("switch to a new voting key; committees keep the old one for two days")
    .requiredOption("--registration <file>", "written by `register sign` with the new keys");
  addTransactionAction(key, async () => (await import("../staking/validator.ts")).setKey);
  const answering = addValidatorOption(validator.command("answer")).description(
    "keep the seat of a validator that has proposed no blocks, for another week",
  );
  addTransactionAction(answering, async () => (await import("../staking/seat.ts")).answer);
  const offering = addValidatorOption(validator.command("offer"))
    .description("offer the validator to another L1 account, which has to accept it")
    .requiredOption("--to <address>", "the new operator's account", recipientAddress);
  addTransactionAction(offering, async () => (await import("../staking/validator.ts")).offer);
  const accepting = addValidatorOption(validator.command("accept"))
    .description("manage a validator that was offered to this account")
    .requiredOption("--registration <file>", "written by `register sign` for this account");
  addTransactionAction(accepting, async () => (await import("../staking/validator.ts")).accept);
  addTransactionAction(
    addValidatorOption(validator.command("exit").description("exit permanently, to get the bond back")),
    async () => (await import("../staking/validator.ts")).exit,
  );
  const bond = addValidatorOption(validator.command("withdraw-bond"));
  addTransactionAction(
    bond.description("return an exited validator's bond to its operator; anyone can do this"),
    async () => (await import("../staking/validator.ts")).withdrawBond,
  );
}

/** `crema validator set-profile`. */
function addProfile(command: Command): void {
  const named = command
    .description("set the name and the website that delegators see")
    .requiredOption("--name <name>", "Latin letters, digits and simple punctuation, at most 31 bytes; empty for none")
    .option("--website <domain>", "such as oldferry.example", "");
  addTransactionAction(named, async () => (await import("../staking/profile.ts")).setProfile);
}
