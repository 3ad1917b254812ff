import { decodeBytes32String, encodeBytes32String } from "ethers";

import { SetupError } from "../../base/runtime/exitCode.ts";

/** A validator's name and website from L1. Either is empty if the operator did not set it, or if it is invalid. */
export interface Profile {
  readonly name: string;
  /** A domain name, without `https://`. */
  readonly website: string;
}

/** The maximum length of a name or website in `StakeTable`, in bytes of UTF-8. */
const LENGTH_MAX = 31;
/**
 * STAKE-10: only Latin letters are allowed, because other characters can look like them, or change the direction of the
 * text. Names in other alphabets have to be spelled in Latin letters. These patterns apply to a name without its accents.
 */
const WORDS = "[a-z0-9]+(?:(?: & |[.,] |[ .'_-])[a-z0-9]+)*\\.?";
const NAME = new RegExp(`^${WORDS}(?: \\((${WORDS})\\))?$`, "i");
/** The names that the first release shows. It shows the validator's number instead of any other. */
const RELEASED_NAME = /^[a-z0-9]+(?:(?: & |[ .'-])[a-z0-9]+)*$/i;
/** The letters of Latin-1 and Latin Extended-A, and those of Romanian. */
const ACCENTED = /[\u00c0-\u017e\u0218-\u021b]/g;
/** Letters that Unicode does not split into a plain letter and an accent. */
const PLAIN: Readonly<Record<string, string>> = { ß: "ss", æ: "ae", œ: "oe", ø: "o", ł: "l", đ: "d", ı: "i" };
const WEBSITE = /^(?:[a-z0-9]+(?:-+[a-z0-9]+)*\.)+[a-z][a-z0-9-]*[a-z0-9]$/;
/** Matches the normalized form of "Validator 12", which is how an unnamed validator is displayed. */
const NUMBERED = /^valldator[\dol]*$/;

/** A name or website would not be shown, because it does not follow STAKE-10. */
export class ProfileError extends SetupError {
  override readonly name = "ProfileError";
}

function isName(text: string): boolean {
  const [name, remark] = NAME.exec(withoutAccents(text)) ?? [];
  if (name === undefined || !/[a-z]/i.test(text) || lookAlikeKeys(text).some((key) => NUMBERED.test(key))) return false;
  // "Old Ferry (7)" would seem to be validator 7.
  return remark === undefined || (/[a-z]/i.test(remark) && !NUMBERED.test(normalizeName(remark)));
}

function withoutAccents(text: string): string {
  return text.replaceAll(ACCENTED, (letter) => PLAIN[letter.toLowerCase()] ?? letter.normalize("NFD").charAt(0));
}

/** Whether clients of the first release show a name. */
export function isShownByFirstRelease(name: string): boolean {
  return name === "" || RELEASED_NAME.test(name);
}

/** Converts a profile as people type or paste it to the form that is stored. It does not check the result. */
export function tidyProfile({ name, website }: Profile): Profile {
  const domain = /^(?:https?:\/\/)?([a-z0-9.-]+)\/?$/i.exec(website.trim())?.[1];
  return { name: name.normalize("NFC").replaceAll("’", "'"), website: domain?.toLowerCase() ?? website };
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
    if (new TextEncoder().encode(text).length <= LENGTH_MAX) continue;
    const accents = text.length > LENGTH_MAX ? "" : ", because a letter with an accent counts as two";
    throw new ProfileError(`"${text}" has more than ${String(LENGTH_MAX)} characters${accents}`);
  }
  if (name !== "" && !isName(name)) {
    throw new ProfileError(
      `"${name}" cannot be a name: use Latin letters and digits, as in "Café O'Hara & Co." or "P2P.org (EU)", and do not imitate a validator number`,
    );
  }
  if (website !== "" && !WEBSITE.test(website)) {
    throw new ProfileError(`"${website}" is not a domain name such as oldferry.example, without a path or a port`);
  }
  return { name: encodeBytes32String(name), website: encodeBytes32String(website) };
}

/**
 * The names that a name may be mistaken for. Anyone can add a remark, so "Old Ferry (EU)" looks like "Old Ferry", as well
 * as like "Old Ferry EU".
 */
export function lookAlikeKeys(name: string): readonly string[] {
  return name === "" ? [] : [...new Set([name, name.replace(/ \(.*$/, "")].map(normalizeName))];
}

/** Normalizes a name, so that confusable names become equal. */
export function normalizeName(name: string): string {
  return withoutAccents(name)
    .toLowerCase()
    .replaceAll(/[^a-z0-9]/g, "")
    .replaceAll("0", "o")
    .replaceAll(/[1i]/g, "l")
    .replaceAll("rn", "m")
    .replaceAll("vv", "w");
}
