import type { Terms, Ticket, Validator } from "./stakeData.ts";

/** Pure staking calculations that mirror `StakeTable`. */

/** One token, and 100% in the contracts' fractions. */
export const WAD = 10n ** 18n;
export const BASIS_POINTS = 10_000n;
/** Slippage tolerance as a divisor: the share price may rise by 0.1% before a delegation is mined. */
export const SLIPPAGE = 1_000n;
/** Shares that nobody owns, see `StakeTable`. */
const VIRTUAL_SHARES = 1_000n;

/** Converts basis points to a fraction. */
export const partOf = (points: bigint): number => Number(points) / Number(BASIS_POINTS);

/** Like `StakeTable.toAssets`. */
export function worthOf(shares: bigint, assets: bigint, totalShares: bigint): bigint {
  return (shares * (assets + 1n)) / (totalShares + VIRTUAL_SHARES);
}

/** The fewest shares that are worth an amount. */
export function sharesFor(amount: bigint, assets: bigint, totalShares: bigint): bigint {
  const [product, divisor] = [amount * (totalShares + VIRTUAL_SHARES), assets + 1n];
  return (product + divisor - 1n) / divisor;
}

/** Whether a validator accepts delegations. */
export const isOpen = ({ exitedAtMs, slashedAtMs }: Pick<Validator, "exitedAtMs" | "slashedAtMs">): boolean =>
  exitedAtMs === undefined && slashedAtMs === undefined;

/** Returns the penalty cap at the given time. It rises linearly until it reaches 100%. */
export function highestPenalty({ ramp: [before, after] }: Terms, atMs: number): bigint {
  const [elapsed, rise] = [BigInt(after.atMs - before.atMs), after.penalty - before.penalty];
  if (elapsed <= 0n) return WAD;
  const penalty = after.penalty + (rise * BigInt(Math.ceil(atMs - after.atMs))) / elapsed;
  return penalty < WAD ? penalty : WAD;
}

/** Returns when the penalty cap reaches 100%, or undefined if it already has. */
export function fullPenaltyFrom({ ramp: [before, after] }: Terms): number | undefined {
  const rise = after.penalty - before.penalty;
  if (rise <= 0n || after.penalty >= WAD) return undefined;
  return after.atMs + Number(((WAD - after.penalty) * BigInt(after.atMs - before.atMs)) / rise);
}

/** The part of an amount that a penalty takes, rounded up as in the contract. */
export function cut(amount: bigint, penalty: bigint): bigint {
  return (amount * penalty + WAD - 1n) / WAD;
}

/** Rewards that rollups paid for the days up to and including `day`. */
export interface Payout {
  readonly day: number;
  readonly amount: bigint;
}

/** Yearly rewards of each validator after commission, as a fraction of the stake. */
export type Yields = Readonly<Record<number, number>>;

/**
 * Extrapolates the last payouts to a year. Undefined before the second one, because the first can cover any number of days. All
 * validators with a seat have the same yield before commission and `withheld` pay. Their own history would be misleading: an operator could reward
 * its own pool, or withdraw its stake after a reward, to reach the top of the list at no cost.
 */
export function yieldsOf(
  [first, ...later]: readonly Payout[],
  validators: readonly Validator[],
  withheld: ReadonlyMap<number, number> = new Map(),
): Yields | undefined {
  const last = later.at(-1);
  if (first === undefined || last === undefined) return undefined;
  const paid = later.reduce((sum, { amount }) => sum + amount, 0n);
  const earned = ({ id, hasSeat }: Validator): number => (hasSeat ? 1 - (withheld.get(id) ?? 0) : 0);
  const points = (validator: Validator): bigint => BigInt(Math.round(earned(validator) * Number(BASIS_POINTS)));
  const staked = validators.reduce((sum, each) => sum + (each.stake * points(each)) / BASIS_POINTS, 1n);
  const yearly = (Number((paid * WAD) / staked) / Number(WAD)) * (365 / (last.day - first.day));
  return Object.fromEntries(validators.map((each) => [each.id, yearly * earned(each) * (1 - each.commission)]));
}

export interface Due {
  /** The most that the ticket pays. */
  readonly amount: bigint;
  /** The least that it pays. Further slashes can raise a penalty until it is final. */
  readonly least: bigint;
  readonly fromMs: number;
  /** Whether the ticket waits for a penalty to be settled. */
  readonly isOpen: boolean;
}

/** How much a ticket pays, and when. If the validator was slashed in the meantime, the penalty has to be settled first. */
export function dueOf(ticket: Ticket, validator: Validator | undefined, terms: Terms, nowMs: number): Due {
  const { amount, unlockAtMs: fromMs, openedAtMs } = ticket;
  const slashedAtMs = validator?.slashedAtMs;
  const isHit = slashedAtMs !== undefined && (ticket.isSlashed ?? (openedAtMs <= slashedAtMs && slashedAtMs < fromMs));
  if (validator === undefined || !isHit) return { amount, least: amount, fromMs, isOpen: false };
  const left = amount - cut(amount, validator.penalty);
  if (validator.isSettled) return { amount: left, least: left, fromMs, isOpen: false };
  const finalAtMs = slashedAtMs + terms.unbondingMs;
  const least = nowMs >= finalAtMs ? left : amount - cut(amount, validator.penaltyWorstCase);
  return { amount: left, least, fromMs: Math.max(fromMs, finalAtMs), isOpen: true };
}
