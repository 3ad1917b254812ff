import { isShownByFirstRelease, tidyProfile, writeProfile, type Profile } from "../../l1/staking/profile.ts";
import type { Account, AccountOptions } from "./connection.ts";
import type { Plan } from "./plan.ts";

type Options = AccountOptions & Profile & { readonly validator: number };

export async function setProfile({ table }: Account, { validator: id, ...typed }: Options): Promise<Plan> {
  const { name, website } = tidyProfile(typed);
  const profile = writeProfile({ name, website });
  const called = name === "" ? "has no name" : `is called "${name}"`;
  return {
    title: name === "" ? `Remove the name of validator ${String(id)}` : `Name validator ${String(id)} "${name}"`,
    terms: [
      [
        "its website",
        website === "" ? "none" : `${website}. Put the validator's number there, to prove that it is yours`,
      ],
      ...(isShownByFirstRelease(name)
        ? []
        : [["older clients", "those of the first release show the validator's number instead of this name"] as const]),
    ],
    call: await table.setProfile.populateTransaction(id, profile.name, profile.website),
    event: "ProfileChanged",
    done: () => ({ text: `Validator ${String(id)} ${called}.`, value: { validator: id, name, website } }),
  };
}
