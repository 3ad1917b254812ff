import { DAY, STAKE_SETTINGS, TOKENS, U } from "./world.ts";

/** A model of the stake table that follows the specification. It uses plain lists and sums, and rounds only payouts. */

export interface PoolModel {
  readonly operator: string;
  keyHash: string;
  change: { readonly previous: string; readonly effectiveAt: bigint } | undefined;
  assets: bigint;
  readonly shares: Map<string, bigint>;
  /** The part of the bond that the stake table still holds. */
  bond: bigint;
  exitedAt: bigint | undefined;
  slashedAt: bigint | undefined;
  /** When the slashed key was first in a committee. */
  slashedFrom: bigint;
  penalty: bigint | undefined;
}

export interface TicketModel {
  owner: string;
  readonly id: number;
  readonly openedAt: bigint;
  readonly unlockAt: bigint;
  readonly amount: bigint;
}

export interface StakeModel {
  readonly launchedAt: bigint;
  /** By id. */
  readonly pools: Map<number, PoolModel>;
  /** When each key was first in a committee. */
  readonly seatedAt: Map<string, bigint>;
  readonly tickets: Map<bigint, TicketModel>;
  readonly slashes: { readonly id: number; readonly time: bigint; readonly fraction: bigint }[];
  /** Each account's net payments to the stake table. */
  readonly balances: Map<string, bigint>;
  burned: bigint;
  donated: bigint;
  dailyStake: bigint;
  dailyAt: bigint;
}

export const least = (a: bigint, b: bigint): bigint => (a < b ? a : b);
const sum = (list: Iterable<bigint>): bigint => [...list].reduce((total, each) => total + each, 0n);

export function pay(model: StakeModel, account: string, amount: bigint): void {
  model.balances.set(account, (model.balances.get(account) ?? 0n) + amount);
}

/** The key that a committee of that time gets. */
export function votingKey({ keyHash, change }: PoolModel, time: bigint): string {
  return change !== undefined && time < change.effectiveAt ? change.previous : keyHash;
}

/** Whether a ticket was or is liable for a slash at that time, of a key that was first seated at `from`. */
export function isLiable(ticket: TicketModel, from: bigint, time: bigint): boolean {
  return from <= ticket.openedAt && ticket.openedAt <= time && time < ticket.unlockAt;
}

export function unlockTime({ exitedAt, slashedAt }: PoolModel, time: bigint): bigint {
  return slashedAt !== undefined ? time : (exitedAt ?? time) + U;
}

/** f: the liable stake of a validator as part of the last daily committee's. */
export function fractionOf(model: StakeModel, id: number, from: bigint, time: bigint): bigint {
  const open = [...model.tickets.values()].filter((ticket) => ticket.id === id && isLiable(ticket, from, time));
  const liable = (model.pools.get(id)?.assets ?? 0n) + sum(open.map(({ amount }) => amount));
  return least(TOKENS, (liable * TOKENS) / model.dailyStake);
}

/** p: the fraction of its liable stake that a slashed validator loses. */
export function penaltyOf({ slashes, launchedAt }: StakeModel, slashedAt: bigint): bigint {
  const close = slashes.filter(({ time }) => time > slashedAt - U && time < slashedAt + U);
  const { launchPenalty, rampDuration } = STAKE_SETTINGS;
  const elapsed = least(slashedAt - launchedAt, rampDuration);
  const most = launchPenalty + ((TOKENS - launchPenalty) * elapsed) / rampDuration;
  const correlated = 3n * sum(close.map(({ fraction }) => fraction));
  return least(most, correlated > TOKENS / 100n ? correlated : TOKENS / 100n);
}

/** Rounded up, in favour of the dead address. */
export function partOf(amount: bigint, part: bigint): bigint {
  return (amount * part + TOKENS - 1n) / TOKENS;
}

/** The total that the stake table still has to pay out or burn. */
export function owed({ pools, tickets }: StakeModel): bigint {
  return (
    sum([...pools.values()].map(({ assets, bond }) => assets + bond)) + sum([...tickets.values()].map((t) => t.amount))
  );
}

/** The exact times at which some action becomes possible. */
export function boundaries({ pools, tickets, dailyAt }: StakeModel): bigint[] {
  const ends = [...pools.values()].flatMap(({ exitedAt, slashedAt }) => [exitedAt, slashedAt]);
  const due = ends.flatMap((time) => (time === undefined ? [] : [time + U]));
  return [...due, ...[...tickets.values()].map(({ unlockAt }) => unlockAt), dailyAt + DAY];
}
