import { systemClock } from "../../base/runtime/clock.ts";
import type { StakeTable } from "../contracts.ts";
import { atOneBlock } from "../rpc/atOneBlock.ts";
import { mapInBatches, numbersFrom } from "../rpc/ranges.ts";
import { lookAlikeKeys, readProfile } from "./profile.ts";
import type { Validator } from "./stakeData.ts";
import { isOpen, partOf } from "./stakeRules.ts";
import type { StakeSource } from "./stakeSource.ts";

/** Only the oldest validators are listed. */
export const VALIDATORS_MAX = 1_000;
/** The number of validators read per call. */
const LISTED_MAX = 100;

/** Leaves out ids that do not exist. */
export async function readListed(
  { contracts: { stakeTable } }: StakeSource,
  ids: readonly number[],
  blockTag: number | "latest",
): Promise<readonly Validator[]> {
  const pages = await mapInBatches(numbersFrom(0, Math.ceil(ids.length / LISTED_MAX) - 1), (index) =>
    stakeTable.list(ids.slice(index * LISTED_MAX, (index + 1) * LISTED_MAX), { blockTag }),
  );
  const found = pages.flat();
  return ids.flatMap((id, index) => {
    const listing = found[index];
    return listing === undefined || BigInt(listing.validator.keyHash) === 0n ? [] : validatorOf(id, listing);
  });
}

export async function readValidators(source: StakeSource): Promise<readonly Validator[]> {
  const { stakeTable } = source.contracts;
  const found = await atOneBlock(source.provider, async (blockTag) => {
    const count = Math.min(VALIDATORS_MAX, Number(await stakeTable.validatorCount({ blockTag })));
    return readListed(source, numbersFrom(1, count), blockTag);
  });
  // `Map.groupBy` is missing in Node 20.
  const alike = new Map<string, readonly number[]>();
  for (const { id, name } of found.filter(isOpen)) {
    for (const key of lookAlikeKeys(name)) alike.set(key, [...(alike.get(key) ?? []), id]);
  }
  return found.map((each) => {
    const namesakes = isOpen(each) ? lookAlikeKeys(each.name).flatMap((key) => alike.get(key) ?? []) : [];
    return { ...each, namesakes: [...new Set(namesakes)].filter((id) => id !== each.id) };
  });
}

/** The number of validators that `readValidators` leaves out. */
export async function countUnlisted({ contracts }: StakeSource): Promise<number> {
  return Math.max(0, Number(await contracts.stakeTable.validatorCount()) - VALIDATORS_MAX);
}

/** Names of the validators that have one, by id. */
export async function readNames(source: StakeSource): Promise<Readonly<Record<number, string>>> {
  const named = (await readValidators(source)).filter(({ name }) => name !== "");
  return Object.fromEntries(named.map(({ id, name }) => [id, name]));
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
