import { InvalidArgumentError, Option, type Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { l1Address, tokenAmount, whole, wholeNumber } from "../../base/program/options.ts";
import { addAccountOptions, addL1Options } from "./sharedOptions.ts";

const DAYS_MAX = 30;
const LEASE_FILE = "the file that `lease buy` wrote";
const UNITS: Readonly<Record<string, bigint>> = {
  "": 1n,
  B: 1n,
  kB: 1_000n,
  KB: 1_000n,
  MB: 1_000_000n,
  KiB: 1_024n,
  MiB: 1_048_576n,
};

/** `crema lease`: the commands for guaranteed bandwidth. */
export function addLease(program: Command): void {
  const lease = program.command("lease").description("buy guaranteed bandwidth for a namespace");
  const quote = lease.command("quote").description("show what a lease would cost");
  addNetwork(addL1Options(addTerms(quote))).action(lazy(async () => (await import("../lease/quote.ts")).showQuote));

  const buy = lease
    .command("buy")
    .description("buy a lease, and save the key that uses it")
    .requiredOption("--namespace <number>", "the namespace, which is usually the rollup's chain id", namespace)
    .option("--out <file>", "new file for the lease and its key; never overwritten", "lease.json");
  addPayment(addTerms(buy)).action(lazy(async () => (await import("../lease/purchase.ts")).buy));

  const renew = lease
    .command("renew")
    .description("buy the days after a lease, for the same key")
    .option("--lease <file>", LEASE_FILE, "lease.json")
    .option("--rate <bandwidth>", "bytes per second, such as 10kB/s (default: as before)", bandwidth)
    .option("--days <count>", "how many days (default: as many as before, if they are on sale)", whole(1, DAYS_MAX));
  addPayment(renew).action(lazy(async () => (await import("../lease/purchase.ts")).renew));

  const refund = lease
    .command("refund")
    .description("pay a lease's owner back for the days on which the network was down; anyone can do this")
    .option("--lease <file>", LEASE_FILE, "lease.json")
    .addOption(
      new Option("--id <number>", "the lease's number, instead of a file").argParser(namespace).conflicts("lease"),
    );
  addNetwork(addAccountOptions(refund)).action(lazy(async () => (await import("../lease/refund.ts")).refund));

  const list = lease
    .command("list")
    .description("show the leases that are running or yet to start")
    .option("--owner <address>", "only those that this account bought", l1Address)
    .option("--namespace <number>", "only those for this namespace", namespace)
    .addOption(new Option("--lease <file>", `only those for ${LEASE_FILE}`).conflicts(["owner", "namespace"]))
    .option("--all", "also those that ended in the last month");
  addNetwork(addL1Options(list)).action(lazy(async () => (await import("../lease/list.ts")).listLeases));
}

function addTerms(command: Command): Command {
  return command
    .requiredOption("--rate <bandwidth>", "bytes per second, such as 10000, 10kB/s or 1.5MB/s", bandwidth)
    .requiredOption("--days <count>", "how many days", whole(1, DAYS_MAX))
    .option("--from <date>", "the first day in UTC, such as 2027-01-13 (default: tomorrow)", date);
}

function addPayment(command: Command): Command {
  return addNetwork(addAccountOptions(command))
    .optionsGroup("Safety:")
    .option("--max-cost <tokens>", "refuse to pay more than this, such as 1500.5", tokenAmount)
    .option(
      "--leases-contract <address>",
      "the address of Leases, from a source that you trust; allows a contract from another version of Crema",
      l1Address,
    );
}

/** A rollup has `network.json`, which can stand in for the two options that the staking commands require. */
function addNetwork(command: Command): Command {
  for (const option of command.options) {
    if (option.long === "--address-book" || option.long === "--l1-url") option.makeOptionMandatory(false);
  }
  const description = "the network's network.json, instead of --address-book and --l1-url (default: ./network.json)";
  return command
    .optionsGroup("Network:")
    .addOption(new Option("--network <file>", description).env("CREMA_NETWORK_FILE"))
    .option("--leases-book <file>", "use a further Leases contract that the network's rules name");
}

function namespace(text: string): bigint {
  const value = wholeNumber(text);
  if (value < 2n ** 64n) return value;
  throw new InvalidArgumentError("expected a number below 2^64");
}

/** Parses bytes per second. The unit's letter case matters, because `kb` would be bits. */
export function bandwidth(text: string): number {
  const [, digits, fraction = "", unit = ""] = /^(\d{1,12})(?:\.(\d{1,9}))? ?([A-Za-z]*)(?:\/s)?$/.exec(text) ?? [];
  const factor = Object.hasOwn(UNITS, unit) ? UNITS[unit] : undefined;
  if (digits === undefined || factor === undefined || (unit === "" && fraction !== "")) {
    throw new InvalidArgumentError("expected bytes per second, such as 10000, 10kB/s, 64KiB/s or 1.5MB/s");
  }
  const [scaled, scale] = [BigInt(digits + fraction) * factor, 10n ** BigInt(fraction.length)];
  const bytes = Number(scaled / scale);
  if (scaled % scale === 0n && bytes > 0 && Number.isSafeInteger(bytes)) return bytes;
  throw new InvalidArgumentError("expected a whole number of bytes per second, greater than zero");
}

/** Parses a date into the time at which it begins in UTC. */
function date(text: string): number {
  const ms = /^\d{4}-\d\d-\d\d$/.test(text) ? Date.parse(text) : Number.NaN;
  if (!Number.isNaN(ms) && new Date(ms).toISOString().startsWith(text)) return ms;
  throw new InvalidArgumentError("expected a date such as 2027-01-13");
}
