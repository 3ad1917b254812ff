import { zeroPadValue, type Log, type Provider } from "ethers";

import { systemClock } from "../../runtime/clock.ts";
import { setNewest } from "../../runtime/keepNewest.ts";
import { isHistoryGone } from "../rpc/history.ts";
import { DROPPED, readPastEvents, type Gap } from "../rpc/pastEvents.ts";
import { mapInBatches } from "../rpc/ranges.ts";
import type { StakeSource, Ticket } from "./staking.ts";

/**
 * Finds an account's shares and tickets. The stake table has no list of them, so they are searched for in its state. Events
 * only add places to look, and tell what the account paid in.
 */

/** The number of validators, oldest first, whose pools are searched. */
export const POOLS_MAX = 5_000;
/** The number of tickets, newest first, that are searched if events are missing. */
export const TICKETS_MAX = 20_000;
/** The number of tickets that are searched anyway, to check the events. */
const TICKETS_CHECKED = 256;
/** The page asks every few seconds. It searches again after this time, or once the account has sent a transaction. */
const SEARCH_MS = 60_000;
/** Events in this many recent blocks are reread, because a reorg may still replace them. */
const SETTLED_BLOCKS = 64;
const ACCOUNTS_MAX = 16;
/** An account may have shares or tickets after these events. Operators get shares as commission. */
const OWNED = ["ValidatorRegistered", "OperatorChanged", "Delegated", "Undelegated"];

export interface Owned {
  /** By validator. It includes the pools that the events say the account has left. */
  readonly shares: ReadonlyMap<number, bigint>;
  readonly tickets: readonly Ticket[];
  /** What the account delegated to each validator, minus what it undelegated. Undefined if events are missing. */
  readonly paidIn: ReadonlyMap<number, bigint> | undefined;
  readonly gap: Gap | undefined;
  /** What neither the events nor the search covered, such as `tickets 1 to 500`. */
  readonly unsearched: string | undefined;
}

/** An account's events in the blocks before `next`. */
interface History {
  readonly next: number;
  readonly logs: readonly Log[];
  readonly gap: Gap | undefined;
}

/** What is remembered about an account from its last search. */
interface Search {
  readonly atMs: number;
  readonly nonce: number;
  readonly history: History;
  readonly ids: readonly number[];
  readonly numbers: readonly bigint[];
  /** Whether the search covered `TICKETS_MAX` tickets. */
  readonly isDeep: boolean;
  readonly unsearched: string | undefined;
}

/** Undefined if the ticket was paid, or never existed. */
export async function readTicket(
  { contracts }: StakeSource,
  number: bigint,
  blockTag: number | "latest",
): Promise<Ticket | undefined> {
  const { owner, amount, id, openedAt, unlockAt } = await contracts.stakeTable.ticket(number, { blockTag });
  if (BigInt(owner) === 0n) return undefined;
  const times = { openedAtMs: Number(openedAt) * 1_000, unlockAtMs: Number(unlockAt) * 1_000 };
  return { number, owner, amount, id: Number(id), ...times };
}

/** The slot of `StakeTable` that ends with `_ticketCount` (48 bits) and `validatorCount` (32 bits). */
const COUNTS_SLOT = 2;

/**
 * The number of tickets that were ever opened. It has no getter, so it is read from storage. Undefined if the endpoint does not
 * serve storage, or the contract is of another version that keeps the count elsewhere.
 */
export async function readTicketCount(
  provider: Provider,
  stakeTable: string,
  validatorCount: number,
  blockTag: number,
): Promise<number | undefined> {
  try {
    const word = BigInt(await provider.getStorage(stakeTable, COUNTS_SLOT, blockTag));
    return word >> 224n === BigInt(validatorCount) ? Number(BigInt.asUintN(48, word >> 176n)) : undefined;
  } catch (error) {
    if (isHistoryGone(error)) throw error;
    return undefined;
  }
}

/** The whole numbers from `first` to `last`. */
export function numbersFrom(first: number, last: number): readonly number[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => first + index);
}

/** Returns a function that finds what an account owns at a block. */
export function holdingsReader(source: StakeSource): (owner: string, blockTag: number) => Promise<Owned> {
  const { network, provider } = source;
  const { stakeTable } = source.contracts;
  const topicOf = (event: string): string => stakeTable.interface.getEvent(event)?.topicHash ?? "";
  const searches = new Map<string, Search>();

  /** Endpoints drop the oldest events first, so one that has the first registration should have all later events too. */
  async function gapAtStart(to: number): Promise<Gap | undefined> {
    const topics = [topicOf("ValidatorRegistered")];
    const search = { address: network.stakeTable, topics, from: network.deployedAtBlock, to, isFirstEnough: true };
    const { logs, gap } = await readPastEvents(provider, search);
    return gap ?? (BigInt(logs[0]?.topics[1] ?? 0) === 1n ? undefined : DROPPED);
  }

  /** All events that can give an account shares or tickets, and the part of them that can be remembered. */
  async function eventsOf(owner: string, known: History | undefined, to: number) {
    const account = zeroPadValue(owner, 32);
    const range = { address: network.stakeTable, from: known?.next ?? network.deployedAtBlock, to };
    const [owned, given, start] = await Promise.all([
      readPastEvents(provider, { ...range, topics: [OWNED.map(topicOf), null, account] }),
      readPastEvents(provider, { ...range, topics: [topicOf("TicketTransferred"), null, null, account] }),
      known === undefined ? gapAtStart(to) : known.gap,
    ]);
    const logs = [...(known?.logs ?? []), ...owned.logs, ...given.logs];
    const gap = owned.gap ?? given.gap ?? start;
    const next = Math.max(range.from, to - SETTLED_BLOCKS);
    return { logs, gap, history: { next, gap, logs: logs.filter(({ blockNumber }) => blockNumber < next) } };
  }

  return async (owner, blockTag) => {
    const [nonce, validators] = await Promise.all([
      provider.getTransactionCount(owner, blockTag),
      stakeTable.validatorCount({ blockTag }).then(Number),
    ]);
    if (validators === 0) {
      return { shares: new Map(), tickets: [], paidIn: new Map(), gap: undefined, unsearched: undefined };
    }
    const last = searches.get(owner);
    const isRecent = last !== undefined && systemClock.monotonicMs() - last.atMs < SEARCH_MS;
    const recent = isRecent && last.nonce === nonce ? last : undefined;
    // Events with a gap are read again from the start, because the failure may have passed.
    const known = recent !== undefined || last?.history.gap === undefined ? last?.history : undefined;
    const events = await eventsOf(owner, known, blockTag);
    const ledger = ledgerOf(source, events.logs);

    const pools = recent?.ids ?? numbersFrom(1, Math.min(validators, POOLS_MAX));
    const asked = [...new Set([...ledger.paidIn.keys(), ...pools])];
    const found = await mapInBatches(asked, async (id) => {
      return [id, await stakeTable.sharesOf(owner, id, { blockTag })] as const;
    });
    const shares = new Map(found.filter(([id, held]) => held > 0n || ledger.paidIn.has(id)).sort(([a], [b]) => a - b));

    const seen = new Set<bigint>();
    const tickets: Ticket[] = [];
    const look = async (numbers: Iterable<bigint>): Promise<void> => {
      const fresh = [...new Set(numbers)].filter((number) => !seen.has(number));
      for (const number of fresh) seen.add(number);
      for (const ticket of await mapInBatches(fresh, (number) => readTicket(source, number, blockTag))) {
        if (ticket?.owner.toLowerCase() === owner.toLowerCase()) tickets.push(ticket);
      }
    };
    const count = await readTicketCount(provider, network.stakeTable, validators, blockTag);
    const newest = (most: number): readonly bigint[] =>
      count === undefined ? [] : numbersFrom(Math.max(1, count - most + 1), count).map(BigInt);
    await look([...ledger.tickets, ...(recent?.numbers ?? newest(TICKETS_CHECKED))]);

    const gap = events.gap ?? (explains(ledger, shares, tickets) ? undefined : DROPPED);
    const isDeepNow = gap !== undefined && recent?.isDeep !== true;
    if (isDeepNow) await look(newest(TICKETS_MAX));
    const unsearched = isDeepNow ? unsearchedOf(validators, count) : recent?.unsearched;

    const search = {
      atMs: recent?.atMs ?? systemClock.monotonicMs(),
      nonce,
      history: { ...events.history, gap },
      ids: [...shares.keys()],
      numbers: tickets.map(({ number }) => number),
      isDeep: gap !== undefined,
      unsearched,
    };
    setNewest(searches, owner, search, ACCOUNTS_MAX);
    tickets.sort((a, b) => Number(a.number - b.number));
    return { shares, tickets, paidIn: gap === undefined ? ledger.paidIn : undefined, gap, unsearched };
  };
}

function unsearchedOf(validators: number, tickets: number | undefined): string | undefined {
  const parts = validators > POOLS_MAX ? [`validators ${String(POOLS_MAX + 1)} to ${String(validators)}`] : [];
  if (tickets === undefined) parts.push("tickets");
  else if (tickets > TICKETS_MAX) parts.push(`tickets 1 to ${String(tickets - TICKETS_MAX)}`);
  return parts.length === 0 ? undefined : parts.join(" and ");
}

/** What an account's events add up to. */
interface Ledger {
  readonly paidIn: ReadonlyMap<number, bigint>;
  readonly shares: ReadonlyMap<number, bigint>;
  /** The validators that the account has ever operated. */
  readonly operated: ReadonlySet<number>;
  readonly tickets: ReadonlySet<bigint>;
}

function ledgerOf({ contracts }: StakeSource, logs: readonly Log[]): Ledger {
  const [paidIn, shares] = [new Map<number, bigint>(), new Map<number, bigint>()];
  const [operated, tickets] = [new Set<number>(), new Set<bigint>()];
  for (const log of logs) {
    const event = contracts.stakeTable.interface.parseLog(log);
    if (event === null) continue;
    const valueOf = (name: string): bigint => BigInt(String(event.args.getValue(name)));
    if (event.name === "Undelegated" || event.name === "TicketTransferred") tickets.add(valueOf("ticket"));
    if (event.name === "TicketTransferred") continue;
    const id = Number(valueOf("id"));
    const sign = event.name === "Delegated" ? 1n : event.name === "Undelegated" ? -1n : 0n;
    if (sign === 0n) operated.add(id);
    const change = (name: string): bigint => (sign === 0n ? 0n : sign * valueOf(name));
    paidIn.set(id, (paidIn.get(id) ?? 0n) + change("amount"));
    shares.set(id, (shares.get(id) ?? 0n) + change("shares"));
  }
  return { paidIn, shares, operated, tickets };
}

/** Whether the events account for everything that the state shows. An operator may have more shares, from commission. */
function explains(ledger: Ledger, shares: ReadonlyMap<number, bigint>, tickets: readonly Ticket[]): boolean {
  const fits = ([id, held]: readonly [number, bigint]): boolean => {
    const bought = ledger.shares.get(id) ?? 0n;
    return ledger.operated.has(id) ? held >= bought : held === bought;
  };
  return [...shares].every(fits) && tickets.every(({ number }) => ledger.tickets.has(number));
}
