import { Interface, toBeHex, type Provider } from "ethers";

import { systemClock } from "../../runtime/clock.ts";
import type { DevelopmentToken, StakeTable } from "../contracts.ts";
import type { AddressBook } from "../deployment/addressBook.ts";
import { immutablesOf, type DeployedCode } from "../deployment/deployedCode.ts";
import { atOneBlock } from "../rpc/atOneBlock.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { DROPPED, readPastEvents, type Gap } from "../rpc/pastEvents.ts";
import { mapInBatches } from "../rpc/ranges.ts";
import { holdingsReader, numbersFrom, readTicket } from "./holdings.ts";
import { normalizeName, readProfile } from "./profile.ts";
import { isOpen, yieldsOf, type Yields } from "./stakeRules.ts";
import { partOf, readRecord, type ValidatorRecord } from "./validatorRecord.ts";

/**
 * Reads stake from Ethereum, for the page and for the commands. Times are in milliseconds, amounts in the token's smallest unit.
 * Whatever the contracts' state can tell is read from it, because endpoints drop old events.
 */

/** Only the oldest validators are listed. */
export const VALIDATORS_MAX = 1_000;
/** The number of validators read per call. */
const LISTED_MAX = 100;
/** Shares that nobody owns, see `StakeTable`. */
const VIRTUAL_SHARES = 1_000n;
/** Blocks between two readings of the highest penalty. Most L1 nodes keep the state of this many. */
const RAMP_BLOCKS = 100;
const YIELDS_MS = 10 * 60_000;
const NAMES_MS = 60_000;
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
  /** How much the stake has grown, including what was withdrawn. Undefined if events are missing. */
  readonly rewards: bigint | undefined;
}

export interface Ticket {
  readonly number: bigint;
  readonly owner: string;
  readonly id: number;
  readonly amount: bigint;
  readonly openedAtMs: number;
  readonly unlockAtMs: number;
}

export interface Funds {
  readonly balance: bigint;
  /** The stake table's allowance. */
  readonly approved: bigint;
}

/** What an account owns at one block. */
export interface Holdings extends Funds {
  readonly ether: bigint;
  readonly delegations: readonly Delegation[];
  /** Total rewards from all validators, including former ones. Undefined if events are missing. */
  readonly rewards: bigint | undefined;
  readonly tickets: readonly Ticket[];
  /** The validators of the delegations and tickets. */
  readonly validators: readonly Validator[];
  /** Why the rewards are unknown. */
  readonly gap: Gap | undefined;
  /** Where the account may own more than is listed, such as `tickets 1 to 500`. Only set together with `gap`. */
  readonly unsearched: string | undefined;
}

export interface YieldEstimate {
  /** Undefined before the second payout, or if events are missing. */
  readonly yields: Yields | undefined;
  readonly gap: Gap | undefined;
}

export interface StakeSource {
  readonly network: Pick<AddressBook, "stakeTable" | "leases" | "deployedAtBlock">;
  readonly contracts: { readonly stakeTable: StakeTable; readonly token: DevelopmentToken };
  readonly provider: Provider;
  /** This version's stake table. With it, the terms need no older state. */
  readonly stakeTableCode?: DeployedCode;
}

export function staking(source: StakeSource) {
  const { network, provider, stakeTableCode } = source;
  const { stakeTable, token } = source.contracts;
  const ownedBy = holdingsReader(source);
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
  async function listed(ids: readonly number[], blockTag: number | "latest"): Promise<readonly Validator[]> {
    const pages = await mapInBatches(numbersFrom(0, Math.ceil(ids.length / LISTED_MAX) - 1), (index) =>
      stakeTable.list(ids.slice(index * LISTED_MAX, (index + 1) * LISTED_MAX), { blockTag }),
    );
    const found = pages.flat();
    return ids.flatMap((id, index) => {
      const listing = found[index];
      return listing === undefined || BigInt(listing.validator.keyHash) === 0n ? [] : validatorOf(id, listing);
    });
  }

  async function validators(): Promise<readonly Validator[]> {
    const found = await atOneBlock(provider, async (blockTag) => {
      const count = Math.min(VALIDATORS_MAX, Number(await stakeTable.validatorCount({ blockTag })));
      return listed(numbersFrom(1, count), blockTag);
    });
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

  /** The penalty cap is the same for all validators, so this queries the unused id 0. */
  async function highestAt(blockTag: number): Promise<Highest | undefined> {
    const [block, [, penalty]] = await Promise.all([provider.getBlock(blockTag), stakeTable.penalty(0, { blockTag })]);
    return block === null ? undefined : { atMs: block.timestamp * 1_000, penalty };
  }

  /** The penalty cap at the launch. It has no getter, so it is read from the code. Undefined for another version's code. */
  const highestAtLaunch = cached(Infinity, async (): Promise<Highest | undefined> => {
    const values = stakeTableCode && immutablesOf(await provider.getCode(network.stakeTable), stakeTableCode);
    const [launchedAt, penalty] = [values?.get("LAUNCHED_AT"), values?.get("LAUNCH_PENALTY")];
    return launchedAt === undefined || penalty === undefined
      ? undefined
      : { atMs: Number(launchedAt) * 1_000, penalty };
  });

  /** An earlier sample of the penalty cap. Without one, users are told that they can lose everything. */
  async function highestBefore(number: number): Promise<Highest | undefined> {
    const sample = (blockTag: number): Promise<Highest | undefined> => highestAt(blockTag).catch(() => undefined);
    return (
      (await highestAtLaunch()) ??
      (await sample(Math.max(number - RAMP_BLOCKS, network.deployedAtBlock + 2))) ??
      // A node that has just started from a snapshot has no older states yet.
      sample(number - 1)
    );
  }

  /**
   * Checks that the endpoint has the events of all payouts since a block. The state tells which block created each committee,
   * so this asks for the event of the last one before that block. There are no payouts before the first committee.
   */
  async function gapSince(from: number): Promise<Gap | undefined> {
    const createdAt = async (id: number): Promise<number> => Number((await stakeTable.committee(id)).createdBlock);
    let [id, last] = [1, Number(await stakeTable.committeeCount())];
    if (last === 0) return undefined;
    while (id < last) {
      const middle = Math.ceil((id + last) / 2);
      if ((await createdAt(middle)) <= from) id = middle;
      else last = middle - 1;
    }
    const block = await createdAt(id);
    const topics = [stakeTable.interface.getEvent("CommitteeCreated")?.topicHash ?? "", toBeHex(id, 32)];
    const { logs, gap } = await readPastEvents(provider, {
      address: network.stakeTable,
      topics,
      from: block,
      to: block,
    });
    return gap ?? (logs.length > 0 ? undefined : DROPPED);
  }

  async function yields(): Promise<YieldEstimate> {
    const to = await provider.getBlockNumber();
    const from = Math.max(network.deployedAtBlock, to - MONTH_BLOCKS);
    const missing = await gapSince(from);
    if (missing !== undefined) return { yields: undefined, gap: missing };
    const topics = [PAID.getEvent("CommitteePaid")?.topicHash ?? ""];
    const { logs, gap } = await readPastEvents(provider, { address: network.leases, topics, from, to });
    if (gap !== undefined) return { yields: undefined, gap };
    const payouts = logs.map((log) => {
      const { day, paid: amount } = PAID.parseLog(log)?.args.toObject() ?? {};
      return { day: Number(day), amount: BigInt(String(amount)) };
    });
    return { yields: yieldsOf(payouts, await validators()), gap: undefined };
  }

  const estimate = cached(YIELDS_MS, yields);

  async function funds(owner: string, blockTag: number | "latest" = "latest"): Promise<Funds> {
    const [balance, approved] = await Promise.all([
      token.balanceOf(owner, { blockTag }),
      token.allowance(owner, network.stakeTable, { blockTag }),
    ]);
    return { balance, approved };
  }

  async function holdingsAt(owner: string, blockTag: number): Promise<Holdings> {
    const [{ shares: held, tickets, paidIn, gap, unsearched }, { balance, approved }, ether] = await Promise.all([
      ownedBy(owner, blockTag),
      funds(owner, blockTag),
      provider.getBalance(owner, blockTag),
    ]);
    const involved = await listed([...new Set([...held.keys(), ...tickets.map(({ id }) => id)])], blockTag);
    const delegations = involved.map(({ id, stake, shares: total }): Delegation => {
      const shares = held.get(id) ?? 0n;
      const worth = worthOf(shares, stake, total);
      return { id, shares, worth, rewards: paidIn && worth - (paidIn.get(id) ?? 0n) };
    });
    return {
      balance,
      approved,
      ether,
      tickets,
      delegations: delegations.filter(({ shares }) => shares > 0n),
      rewards: paidIn && delegations.reduce((sum, { rewards = 0n }) => sum + rewards, 0n),
      validators: involved,
      gap,
      unsearched,
    };
  }

  return {
    validators,
    listed,
    funds,
    validator: async (id: number): Promise<Validator | undefined> => (await listed([id], "latest"))[0],
    /** The number of validators that `validators` leaves out. */
    unlisted: async (): Promise<number> => Math.max(0, Number(await stakeTable.validatorCount()) - VALIDATORS_MAX),
    /** Undefined if the ticket was paid, or never existed. */
    ticket: (number: bigint): Promise<Ticket | undefined> => readTicket(source, number, "latest"),
    yields: async (): Promise<Yields | undefined> => (await estimate()).yields,
    /** Why `yields` is undefined, if events are missing. */
    yieldsGap: async (): Promise<Gap | undefined> => (await estimate()).gap,

    /** Names of the validators that have one, by id. */
    names: cached(NAMES_MS, async (): Promise<Readonly<Record<number, string>>> => {
      const named = (await validators()).filter(({ name }) => name !== "");
      return Object.fromEntries(named.map(({ id, name }) => [id, name]));
    }),

    record: (id: number): Promise<ValidatorRecord> =>
      atOneBlock(provider, (blockTag) => readRecord(source, id, blockTag)),

    terms: async (): Promise<Terms> => {
      const [[symbol, unbonding, rotation, bond, minSeatStake], [before, now]] = await Promise.all([
        fixed(),
        atOneBlock(provider, (blockTag) => Promise.all([highestBefore(blockTag), highestAt(blockTag)])),
      ]);
      if (now === undefined)
        throw new L1DataError("the Ethereum endpoint does not have its own newest block: try again");
      const aheadMs = now.atMs - systemClock.wallMs();
      return {
        symbol,
        bond,
        minSeatStake,
        unbondingMs: Number(unbonding) * 1_000,
        rotationMs: Number(rotation) * 1_000,
        // Ethereum's newest block is always a few seconds old.
        aheadMs: Math.abs(aheadMs) < 60_000 ? 0 : aheadMs,
        ramp: [before ?? now, now],
      };
    },

    holdings: (owner: string): Promise<Holdings> => atOneBlock(provider, (blockTag) => holdingsAt(owner, blockTag)),
  };
}

/** One entry in the result of `StakeTable.list`. */
type Listing = Awaited<ReturnType<StakeTable["list"]>>[number];

function validatorOf(id: number, { validator, own, penalty, highestPenalty }: Listing): Validator {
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
    namesakes: [],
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

/** Like `StakeTable.toAssets`. */
function worthOf(shares: bigint, assets: bigint, totalShares: bigint): bigint {
  return (shares * (assets + 1n)) / (totalShares + VIRTUAL_SHARES);
}

/** The fewest shares that are worth an amount. */
export function sharesFor(amount: bigint, assets: bigint, totalShares: bigint): bigint {
  const [product, divisor] = [amount * (totalShares + VIRTUAL_SHARES), assets + 1n];
  return (product + divisor - 1n) / divisor;
}
