import { Interface, toBeHex, zeroPadValue, type Log, type LogDescription, type Provider } from "ethers";

import { systemClock } from "../runtime/clock.ts";
import type { AddressBook } from "./addressBook.ts";
import type { DevelopmentToken, StakeTable } from "./contracts.ts";
import { isRangeTooLarge } from "./l1Logs.ts";
import { normalizeName, readProfile } from "./profile.ts";
import { mapInBatches, inRanges, RangeSize } from "./ranges.ts";
import { BASIS_POINTS, isOpen, yieldsOf, type Yields } from "./stakeRules.ts";

/**
 * Reads stake from Ethereum, for the page and for the commands. Times are in milliseconds, amounts in the token's smallest unit.
 */

/** Only the oldest validators are listed. */
const VALIDATORS_MAX = 1_000;
/** The number of validators read per call. */
const LISTED_MAX = 100;
/** Shares that nobody owns, see `StakeTable`. */
const VIRTUAL_SHARES = 1_000n;
/** Blocks between the two readings of the highest penalty. L1 nodes keep the state of at least this many. */
const RAMP_BLOCKS = 100;
const YIELDS_MS = 10 * 60_000;
const NAMES_MS = 60_000;
/** Events in this many recent blocks are reread, because a reorg may still replace them. */
const SETTLED_BLOCKS = 64;
/** An account may have shares or tickets after these events. Operators get shares as commission. */
const OWNED = ["ValidatorRegistered", "OperatorChanged", "Delegated", "Undelegated"];
const MONTH_BLOCKS = 30 * 7_200;
/** The contract `Leases` emits this event once a day. */
export const PAID = new Interface([
  "event CommitteePaid(uint64 indexed committee, uint256 day, uint256 paid, uint256 burned)",
]);

export interface Validator {
  readonly id: number;
  /** Both are empty if the operator has not set them. */
  readonly name: string;
  readonly website: string;
  /** Other open validators whose name looks the same. Only `validators` fills this list. */
  readonly namesakes: readonly number[];
  readonly operator: string;
  readonly stake: bigint;
  readonly shares: bigint;
  /** The operator's own stake. */
  readonly own: bigint;
  readonly hasSeat: boolean;
  /** Fraction of each reward. */
  readonly commission: number;
  /** An announced commission increase. */
  readonly rise: { readonly commission: number; readonly atMs: number } | undefined;
  readonly exitedAtMs: number | undefined;
  readonly slashedAtMs: number | undefined;
  readonly isSettled: boolean;
  /**
   * The penalty if the validator were slashed now or, after a slash, the penalty known so far. `penaltyWorstCase` is the
   * cap. 1e18 is 100%.
   */
  readonly penalty: bigint;
  readonly penaltyWorstCase: bigint;
}

/** The rules that the contract was deployed with, and its clock. */
export interface Terms {
  readonly symbol: string;
  readonly unbondingMs: number;
  readonly rotationMs: number;
  readonly bond: bigint;
  readonly minSeatStake: bigint;
  /** How far Ethereum's clock is ahead of this machine's; 0 unless one of the clocks was shifted. */
  readonly aheadMs: number;
  /** Two samples of the penalty cap, which rises linearly between and after them. */
  readonly ramp: readonly [Highest, Highest];
}

export interface Highest {
  readonly atMs: number;
  readonly penalty: bigint;
}

export interface Delegation {
  readonly id: number;
  readonly shares: bigint;
  readonly worth: bigint;
  /** How much the stake has grown, including what was withdrawn. */
  readonly rewards: bigint;
}

export interface Ticket {
  readonly number: bigint;
  readonly owner: string;
  readonly id: number;
  readonly amount: bigint;
  readonly openedAtMs: number;
  readonly unlockAtMs: number;
}

export interface Holdings {
  readonly balance: bigint;
  /** The stake table's allowance. */
  readonly approved: bigint;
  readonly ether: bigint;
  readonly delegations: readonly Delegation[];
  /** Total rewards from all validators, including former ones. */
  readonly rewards: bigint;
  readonly tickets: readonly Ticket[];
}

export interface StakeSource {
  readonly network: Pick<AddressBook, "stakeTable" | "leases" | "deployedAtBlock">;
  readonly contracts: { readonly stakeTable: StakeTable; readonly token: DevelopmentToken };
  readonly provider: Provider;
}

export function staking({ network, contracts, provider }: StakeSource) {
  const { stakeTable, token } = contracts;
  const topicOf = (event: string): string => stakeTable.interface.getEvent(event)?.topicHash ?? "";
  const histories = new Map<string, History>();
  const fixed = cached(Infinity, () =>
    Promise.all([
      token.symbol(),
      stakeTable.UNBONDING(),
      stakeTable.ROTATION_INTERVAL(),
      stakeTable.BOND(),
      stakeTable.MIN_SEAT_STAKE(),
    ]),
  );

  /** Leaves out ids that do not exist. */
  async function listed(ids: readonly number[]): Promise<readonly Listed[]> {
    const pages = Array.from({ length: Math.ceil(ids.length / LISTED_MAX) }, (_, index) =>
      stakeTable.list(ids.slice(index * LISTED_MAX, (index + 1) * LISTED_MAX)),
    );
    const found = (await Promise.all(pages)).flat();
    return ids.flatMap((id, index) => {
      const listing = found[index];
      return listing === undefined || BigInt(listing.validator.keyHash) === 0n ? [] : validatorOf(id, listing);
    });
  }

  async function validators(): Promise<readonly Validator[]> {
    const count = Math.min(VALIDATORS_MAX, Number(await stakeTable.validatorCount()));
    const found = await listed(Array.from({ length: count }, (_, index) => index + 1));
    // `Map.groupBy` is missing in Node 20.
    const alike = new Map<string, readonly number[]>();
    for (const { id, name } of found.filter(isOpen)) {
      if (name !== "") alike.set(normalizeName(name), [...(alike.get(normalizeName(name)) ?? []), id]);
    }
    return found.map((each) => {
      const namesakes = isOpen(each) ? (alike.get(normalizeName(each.name)) ?? []) : [];
      return { ...each, namesakes: namesakes.filter((id) => id !== each.id) };
    });
  }

  async function validator(id: number): Promise<Validator | undefined> {
    const [found] = await listed([id]);
    return found && { ...found, namesakes: [] };
  }

  /** Undefined if the ticket was paid, or never existed. */
  async function ticket(number: bigint): Promise<Ticket | undefined> {
    const { owner, amount, id, openedAt, unlockAt } = await stakeTable.ticket(number);
    if (BigInt(owner) === 0n) return undefined;
    const times = { openedAtMs: Number(openedAt) * 1_000, unlockAtMs: Number(unlockAt) * 1_000 };
    return { number, owner, amount, id: Number(id), ...times };
  }

  /** The penalty cap is the same for all validators, so this queries the unused id 0. */
  async function highestAt(blockTag: number): Promise<Highest> {
    const [block, [, penalty]] = await Promise.all([provider.getBlock(blockTag), stakeTable.penalty(0, { blockTag })]);
    return { atMs: Number(block?.timestamp) * 1_000, penalty };
  }

  async function logs(
    topics: (string | string[] | null)[],
    from: number,
    to: number,
    address: string = network.stakeTable,
  ): Promise<readonly Log[]> {
    const all: Log[] = [];
    const read = (fromBlock: bigint, toBlock: bigint): Promise<Log[]> =>
      provider.getLogs({ address, topics, fromBlock, toBlock });
    const pages = inRanges({ from: BigInt(from), to: BigInt(to), size: new RangeSize(), read, isRangeTooLarge });
    for await (const { found } of pages) all.push(...found);
    return all;
  }

  /** All events that can give an account shares or tickets. */
  async function historyOf(owner: string): Promise<readonly Log[]> {
    const known = histories.get(owner) ?? { next: network.deployedAtBlock, logs: [] };
    const newest = await provider.getBlockNumber();
    const account = zeroPadValue(owner, 32);
    const fresh = await Promise.all([
      logs([OWNED.map(topicOf), null, account], known.next, newest),
      logs([topicOf("TicketTransferred"), null, null, account], known.next, newest),
    ]);
    const all = [...known.logs, ...fresh.flat()];
    const next = Math.max(known.next, newest - SETTLED_BLOCKS);
    histories.set(owner, { next, logs: all.filter(({ blockNumber }) => blockNumber < next) });
    return all;
  }

  async function yields(): Promise<Yields | undefined> {
    const newest = await provider.getBlockNumber();
    const from = Math.max(network.deployedAtBlock, newest - MONTH_BLOCKS);
    const paid = await logs([PAID.getEvent("CommitteePaid")?.topicHash ?? ""], from, newest, network.leases);
    const payouts = paid.map((log) => {
      const { day, paid: amount } = PAID.parseLog(log)?.args.toObject() ?? {};
      return { day: Number(day), amount: BigInt(String(amount)) };
    });
    return yieldsOf(payouts, await validators());
  }

  return {
    validators,
    validator,
    ticket,
    yields: cached(YIELDS_MS, yields),

    /** Names of the validators that have one, by id. */
    names: cached(NAMES_MS, async (): Promise<Readonly<Record<number, string>>> => {
      const named = (await validators()).filter(({ name }) => name !== "");
      return Object.fromEntries(named.map(({ id, name }) => [id, name]));
    }),

    /** The history of a validator, the newest event first. */
    record: async (id: number): Promise<readonly ValidatorEvent[]> => {
      const topics = [RECORDED.map(topicOf), toBeHex(id, 32)];
      const found = (await logs(topics, network.deployedAtBlock, await provider.getBlockNumber())).slice(-DEEDS_MAX);
      const blocks = await Promise.all(
        [...new Set(found.map(({ blockNumber }) => blockNumber))].map((at) => provider.getBlock(at)),
      );
      const [registration] = found;
      return found.toReversed().flatMap((log) => {
        // The first key is part of the registration.
        if (log !== registration && log.transactionHash === registration?.transactionHash) return [];
        const event = stakeTable.interface.parseLog(log);
        const seconds = blocks.find((block) => block?.number === log.blockNumber)?.timestamp;
        return event === null || seconds === undefined ? [] : deedOf(event, seconds * 1_000);
      });
    },

    terms: async (): Promise<Terms> => {
      const newest = await provider.getBlock("latest");
      const number = newest?.number ?? 0;
      const [[symbol, unbonding, rotation, bond, minSeatStake], now, before] = await Promise.all([
        fixed(),
        highestAt(number),
        // A node that has just started from a snapshot has no older states yet.
        highestAt(Math.max(number - RAMP_BLOCKS, network.deployedAtBlock + 2)).catch(() => highestAt(number - 1)),
      ]);
      const aheadMs = now.atMs - systemClock.wallMs();
      return {
        symbol,
        bond,
        minSeatStake,
        unbondingMs: Number(unbonding) * 1_000,
        rotationMs: Number(rotation) * 1_000,
        // Ethereum's newest block is always a few seconds old.
        aheadMs: Math.abs(aheadMs) < 60_000 ? 0 : aheadMs,
        ramp: [before, now],
      };
    },

    holdings: async (owner: string): Promise<Holdings> => {
      const [history, balance, approved, ether] = await Promise.all([
        historyOf(owner),
        token.balanceOf(owner),
        token.allowance(owner, network.stakeTable),
        provider.getBalance(owner),
      ]);
      const paidIn = new Map<number, bigint>();
      const numbers = new Set<bigint>();
      for (const log of history) {
        const event = stakeTable.interface.parseLog(log);
        const valueOf = (name: string): bigint => BigInt(String(event?.args.getValue(name)));
        if (event?.name === "Undelegated" || event?.name === "TicketTransferred") numbers.add(valueOf("ticket"));
        if (event?.name === "TicketTransferred") continue;
        const id = Number(valueOf("id"));
        const before = paidIn.get(id) ?? 0n;
        if (event?.name === "Delegated") paidIn.set(id, before + valueOf("amount"));
        else if (event?.name === "Undelegated") paidIn.set(id, before - valueOf("amount"));
        else paidIn.set(id, before);
      }
      const delegations = await Promise.all(
        (await listed([...paidIn.keys()])).map(async ({ id, stake: assets, shares: total }): Promise<Delegation> => {
          const shares = await stakeTable.sharesOf(owner, id);
          const worth = worthOf(shares, assets, total);
          return { id, shares, worth, rewards: worth - (paidIn.get(id) ?? 0n) };
        }),
      );
      const tickets = (await mapInBatches([...numbers], ticket)).flatMap((found) => found ?? []);
      return {
        balance,
        approved,
        ether,
        tickets: tickets.filter((each) => each.owner.toLowerCase() === owner.toLowerCase()),
        delegations: delegations.filter(({ shares }) => shares > 0n),
        rewards: delegations.reduce((sum, each) => sum + each.rewards, 0n),
      };
    },
  };
}

type Listed = Omit<Validator, "namesakes">;
/** One entry in the result of `StakeTable.list`. */
type Listing = Awaited<ReturnType<StakeTable["list"]>>[number];

function validatorOf(id: number, { validator, own, penalty, highestPenalty }: Listing): Listed {
  const { exitedAt, slashedAt, commission, nextCommission, nextCommissionAt } = validator;
  const now = BigInt(Math.floor(systemClock.wallMs() / 1_000));
  const isChanging = now < nextCommissionAt;
  const rise = { commission: partOf(nextCommission), atMs: Number(nextCommissionAt) * 1_000 };
  return {
    id,
    own,
    penalty,
    penaltyWorstCase: highestPenalty,
    ...readProfile(validator),
    operator: validator.operator,
    stake: validator.assets,
    shares: validator.shares,
    hasSeat: validator.seat !== 0n,
    commission: partOf(isChanging ? commission : nextCommission),
    rise: isChanging && nextCommission > commission ? rise : undefined,
    exitedAtMs: exitedAt === 0n ? undefined : Number(exitedAt) * 1_000,
    slashedAtMs: slashedAt === 0n ? undefined : Number(slashedAt) * 1_000,
    isSettled: validator.settled,
  };
}

const partOf = (points: bigint): number => Number(points) / Number(BASIS_POINTS);

/** An event in the history of a validator. */
export type ValidatorEvent = { readonly atMs: number } & (
  | { readonly kind: "registered" | "operator" | "exited" | "slashed" | "key" }
  | { readonly kind: "commission"; readonly commission: number; readonly fromMs: number }
  | { readonly kind: "name"; readonly name: string }
  | { readonly kind: "settled"; readonly penalty: bigint }
);

const DEEDS_MAX = 20;
const RECORDED = [
  "ValidatorRegistered",
  "OperatorChanged",
  "ValidatorExited",
  "ValidatorSlashed",
  "ValidatorSettled",
  "KeyChanged",
  "CommissionChanged",
  "ProfileChanged",
];

function deedOf({ name, args }: LogDescription, atMs: number): ValidatorEvent | [] {
  const valueOf = (argument: string): bigint => BigInt(String(args.getValue(argument)));
  switch (name) {
    case "ValidatorRegistered":
      return { atMs, kind: "registered" };
    case "OperatorChanged":
      return { atMs, kind: "operator" };
    case "ValidatorExited":
      return { atMs, kind: "exited" };
    case "ValidatorSlashed":
      return { atMs, kind: "slashed" };
    case "ValidatorSettled":
      return { atMs, kind: "settled", penalty: valueOf("penalty") };
    case "KeyChanged":
      return { atMs, kind: "key" };
    case "CommissionChanged":
      return {
        atMs,
        kind: "commission",
        commission: partOf(valueOf("commission")),
        fromMs: Number(valueOf("effectiveAt")) * 1_000,
      };
    case "ProfileChanged": {
      const [called, website] = ["name", "website"].map((argument) => String(args.getValue(argument)));
      return { atMs, kind: "name", name: readProfile({ name: called ?? "", website: website ?? "" }).name };
    }
    default:
      return [];
  }
}

/** Caches the result of `ask` for `forMs`. */
function cached<T>(forMs: number, ask: () => Promise<T>): () => Promise<T> {
  let last: { readonly answer: Promise<T>; readonly atMs: number } | undefined;
  return () => {
    if (last !== undefined && systemClock.wallMs() - last.atMs < forMs) return last.answer;
    const answer = ask();
    last = { answer, atMs: systemClock.wallMs() };
    answer.catch(() => {
      last = undefined;
    });
    return answer;
  };
}

interface History {
  /** The first block whose events are not cached yet. */
  readonly next: number;
  readonly logs: readonly Log[];
}

/** Like `StakeTable.toAssets`. */
function worthOf(shares: bigint, assets: bigint, totalShares: bigint): bigint {
  return (shares * (assets + 1n)) / (totalShares + VIRTUAL_SHARES);
}

/** The fewest shares that are worth an amount. */
export function sharesFor(amount: bigint, assets: bigint, totalShares: bigint): bigint {
  const [product, divisor] = [amount * (totalShares + VIRTUAL_SHARES), assets + 1n];
  return (product + divisor - 1n) / divisor;
}
