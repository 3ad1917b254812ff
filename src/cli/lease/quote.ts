import { OptionError } from "../../base/program/options.ts";
import { busy } from "../../base/program/terminal.ts";
import { explained, TransactionError } from "../../l1/account.ts";
import { leasesAt } from "../../l1/contracts.ts";
import { dateOf, DAY_MS, dayOf, DAYS_AHEAD_MAX, type SoldLease } from "../../l1/leases.ts";
import { mapInBatches, numbersFrom } from "../../l1/rpc/ranges.ts";
import { iso } from "../output/format.ts";
import { report, table } from "../output/report.ts";
import { withL1, type Readable } from "../staking/connection.ts";
import { readCalendar, withNetwork, type Calendar, type NetworkOptions } from "./network.ts";

/** LEASE-2. */
const LEASES_PER_DAY_MAX = 1_000;

export type Terms = Pick<SoldLease, "bytesPerSecond" | "firstDay" | "lastDay">;

export interface TermsOptions {
  readonly rate: number;
  readonly days: number;
  /** The time at which the first day begins. */
  readonly from?: number;
}

export function termsOf({ rate, days, from }: TermsOptions, { today }: Calendar): Terms {
  const firstDay = from === undefined ? today + 1 : dayOf(from);
  return { bytesPerSecond: rate, firstDay, lastDay: firstDay + days - 1 };
}

export function rateText(bytesPerSecond: number): string {
  return `${new Intl.NumberFormat("en-US").format(bytesPerSecond)} bytes per second`;
}

export function daysText({ firstDay, lastDay }: Terms): string {
  const count = lastDay - firstDay + 1;
  return `${String(count)} ${count === 1 ? "day" : "days"}, from ${dateOf(firstDay)} 00:00 to ${dateOf(lastDay)} 24:00 UTC`;
}

/** The terms for `--json`. */
export function termsValue({ bytesPerSecond, firstDay, lastDay }: Terms): Readonly<Record<string, unknown>> {
  return {
    bytesPerSecond,
    days: lastDay - firstDay + 1,
    startsAt: iso(firstDay * DAY_MS),
    endsAt: iso((lastDay + 1) * DAY_MS),
  };
}

export interface Quote {
  readonly cost: bigint;
  /** The highest rate that is on sale on all of the days. */
  readonly available: number;
}

/** Throws if these terms are not on sale, and says which are. */
export async function quoteFor(l1: Readable, terms: Terms, { today, latest }: Calendar): Promise<Quote> {
  const { bytesPerSecond, firstDay, lastDay } = terms;
  if (latest <= today) {
    throw new OptionError(
      "the clock of this local L1 is a month behind, so it sells no future day: start a new network",
    );
  }
  if (firstDay <= today) throw new OptionError(`a lease can start tomorrow at the earliest, on ${dateOf(today + 1)}`);
  if (lastDay > latest) {
    const remedy =
      firstDay > latest
        ? `try again on ${dateOf(today + firstDay - latest)}`
        : `use --days ${String(latest - firstDay + 1)} or less`;
    throw new OptionError(
      `this lease would run through ${dateOf(lastDay)}, but leases are sold only ${String(DAYS_AHEAD_MAX)} days ahead, through ${dateOf(latest)}: ${remedy}`,
    );
  }
  const contract = leasesAt(l1.book.leases, l1.client.provider);
  const capacity = Number(await contract.CAPACITY());
  const least = Math.ceil(capacity / LEASES_PER_DAY_MAX);
  if (bytesPerSecond < least) throw new OptionError(`the smallest lease is ${rateText(least)}`);
  const leased = await mapInBatches(numbersFrom(firstDay, lastDay), async (day) => Number(await contract.leased(day)));
  const most = Math.max(...leased);
  // LEASE-1: the last byte is never sold.
  const available = capacity - most - 1;
  if (bytesPerSecond > available) {
    const left = available < least ? "it is sold out" : `only ${rateText(available)} are left`;
    const day = dateOf(firstDay + leased.indexOf(most));
    throw new TransactionError(
      `there is too little capacity for ${rateText(bytesPerSecond)} on ${day}: ${left}`,
      "LeasesSoldOut",
    );
  }
  return { cost: await explained(contract.quote(bytesPerSecond, firstDay, lastDay), l1.token.exact), available };
}

/** `crema lease quote`. */
export async function showQuote(options: NetworkOptions & TermsOptions): Promise<void> {
  const result = await withL1(withNetwork(options), async (l1) => {
    const calendar = await readCalendar(l1);
    const terms = termsOf(options, calendar);
    const { cost, available } = await busy("Querying Ethereum", quoteFor(l1, terms, calendar), options);
    return {
      text: table([
        ["bandwidth", rateText(terms.bytesPerSecond)],
        ["period", daysText(terms)],
        ["cost", l1.token.exact(cost)],
        ["on sale", `up to ${rateText(available)}; the price rises as capacity is sold`],
      ]),
      value: { ...termsValue(terms), cost: l1.token.plain(cost), availableBytesPerSecond: available },
    };
  });
  report(options, result);
}
