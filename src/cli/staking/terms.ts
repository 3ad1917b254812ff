import { OptionError } from "../../base/program/options.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { span } from "../../base/runtime/span.ts";
import { when } from "../../base/runtime/when.ts";
import type { Notices } from "../../l1/staking/notices.ts";
import type { Terms, Validator } from "../../l1/staking/stakeData.ts";
import { cut, fullPenaltyFrom, highestPenalty, isOpen, WAD, type Due } from "../../l1/staking/stakeRules.ts";
import { iso, penalty, percent, type Token } from "../output/format.ts";
import type { Readable } from "./connection.ts";

/** Throws if there is no such validator. */
export async function validatorWithTerms(
  { stakes }: Readable,
  id: number,
): Promise<{ validator: Validator; terms: Terms }> {
  const [validator, terms] = await Promise.all([stakes.validator(id), stakes.terms()]);
  if (validator === undefined) {
    throw new OptionError(`there is no validator ${String(id)}: see \`validator list\``);
  }
  return { validator, terms };
}

/** Formats as `Old Ferry (validator 3)`. Names are neither unique nor verified, so the number is always included. */
export function nameOf({ id, name }: Pick<Validator, "id" | "name">): string {
  return name === "" ? `validator ${String(id)}` : `${name} (validator ${String(id)})`;
}

/** L1's time. It differs from this machine's only on development chains. */
export function now({ aheadMs }: Terms): number {
  return systemClock.wallMs() + aheadMs;
}

/** Formats as `5%, rising to 8% on 13 Jan 2027, 14:05 UTC`. */
export function commissionOf({ commission, rise }: Validator): string {
  const later = rise === undefined ? "" : `, rising to ${percent(rise.commission)} on ${when(rise.atMs)}`;
  return `${percent(commission)}${later}`;
}

/** Describes how much of `amount` could be slashed by `untilMs`. */
export function riskOf(terms: Terms, amount: bigint, untilMs: number, token: Token): string {
  const highest = highestPenalty(terms, untilMs);
  const cause = "if its validator signs conflicting votes";
  if (highest === WAD) return `everything, ${cause}`;
  const everything = fullPenaltyFrom(terms);
  const later = everything === undefined ? "" : `; everything from ${when(everything)}`;
  return `up to ${penalty(highest)} by then, which is ${token.show(cut(amount, highest))}, ${cause}${later}`;
}

/** Describes the consequences of a slash. Undefined if the validator was not slashed. */
export function slashOf(validator: Validator, terms: Terms): string | undefined {
  const { id, slashedAtMs, isSettled, penalty: least, penaltyWorstCase: most } = validator;
  if (slashedAtMs === undefined) return undefined;
  const since = `slashed on ${when(slashedAtMs)}`;
  if (isSettled)
    return `${since}, and lost ${penalty(least)} of its stake. The rest can be undelegated and withdrawn immediately`;
  const finalAtMs = slashedAtMs + terms.unbondingMs;
  if (now(terms) >= finalAtMs) {
    return `${since}, and loses ${penalty(least)} of its stake. \`settle --validator ${String(id)}\` applies the penalty, after which the rest can be undelegated`;
  }
  const range = least === most ? penalty(least) : `between ${penalty(least)} and ${penalty(most)}`;
  return `${since}, and loses ${range} of its stake. The penalty is final on ${when(finalAtMs)}; until then, its stake is frozen`;
}

/** Describes what a ticket pays. After a slash, this is a range until the penalty is final. */
export function payoutOf({ least, amount }: Pick<Due, "least" | "amount">, token: Token): string {
  return least === amount ? token.show(amount) : `between ${token.show(least)} and ${token.show(amount)}`;
}

/** `21 days`. */
export function unbondingOf({ unbondingMs }: Terms): string {
  return span(unbondingMs);
}

/** What delegators should know about a validator's work and its key, as pairs of a label and a sentence. */
export function noticesOf(validator: Validator, notices: Notices): readonly (readonly [string, string])[] {
  const { withheld, removableAtMs, newKeyAtMs } = notices;
  if (!isOpen(validator)) return [];
  const rows: (readonly [string, string])[] = [];
  if (withheld > 0)
    rows.push([
      "PAY WITHHELD",
      `${percent(withheld)} of its rewards are burned, because it missed its turns as leader`,
    ]);
  if (removableAtMs !== undefined && validator.hasSeat) {
    const remedy = "unless it proposes a block, or its operator runs `validator answer`";
    rows.push(["SEAT AT RISK", `it can lose its seat from ${when(removableAtMs)}, ${remedy}`]);
  }
  if (newKeyAtMs !== undefined) {
    const escape = "Stake that is undelegated before then cannot be slashed for that key";
    rows.push(["NEW KEY", `committees get its new voting key from ${when(newKeyAtMs)}. ${escape}`]);
  }
  return rows;
}

/** The same for `--json`. */
export function noticesValue({ withheld, removableAtMs, newKeyAtMs }: Notices): Readonly<Record<string, unknown>> {
  return { payWithheld: percent(withheld), removableAt: iso(removableAtMs), newKeyAt: iso(newKeyAtMs) };
}
