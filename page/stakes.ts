import type { Gap } from "../src/l1/rpc/pastEvents.ts";
import type { Terms, Validator } from "../src/l1/staking/stakeData.ts";
import { isOpen } from "../src/l1/staking/stakeRules.ts";
import { connection } from "./connection.ts";
import { useQuery, type Query } from "./store.ts";

export { cut, dueOf, fullPenaltyFrom, highestPenalty, isOpen } from "../src/l1/staking/stakeRules.ts";

const REFRESH_MS = 30_000;
const NAMES_MS = 60_000;

/** All validators, the staking terms, and annual yields once there is a day of reward data. */
export interface Market {
  readonly terms: Terms;
  readonly validators: readonly Validator[];
  readonly yields: Readonly<Record<number, number>> | undefined;
  /** Why the yields are unknown, if events are missing. */
  readonly yieldsGap: Gap | undefined;
  /** The number of newer validators that the list leaves out. */
  readonly unlisted: number;
}

export function useMarket(): Query<Market> {
  const { remote } = connection();
  return useQuery(
    "market",
    async () => {
      const asked = [
        remote.terms(),
        remote.validators(),
        remote.yields(),
        remote.yieldsGap(),
        remote.unlisted(),
      ] as const;
      const [terms, validators, yields, yieldsGap, unlisted] = await Promise.all(asked);
      return { terms, validators, yields, yieldsGap, unlisted };
    },
    REFRESH_MS,
  );
}

/** A validator's name, or its number if it has none. */
export const nameOf = ({ id, name }: Pick<Validator, "id" | "name">): string =>
  name === "" ? `Validator ${String(id)}` : name;

/** Returns a function that looks up a validator's name by id. */
export function useNames(): (id: number) => string {
  const { value } = useQuery("names", () => connection().remote.names(), NAMES_MS);
  return (id) => nameOf({ id, name: value?.[id] ?? "" });
}

/** Rewards go to members of the committee. */
export const isEarning = (validator: Validator | undefined): boolean =>
  validator !== undefined && validator.hasSeat && isOpen(validator);
