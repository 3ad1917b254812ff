import { accessSync, constants } from "node:fs";
import { dirname } from "node:path";

import { toHex, type Hex } from "../../base/codec/hex.ts";
import { ED25519_SEED_BYTES } from "../../base/crypto/ed25519.ts";
import { OptionError } from "../../base/program/options.ts";
import { busy, printNotice } from "../../base/program/terminal.ts";
import { sleep, systemClock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import { TransactionError } from "../../l1/account.ts";
import { leasesAt } from "../../l1/contracts.ts";
import { requireGenuineLeases } from "../../l1/deployment/genuineLeases.ts";
import { readLeasesBook } from "../../l1/deployment/leasesBook.ts";
import { developmentLessee } from "../../l1/developmentLessee.ts";
import {
  countLeases,
  dateOf,
  isSameHolder,
  LEASE_BLOCKS,
  readSoldLeases,
  soldLeaseOf,
  type SoldLease,
} from "../../l1/leases.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { clientLeaseOf, LeaseFileError, soldLeasesOf, type LeaseFile } from "../../sdk/leaseFile.ts";
import { submitterOf } from "../../sdk/transactions/lease.ts";
import { report, type Report } from "../output/report.ts";
import {
  readBook,
  withL1,
  type Account,
  type AccountOptions,
  type L1Options,
  type Readable,
} from "../staking/connection.ts";
import type { Plan } from "../staking/plan.ts";
import { sendTransaction } from "../staking/transaction.ts";
import { askForRules, requireHonoured } from "./honoured.ts";
import {
  isLocal,
  readCalendar,
  requireSameNetwork,
  withNetwork,
  type Calendar,
  type NetworkOptions,
} from "./network.ts";
import { daysText, quoteFor, rateText, termsOf, termsValue, type Terms, type TermsOptions } from "./quote.ts";
import { findOrdered, fulfilled, LeaseRecord } from "./record.ts";

/** A local L1 mines a block every second. If it mines none for this long, nothing becomes final. */
const LOCAL_IDLE_MS = 2_500;
const LOCAL_POLL_MS = 250;
/** More than geth needs to finalize a block. */
const LOCAL_BLOCKS_MAX = 100n;
/** Local nodes poll L1 several times in this time. */
const LOCAL_NODES_MS = 1_000;

interface PaymentOptions extends NetworkOptions, Omit<AccountOptions, keyof NetworkOptions> {
  readonly maxCost?: string;
  readonly leasesContract?: Hex;
}

interface BuyOptions extends PaymentOptions, TermsOptions {
  readonly namespace: bigint;
  readonly out: string;
}

interface RenewOptions extends PaymentOptions, Partial<TermsOptions> {
  readonly lease: string;
}

/** What `buy` or `renew` wants to pay for. */
interface Purchase {
  readonly title: string;
  readonly file: LeaseFile;
  readonly terms: Terms;
  readonly notes: Plan["terms"];
}

type Prepare = (account: Account, calendar: Calendar) => Promise<Purchase>;

/** `crema lease buy`. */
export async function buy(options: BuyOptions): Promise<void> {
  const { out: path } = options;
  const namespace = NamespaceId(options.namespace);
  const record = openUnused(path, namespace);
  await purchase(options, record, async (account, calendar) => {
    const { genesisHash, leases: contract } = account.book;
    const key = systemRandom.bytes(ED25519_SEED_BYTES);
    const file = record.file ?? { version: 1, genesisHash, contract, namespace, key, leases: [] };
    const terms = termsOf(options, calendar);
    const { leases, gap } = await recentLeases(account, file, calendar);
    const owner = account.address.toLowerCase();
    const same = leases.find(
      (each) => each.owner === owner && each.lastDay >= terms.firstDay && each.firstDay <= terms.lastDay,
    );
    const attention =
      same === undefined
        ? gap && `an earlier lease for these days cannot be ruled out, because ${gap}`
        : `you already have lease ${String(same.id)} for this namespace, through ${dateOf(same.lastDay)}. This would be an additional payment`;
    const notes: Plan["terms"] = [
      ["the key", `is saved in ${path} before you pay. Anyone who has that file can use the lease`],
      ...(attention === undefined ? [] : [["ATTENTION", attention] as const]),
    ];
    return { title: `Lease bandwidth for namespace ${String(namespace)}`, file, terms, notes };
  });
}

/** Accepts only a new file, or one that an unfinished `buy` has left. */
function openUnused(path: string, namespace: NamespaceId): LeaseRecord {
  const refusal = (why: string): OptionError =>
    new OptionError(`${path} exists, and a key is never overwritten: ${why}choose another file with --out`);
  let record: LeaseRecord;
  try {
    record = new LeaseRecord(path);
  } catch (error) {
    throw error instanceof LeaseFileError ? refusal("") : error;
  }
  const held = record.file?.leases.at(-1);
  if (held !== undefined) throw refusal(`it has lease ${String(held.id)}, so use \`lease renew\`, or `);
  if (record.file !== undefined && record.file.namespace !== namespace) {
    throw refusal(`it has an unfinished purchase for namespace ${String(record.file.namespace)}, so finish that, or `);
  }
  try {
    accessSync(dirname(record.path), constants.W_OK);
  } catch (error) {
    throw new OptionError(`cannot write ${path}: ${messageOf(error)}`);
  }
  return record;
}

/** `crema lease renew`. */
export async function renew(options: RenewOptions): Promise<void> {
  const { lease: path } = options;
  const record = new LeaseRecord(path);
  const saved = record.file;
  if (saved === undefined) throw new OptionError(`${path} does not exist: pass the file from \`lease buy\` as --lease`);
  await purchase(options, record, async (account, calendar) => {
    const { id } = clientLeaseOf(saved, path);
    const known = soldLeasesOf(saved);
    // Somebody may have renewed the lease from a copy of the file.
    const { leases, gap } = await recentLeases(account, saved, calendar);
    const own = leases.filter((lease) => known.some((each) => isSameHolder(each, lease)));
    own.sort((one, other) => one.lastDay - other.lastDay);
    const last = own.at(-1);
    if (last === undefined || !own.some((each) => each.id === id)) {
      throw new OptionError(`on L1, lease ${String(id)} has another key than ${path}: buy a new lease`);
    }
    const firstDay = Math.max(last.lastDay, calendar.today) + 1;
    const days = options.days ?? Math.max(1, Math.min(last.lastDay - last.firstDay, calendar.latest - firstDay) + 1);
    const terms = { bytesPerSecond: options.rate ?? last.bytesPerSecond, firstDay, lastDay: firstDay + days - 1 };
    const attentions = [
      firstDay > last.lastDay + 1 &&
        `its last day was ${dateOf(last.lastDay)}, and a renewal cannot start before tomorrow`,
      last.firstDay > calendar.today &&
        own.length > 1 &&
        `it is already renewed through ${dateOf(last.lastDay)}. This would be an additional payment`,
      gap !== undefined && `a renewal from another copy of ${path} cannot be ruled out, because ${gap}`,
    ];
    const programs =
      last.owner === account.address.toLowerCase()
        ? "need no change. They find the renewal on L1, and switch to it by themselves"
        : `must be restarted with the updated ${path}, because ${last.owner} bought the earlier lease`;
    const notes: Plan["terms"] = [
      ["running programs", programs],
      ...attentions.flatMap((text) => (text === false ? [] : [["ATTENTION", text] as const])),
    ];
    const title = `Renew lease ${String(last.id)} for namespace ${String(saved.namespace)}`;
    return { title, file: { ...saved, leases: own }, terms, notes };
  });
}

function recentLeases({ client, book }: Readable, file: LeaseFile, { block }: Calendar) {
  const from = Math.max(book.deployedAtBlock, block - LEASE_BLOCKS);
  const search = { contract: book.leases, namespace: file.namespace, from, to: block };
  return readSoldLeases(client.provider, search, soldLeasesOf(file));
}

/** Finishes an interrupted purchase if that has paid, and otherwise makes a new one. */
async function purchase(given: PaymentOptions, record: LeaseRecord, prepare: Prepare): Promise<void> {
  const options = withNetwork(given);
  const book = readBook(options);
  if (options.leasesContract !== undefined && options.leasesContract !== book.leases) {
    throw new OptionError(`the Leases of ${options.addressBook} is ${book.leases}, not ${options.leasesContract}`);
  }
  const { file, path } = record;
  if (file !== undefined) requireSameNetwork({ book }, file, path);
  if (file?.order !== undefined) {
    const paid = await withL1(options, (l1) => busy("Looking for an earlier payment", findOrdered(l1, file), options));
    if (paid !== undefined) {
      if (options.dryRun !== true) record.save(fulfilled(file, paid));
      const { text, value } = describe(paid, path);
      report(options, {
        text: `An earlier run has paid for this, so nothing was sent.\n${text}`,
        value: { ...value, recovered: true, ...(options.dryRun === true && { dryRun: true }) },
      });
      return;
    }
  }
  // A transaction for the local chain id is invalid everywhere else, so this public key can never pay on a real network.
  const defaults = isLocal({ book }) ? { defaultAccount: developmentLessee() } : {};
  await sendTransaction((account) => plan(account, options, record, prepare), { ...options, ...defaults });
}

async function plan(
  account: Account,
  options: PaymentOptions & L1Options,
  record: LeaseRecord,
  prepare: Prepare,
): Promise<Plan> {
  const { client, book, token, address } = account;
  const added = options.leasesBook === undefined ? undefined : readLeasesBook(options.leasesBook);
  const origin =
    options.leasesContract === undefined ? await requireGenuineLeases(client.provider, book, added) : "genuine";
  const calendar = await readCalendar(account);
  const { title, file, terms, notes } = await prepare(account, calendar);
  const { cost } = await quoteFor(account, terms, calendar);
  const honoured = requireHonoured(await askForRules(options.addressBook), added, terms);
  if (options.maxCost !== undefined && cost > token.parse(options.maxCost)) {
    const most = token.exact(token.parse(options.maxCost));
    throw new TransactionError(`this costs ${token.exact(cost)}, but --max-cost is ${most}`, "LeasesCostTooHigh");
  }
  const { bytesPerSecond, firstDay, lastDay } = terms;
  const values = [file.namespace, toHex(submitterOf(file.key)), bytesPerSecond, firstDay, lastDay, cost] as const;
  const doubt = `the endpoint cannot show how contract ${book.leases} was created. If it is forged, you lose what you pay. Compare this address with one from a source that you trust, and pass that as --leases-contract`;
  return {
    title,
    terms: [
      ["bandwidth", rateText(bytesPerSecond)],
      ["period", `${daysText(terms)}${isLocal(account) ? ". A local network honours it at once" : ""}`],
      ["you pay", `${token.exact(cost)}, and never more. There is no refund for bandwidth that you do not use`],
      ...notes,
      ...(added === undefined ? [] : [["the contract", `is number ${String(added.number)}`] as const]),
      ...honoured,
      ...(origin === "unknown" ? [["NOT CHECKED", doubt] as const] : []),
    ],
    call: await leasesAt(book.leases, client.provider).lease.populateTransaction(...values),
    contract: "Leases",
    payment: { amount: cost, spender: book.leases },
    beforeSending: async () => {
      const [afterBlock, afterLease] = [calendar.block, await countLeases(client.provider, book.leases)];
      if (record.file !== undefined && (await findOrdered(account, record.file)) !== undefined) {
        throw new TransactionError("an earlier run has just paid for this, so nothing was sent: run this again");
      }
      record.save({ ...file, order: { ...terms, owner: address.toLowerCase(), afterBlock, afterLease } });
      const advice = ". If this is interrupted, run the same command again: it does not pay twice";
      printNotice(`saved ${record.path}${options.callsFor === undefined ? advice : ""}`);
    },
    afterCalls: `The calls fail if the price rises first, or after ${dateOf(firstDay - 1)} UTC. Once they are mined, run this command again to add the lease to ${record.path}.`,
    event: "Leased",
    done: async (event) => {
      const lease = soldLeaseOf(event);
      try {
        record.save(fulfilled(file, lease));
      } catch (error) {
        throw new TransactionError(
          `you have bought lease ${String(lease.id)}, but it is not in the file yet: ${messageOf(error)}`,
        );
      }
      // The lease is paid for, so a failure to wait must not look like a failure to buy.
      if (isLocal(account)) await busy("Waiting for the nodes", untilFinal(account), options).catch(() => undefined);
      const { text, value } = describe(lease, record.path);
      return { text: `You paid ${token.exact(cost)}.\n${text}`, value: { ...value, cost: token.plain(cost) } };
    },
  };
}

function describe(lease: SoldLease, path: string): Report {
  const { id, namespace, owner, submitter, bytesPerSecond } = lease;
  return {
    text:
      `Lease ${String(id)} gives namespace ${String(namespace)} ${rateText(bytesPerSecond)} for ${daysText(lease)}.\n` +
      `Its key is in ${path}. Pass that file to \`crema submit --lease\`, to readLeaseFile in the SDK, or as leaseKeyFile.`,
    value: { lease: id, namespace, owner, submitter, ...termsValue(lease), file: path },
  };
}

/** LEASE-11: waits until a local network's nodes know the lease, so that the user's next command can use it. */
async function untilFinal({ client }: Readable): Promise<void> {
  const bought = (await client.latestBlock()).number;
  let [newest, minedAtMs] = [bought, systemClock.monotonicMs()];
  while (((await client.finalizedBlock())?.number ?? 0n) < bought) {
    await sleep(systemClock, LOCAL_POLL_MS);
    const { number } = await client.latestBlock();
    if (number > newest) [newest, minedAtMs] = [number, systemClock.monotonicMs()];
    if (systemClock.monotonicMs() - minedAtMs > LOCAL_IDLE_MS || newest - bought > LOCAL_BLOCKS_MAX) return;
  }
  await sleep(systemClock, LOCAL_NODES_MS);
}
