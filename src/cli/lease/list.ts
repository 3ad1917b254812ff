import { busy } from "../../base/program/terminal.ts";
import { leasesAt } from "../../l1/contracts.ts";
import {
  countLeases,
  dateOf,
  DAYS_AHEAD_MAX,
  isSameHolder,
  LEASE_BLOCKS,
  ownerOfLease,
  readSoldLeases,
  type SoldLease,
} from "../../l1/leases.ts";
import { atOneBlock } from "../../l1/rpc/atOneBlock.ts";
import { DROPPED } from "../../l1/rpc/pastEvents.ts";
import { mapInBatches, numbersFrom } from "../../l1/rpc/ranges.ts";
import { readStoredLeases } from "../../l1/storedLeases.ts";
import { openLeaseFile, soldLeasesOf } from "../../sdk/leaseFile.ts";
import { columns, type Report } from "../output/report.ts";
import { withL1, type Readable } from "../staking/connection.ts";
import { reportWithWarnings } from "../staking/warnings.ts";
import { readCalendar, requireSameNetwork, withNetwork, type NetworkOptions } from "./network.ts";
import { termsValue } from "./quote.ts";

/** How many leases without an event have their owner read, newest first. */
const UNSEEN_MAX = 1_000;

interface ListOptions extends NetworkOptions {
  readonly owner?: string;
  readonly namespace?: bigint;
  readonly lease?: string;
  readonly all?: boolean;
}

/** All that the contract's state says about a lease. */
interface Unseen {
  readonly id: bigint;
  readonly owner: string;
}

/** `crema lease list`. */
export async function listLeases(options: ListOptions): Promise<void> {
  const { result, warnings } = await withL1(withNetwork(options), (l1) =>
    busy("Querying Ethereum", list(l1, options), options),
  );
  reportWithWarnings(options, result, warnings);
}

async function list(
  l1: Readable,
  options: ListOptions,
): Promise<{ readonly result: Report; readonly warnings: readonly string[] }> {
  const { owner, namespace, lease: path, all } = options;
  const warnings: string[] = [];
  let known: readonly SoldLease[] = [];
  let owners = owner === undefined ? undefined : [owner];
  if (path !== undefined) {
    const file = openLeaseFile(path);
    requireSameNetwork(l1, file, path);
    known = soldLeasesOf(file);
    owners = [...known, ...(file.order === undefined ? [] : [file.order])].map((each) => each.owner);
    if (file.order !== undefined) warnings.push(`${path} has an unfinished purchase: run its command again`);
  }
  const { today } = await readCalendar(l1);
  const { leases, gap } = await readAll(l1, today, known);
  const isWanted = (lease: SoldLease): boolean =>
    path === undefined
      ? (owner ?? lease.owner) === lease.owner && (namespace ?? lease.namespace) === lease.namespace
      : known.some((each) => isSameHolder(each, lease));
  const shown = leases.filter(
    (lease) => isWanted(lease) && lease.lastDay >= today - (all === true ? DAYS_AHEAD_MAX : 0),
  );
  shown.sort((one, other) => Number(one.id - other.id));
  const unseen =
    gap === undefined ? [] : (await readUnseen(l1, leases)).filter((each) => owners?.includes(each.owner) ?? true);
  if (gap !== undefined) {
    warnings.push(
      `some leases are known only by their owner, and at most ${String(UNSEEN_MAX)} of those were read, because ${gap}`,
    );
  }
  return { result: describe(shown, unseen, today), warnings };
}

/**
 * Reads the state if the events do not account for the bandwidth that is leased for today or a later day. The contract of
 * release 0.1.0 stores too little for that, and then `gap` is set.
 */
function readAll({ client: { provider }, book }: Readable, today: number, known: readonly SoldLease[]) {
  const contract = leasesAt(book.leases, provider);
  return atOneBlock(provider, async (blockTag) => {
    const search = {
      contract: book.leases,
      from: Math.max(book.deployedAtBlock, blockTag - LEASE_BLOCKS),
      to: blockTag,
    };
    const { leases, gap = DROPPED } = await readSoldLeases(provider, search, known);
    const fits = await mapInBatches(numbersFrom(today, today + DAYS_AHEAD_MAX), async (day) => {
      const running = leases.filter(({ firstDay, lastDay }) => firstDay <= day && day <= lastDay);
      return (
        running.reduce((sum, each) => sum + each.bytesPerSecond, 0) === Number(await contract.leased(day, { blockTag }))
      );
    });
    if (!fits.includes(false)) return { leases, gap: undefined };
    const stored = await readStoredLeases(provider, book.leases, today - DAYS_AHEAD_MAX, blockTag);
    return stored === undefined ? { leases, gap } : { leases: stored.leases, gap: undefined };
  });
}

async function readUnseen(
  { client: { provider }, book }: Readable,
  seen: readonly SoldLease[],
): Promise<readonly Unseen[]> {
  const count = await countLeases(provider, book.leases);
  const skipped = new Set(seen.map(({ id }) => id));
  const ids = numbersFrom(Math.max(1, count - seen.length - UNSEEN_MAX), count).map(BigInt);
  return mapInBatches(ids.filter((id) => !skipped.has(id)).slice(-UNSEEN_MAX), async (id) => ({
    id,
    owner: (await ownerOfLease(provider, book.leases, id)) ?? "",
  }));
}

function describe(leases: readonly SoldLease[], unseen: readonly Unseen[], today: number): Report {
  const stateOf = ({ firstDay, lastDay }: SoldLease): string =>
    lastDay < today ? "ended" : firstDay > today ? "upcoming" : "running";
  const rows = [
    ...unseen.map(({ id, owner }) => [String(id), "?", "?", "?", "?", "unknown", owner]),
    ...leases.map((each) => [
      ...[each.id, each.namespace, each.bytesPerSecond].map(String),
      ...[each.firstDay, each.lastDay].map(dateOf),
      stateOf(each),
      each.owner,
    ]),
  ];
  const headings = ["lease", "namespace", "bytes/s", "first day (UTC)", "last day", "state", "owner"];
  const values = leases.map((each) => {
    const { id, namespace, owner, submitter } = each;
    return { lease: id, namespace, owner, submitter, ...termsValue(each), state: stateOf(each) };
  });
  return {
    text: rows.length === 0 ? "no leases" : columns(headings, rows),
    value: { leases: [...unseen.map(({ id, owner }) => ({ lease: id, owner, state: "unknown" })), ...values] },
  };
}
