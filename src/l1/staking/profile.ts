import { decodeBytes32String, encodeBytes32String } from "ethers";

import { SetupError } from "../../base/runtime/exitCode.ts";

/** A validator's name and website from L1. Either is empty if the operator did not set it, or if it is invalid. */
export interface Profile {
  readonly name: string;
  /** A domain name, without `https://`. */
  readonly website: string;
}

/** The maximum length of a name or website in `StakeTable`. */
const LENGTH_MAX = 31;
/**
 * STAKE-10: only Latin letters are allowed, because other characters can look like them, or change the direction of the
 * text. Names in other alphabets have to be spelled in ASCII, as in a domain name.
 */
const NAME = /^[a-z0-9]+(?:(?: & |[ .'-])[a-z0-9]+)*$/i;
const WEBSITE = /^(?:[a-z0-9]+(?:-+[a-z0-9]+)*\.)+[a-z][a-z0-9-]*[a-z0-9]$/;
/** Matches the normalized form of "Validator 12", which is how an unnamed validator is displayed. */
const NUMBERED = /^valldator[\dol]*$/;

/** A name or website would not be shown, because it does not follow STAKE-10. */
export class ProfileError extends SetupError {
  override readonly name = "ProfileError";
}

function isName(text: string): boolean {
  return NAME.test(text) && /[a-z]/i.test(text) && !NUMBERED.test(normalizeName(text));
}

/** Reads a profile from `StakeTable`, and clears any field that violates STAKE-10. */
export function readProfile(found: Profile): Profile {
  const [name, website] = [textOf(found.name), textOf(found.website)];
  return { name: isName(name) ? name : "", website: WEBSITE.test(website) ? website : "" };
}

function textOf(word: string): string {
  try {
    return decodeBytes32String(word);
  } catch {
    return "";
  }
}

/** Encodes a profile for `StakeTable.setProfile`. Throws `ProfileError` if it does not follow STAKE-10. */
export function writeProfile({ name, website }: Profile): Profile {
  for (const text of [name, website]) {
    if (text.length > LENGTH_MAX) throw new ProfileError(`"${text}" has more than ${String(LENGTH_MAX)} characters`);
  }
  if (name !== "" && !isName(name)) {
    throw new ProfileError(
      `"${name}" cannot be a name: use Latin letters and digits, with single spaces between words, and do not imitate a validator number`,
    );
  }
  if (website !== "" && !WEBSITE.test(website)) {
    throw new ProfileError(`"${website}" is not a domain name such as oldferry.example`);
  }
  return { name: encodeBytes32String(name), website: encodeBytes32String(website) };
}

/** Normalizes a name, so that confusable names become equal. */
export function normalizeName(name: string): string {
  return name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]/g, "")
    .replaceAll("0", "o")
    .replaceAll(/[1i]/g, "l")
    .replaceAll("rn", "m")
    .replaceAll("vv", "w");
}
