import type { Command } from "commander";

import { writeProfile, type Profile } from "../../l1/staking/profile.ts";
import type { Account, AccountOptions } from "./connection.ts";
import { addTransactionAction, type Plan } from "./transaction.ts";

type Options = AccountOptions & Profile & { readonly validator: number };

/** `crema validator set-profile`. */
export function addProfile(command: Command): void {
  const named = command
    .description("set the name and the website that delegators see")
    .requiredOption("--name <name>", "Latin letters and digits, at most 31 characters; empty for none")
    .option("--website <domain>", "such as oldferry.example", "");
  addTransactionAction(named, setProfile);
}

async function setProfile({ table }: Account, { validator: id, name, website }: Options): Promise<Plan> {
  const profile = writeProfile({ name, website });
  const called = name === "" ? "has no name" : `is called "${name}"`;
  return {
    title: name === "" ? `Remove the name of validator ${String(id)}` : `Name validator ${String(id)} "${name}"`,
    terms: [
      [
        "its website",
        website === "" ? "none" : `${website}. Put the validator's number there, to prove that it is yours`,
      ],
    ],
    call: await table.setProfile.populateTransaction(id, profile.name, profile.website),
    event: "ProfileChanged",
    done: () => ({ text: `Validator ${String(id)} ${called}.`, value: { validator: id, name, website } }),
  };
}
