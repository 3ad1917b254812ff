import { keyHash } from "../../base/crypto/bls.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import * as Committee from "../../protocol/Committee.ts";
import type { Height } from "../../protocol/scalars.ts";
import { leasesAt, lightClientAt, stakeTableAt } from "../contracts.ts";
import { isHistoryGone, noStateYet, unlessDropped } from "../rpc/history.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { mapInBatches } from "../rpc/ranges.ts";
import { applyLog, newestCheckpoint, readEvents, type Deployment, type Folds } from "./contractEvents.ts";
import { LINKED_BLOCKS, linkedBlocks } from "./linkedBlocks.ts";
import { committeeOf } from "./stakeTableFold.ts";

/** How many validators one call of `list` reads. */
const LISTED_AT_ONCE = 100;
/** Leases cover today and at most the next 30 days. */
const LEASED_DAYS = 31;
const DAY_SECONDS = 86_400n;
/** How many of a snapshot's newest committees have their randomness checked. Older ones are no longer trusted. */
const RANDOMNESS_CHECKED = 32;

/** What the events up to a final block say. */
export interface Claim {
  readonly folds: Folds;
  /** The first block whose events are not in `folds`. */
  readonly next: bigint;
  /** The height of the light client's latest checkpoint. */
  readonly height: Height;
  /** Whether somebody may have made the events up. Otherwise, they can only be incomplete. */
  readonly isForeign: boolean;
}

/** The claim, brought up to the block at which the state is read. */
interface Comparison extends Deployment {
  readonly folds: Folds;
  readonly isForeign: boolean;
  readonly at: { readonly blockTag: bigint | "latest" };
}

/** A sentence about a difference, or undefined if there is none. */
type Difference = string | undefined;

/**
 * ETH-19: compares events with the contracts' state, and describes the first difference. L1 nodes may have dropped the
 * state of the final block, so the events of the newer blocks are applied to a copy, which is compared at the head.
 */
export async function compareWithState(deployment: Deployment, claim: Claim): Promise<Difference> {
  // A reorg near the head can cause a difference once. A lagging node that omits the newest events causes one every
  // time, so the second attempt also reads the headers that reveal such events (ETH-18).
  return (await compareAtHead(deployment, claim, 0n)) && (await compareAtHead(deployment, claim, LINKED_BLOCKS));
}

/** `headers` is how many of the newest headers are read at most. */
async function compareAtHead(deployment: Deployment, claim: Claim, headers: bigint): Promise<Difference> {
  const head = await deployment.client.latestBlock();
  if (head.number + 1n < claim.next) {
    throw new L1DataError(`an L1 endpoint lags: its newest block is ${String(head.number)}`);
  }
  const oldest = head.number - headers + 1n;
  const blocks = await linkedBlocks(deployment.client, head, oldest > claim.next ? oldest : claim.next);
  const recent = { from: claim.next, to: head.number, blocks };
  const folds = structuredClone(claim.folds);
  for await (const { found } of readEvents(deployment, recent)) {
    try {
      for (const log of found) applyLog(folds, deployment.book, log);
    } catch (error) {
      return messageOf(error);
    }
  }
  const newerHeight = await newestCheckpoint(deployment, recent);
  if (newerHeight !== undefined && newerHeight < claim.height) {
    return differs("latest checkpoint", claim.height, newerHeight);
  }
  const compare = async (blockTag: bigint | "latest"): Promise<Difference> => {
    const comparison = { ...deployment, folds, isForeign: claim.isForeign, at: { blockTag } };
    return (
      (await compareValidators(comparison)) ??
      (await compareLightClient(comparison, newerHeight ?? claim.height)) ??
      (await compareLeases(comparison, head.timestamp / DAY_SECONDS)) ??
      (await compareCommittees(comparison)) ??
      (claim.isForeign ? await compareKeys(comparison) : undefined)
    );
  };
  try {
    return await compare(head.number);
  } catch (error) {
    if (!isHistoryGone(error)) throw error;
  }
  // Some endpoints serve no state but the very newest.
  return compare("latest").catch((error: unknown) => {
    throw noStateYet(error);
  });
}

async function compareValidators({ client, book, folds, at }: Comparison): Promise<Difference> {
  const table = stakeTableAt(book.stakeTable, client.provider);
  const validators = [...folds.stake.validators.values()];
  const count = differs("number of validators", validators.length, await table.validatorCount(at));
  if (count !== undefined) return count;
  for (let first = 0; first < validators.length; first += LISTED_AT_ONCE) {
    const entries = validators.slice(first, first + LISTED_AT_ONCE);
    const ids = entries.map(({ id }) => id);
    for (const [index, { validator }] of (await table.list(ids, at)).entries()) {
      const entry = entries[index];
      const name = `validator ${String(entry?.id)}`;
      const status = validator.slashedAt !== 0n ? "slashed" : validator.exitedAt !== 0n ? "exited" : "active";
      // Paying back the bond clears the operator, without an event that nodes read.
      const operator = BigInt(validator.operator) === 0n ? entry?.operator : validator.operator.toLowerCase();
      const difference =
        differs(`key of ${name}`, entry?.keyHash, validator.keyHash) ??
        differs(`status of ${name}`, entry?.status, status) ??
        differs(`operator of ${name}`, entry?.operator, operator);
      if (difference !== undefined) return difference;
    }
  }
  return undefined;
}

async function compareLightClient({ client, book, folds, at }: Comparison, height: Height): Promise<Difference> {
  const contract = lightClientAt(book.lightClient, client.provider);
  const [state, isFrozen, trustedFrom, epochLength] = await Promise.all([
    contract.state(at),
    contract.isFrozen(at),
    contract.trustedFrom(at),
    contract.EPOCH_LENGTH(at),
  ]);
  // Epochs are numbered from 1, and every resume skips at least one.
  let epochShift = 1n;
  for (const resume of folds.lightClient.resumes) {
    const shift = resume.epoch - resume.height / epochLength;
    if (shift <= epochShift) return `the resume in epoch ${String(resume.epoch)} is impossible`;
    epochShift = shift;
  }
  return (
    differs("light client's committee", folds.lightClient.committee, state.committee) ??
    differs("light client's freeze", folds.lightClient.isFrozen, isFrozen) ??
    differs("oldest trusted committee", folds.lightClient.trustedFrom, trustedFrom) ??
    differs("epoch shift of the resumes", epochShift, state.epochShift) ??
    differs("latest checkpoint", height, state.height)
  );
}

async function compareLeases({ client, book, folds, isForeign, at }: Comparison, today: bigint): Promise<Difference> {
  const contract = leasesAt(book.leases, client.provider);
  const { newest, leases } = folds.leases;
  const exists = async (id: bigint): Promise<boolean> => BigInt(await contract.owner(id, at)) !== 0n;
  if (await exists(newest + 1n)) return `lease ${String(newest + 1n)} is missing from the events`;
  if (!isForeign) return undefined;
  if (newest > 0n && !(await exists(newest))) return `lease ${String(newest)} does not exist`;
  const endMs = (today + BigInt(LEASED_DAYS)) * DAY_SECONDS * 1_000n;
  const late = [...leases.values()].find(({ untilMs }) => untilMs > endMs);
  if (late !== undefined) return `lease ${String(late.id)} ends later than the contract allows`;
  const days = Array.from({ length: LEASED_DAYS }, (_, ahead) => today + BigInt(ahead));
  return firstOf(days, async (day) => {
    const dayMs = day * DAY_SECONDS * 1_000n;
    const running = [...leases.values()].filter(({ fromMs, untilMs }) => fromMs <= dayMs && dayMs < untilMs);
    const rate = running.reduce((sum, { bytesPerSecond }) => sum + BigInt(bytesPerSecond), 0n);
    return differs(`rate leased for day ${String(day)}`, rate, await contract.leased(day, at));
  });
}

async function compareCommittees({ client, book, folds, isForeign, at }: Comparison): Promise<Difference> {
  const table = stakeTableAt(book.stakeTable, client.provider);
  const { committees } = folds.stake;
  const count = differs("number of committees", committees.length, await table.committeeCount(at));
  if (count !== undefined || !isForeign) return count;
  return firstOf(committees, async ({ id, createdNumber, randomness }) => {
    const name = `committee ${String(id)}`;
    const committee = committeeOf(folds.stake, id, () => undefined);
    const { createdBlock, commitment } = await table.committee(id, at);
    // ETH-21: a committee that was passed over may have no members. One that was installed must have them.
    if (committee === undefined && id < folds.lightClient.committee) {
      const isInstalled = BigInt(await lightClientAt(book.lightClient, client.provider).fileOf(commitment, at)) !== 0n;
      if (!isInstalled) return differs(`block of ${name}`, createdNumber, createdBlock);
    }
    // The commitment covers the members, their weights and keys, and the time.
    if (committee === undefined || Committee.commitment(committee) !== commitment) {
      return `${name} does not match its commitment in the stake table`;
    }
    const isRecent = id > committees.length - RANDOMNESS_CHECKED;
    const block = isRecent ? await unlessDropped(client.blockByNumber(createdBlock)) : undefined;
    return (
      differs(`block of ${name}`, createdNumber, createdBlock) ??
      differs(`randomness of ${name}`, randomness, block?.randomness ?? randomness)
    );
  });
}

function compareKeys({ client, book, folds, at }: Comparison): Promise<Difference> {
  const table = stakeTableAt(book.stakeTable, client.provider);
  return firstOf([...folds.stake.keys], async ([hash, { validator, key }]) => {
    if (keyHash(key) !== hash) return `a key of validator ${String(validator)} does not match its hash`;
    return differs(`owner of key ${hash}`, validator, (await table.keyOf(hash, at)).id);
  });
}

async function firstOf<T>(items: readonly T[], compare: (item: T) => Promise<Difference>): Promise<Difference> {
  return (await mapInBatches(items, compare)).find((difference) => difference !== undefined);
}

type Value = string | number | bigint | boolean | undefined;

function differs(what: string, inEvents: Value, inState: Value): Difference {
  if (String(inEvents) === String(inState)) return undefined;
  return `the ${what} is ${String(inState)} on L1, but ${String(inEvents)} according to the events`;
}
