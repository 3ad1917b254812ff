import { Option, type Command } from "commander";

import { httpUrl, l1Address, whole } from "../../base/program/options.ts";
import type { AccountOptions } from "../staking/connection.ts";
import type { Planner } from "../staking/plan.ts";

/** The highest number of a validator or a ticket. */
export const ID_MAX = 999_999_999;

export function addJsonOption(command: Command): Command {
  return command.option("--json", "print one JSON object; amounts and percentages use the same format as the options");
}

export function addL1Options(command: Command): Command {
  const book = new Option("--address-book <file>", "addresses of the network's contracts").env("CREMA_ADDRESS_BOOK");
  const url = new Option("--l1-url <url>", "Ethereum endpoint").env("CREMA_L1_URL").argParser(httpUrl);
  command.optionsGroup("Network:").addOption(book.makeOptionMandatory()).addOption(url.makeOptionMandatory());
  return addJsonOption(command.optionsGroup("Output:"));
}

export function addAccountOptions(command: Command): Command {
  const keyFile = "private key in hexadecimal, or encrypted JSON keystore; chmod 600";
  command
    .optionsGroup("Account:")
    .addOption(new Option("--account-key-file <file>", keyFile).env("CREMA_ACCOUNT_KEY_FILE"))
    .addOption(
      new Option("--account-password-file <file>", "password of an encrypted keystore; chmod 600").env(
        "CREMA_ACCOUNT_PASSWORD_FILE",
      ),
    )
    .addOption(
      new Option("--wallet <kind>", "use a browser wallet, or a hardware wallet connected to one").choices(["browser"]),
    )
    .addOption(
      new Option("--calls-for <address>", "send nothing, and print the calls for this Safe or other account to make")
        .argParser(l1Address)
        .conflicts("wallet"),
    )
    .optionsGroup("Safety:")
    .option("--dry-run", "check and explain the transaction without signing it")
    .option("--yes", "do not ask for confirmation, for scripts")
    .option(
      "--stake-table <address>",
      "the stake table's address, from a source that you trust; allows contracts from another version of Crema",
      l1Address,
    );
  return addL1Options(command);
}

export function addValidatorOption(command: Command): Command {
  return command.requiredOption("--validator <number>", "validator number, from `validator list`", whole(1, ID_MAX));
}

/** Makes a command send a transaction, after checking and explaining it and asking for confirmation. */
export function addTransactionAction<O extends AccountOptions>(
  command: Command,
  load: () => Promise<Planner<O>>,
): void {
  addAccountOptions(command).action(async (options: O) => {
    const { sendTransaction } = await import("../staking/transaction.ts");
    await sendTransaction(await load(), options);
  });
}
