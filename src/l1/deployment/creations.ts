import { dataLength, dataSlice, getCreateAddress, keccak256, type Provider } from "ethers";

import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { HISTORY_REMEDY, L1HistoryError } from "../rpc/history.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { blockIfKept } from "../rpc/pastEvents.ts";
import { mapInBatches } from "../rpc/ranges.ts";
import type { AddressBook } from "./addressBook.ts";

/** How a contract was created. */
export interface Creation {
  readonly data: string;
  /** Time of the L1 block, seconds. */
  readonly time: number;
}

/** The endpoint has dropped a block that may have created a contract. */
class BlockGoneError extends L1HistoryError {
  readonly block: number;

  constructor(block: number) {
    super(
      `the Ethereum endpoint does not have block ${String(block)}, which is needed to see how the contracts were created: ${HISTORY_REMEDY}`,
    );
    this.block = block;
  }
}

/**
 * Finds the transactions that created these contracts, within `blocksMax` blocks from the start of the deployment. Throws if the
 * endpoint has dropped one of those blocks.
 */
export async function findCreations(
  provider: Provider,
  { deployedAtBlock }: Pick<AddressBook, "deployedAtBlock">,
  addresses: readonly Hex[],
  blocksMax: number,
): Promise<ReadonlyMap<Hex, Creation>> {
  const missing = new Set(addresses);
  const found = new Map<Hex, Creation>();
  const last = Math.min(await provider.getBlockNumber(), deployedAtBlock + blocksMax);
  for (let number = deployedAtBlock; number <= last && missing.size > 0; number++) {
    const block = await blockIfKept(provider, number, true);
    if (block === undefined) throw new BlockGoneError(number);
    for (const { to, from, nonce, data } of block.prefetchedTransactions) {
      if (to !== null) continue;
      const address = toHex(fromHex(getCreateAddress({ from, nonce })));
      if (missing.delete(address)) found.set(address, { data, time: block.timestamp });
    }
  }
  return found;
}

/** About an hour. A deployment takes only minutes. */
export const DEPLOYMENT_BLOCKS_MAX = 300;

/** Identifies a contract's creation code, excluding the constructor arguments and the metadata hash. */
export interface CreationCode {
  readonly bytes: number;
  readonly hash: string;
}

export function creationCodeOf(bytecode: string): CreationCode {
  // The trailing metadata changes with every comment. The last two bytes store its length.
  const length = dataLength(bytecode);
  const bytes = length - 2 - Number(dataSlice(bytecode, length - 2));
  return { bytes, hash: keccak256(dataSlice(bytecode, 0, bytes)) };
}

/** `unknown` means that the stake table may be older than the oldest block that the endpoint has. */
export type Origin = "genuine" | "foreign" | "unknown";

/** January 2026, before Crema was written. Many endpoints have dropped only blocks that are much older. */
const LAUNCHED_AT_MIN = Date.UTC(2026, 0) / 1_000;
/** Endpoints commonly keep the state of about this many blocks. */
const STATE_DEPTHS = [10_000, 100];
/** How far below a missing block to look for one that the endpoint still has. */
const OLDER_DEPTHS = [1, 2, 4, 8, 16, 32, 64, 128];

/**
 * Whether the stake table of an address book was created with this code. Comparing its deployed code is not enough: a
 * malicious constructor could write false records first, such as tickets for everything that others will stake, and
 * then deploy the genuine code. `launchedAt` is the time of its creation according to its deployed code.
 */
export async function originOfStakeTable(
  provider: Provider,
  book: Pick<AddressBook, "stakeTable" | "token" | "deployedAtBlock">,
  { bytes, hash }: CreationCode,
  launchedAt: number,
): Promise<Origin> {
  /** Returns the block at which the search ended, if the endpoint does not have it. */
  const search = async (deployedAtBlock: number, blocksMax: number): Promise<Origin | number | undefined> => {
    try {
      const creations = await findCreations(provider, { deployedAtBlock }, [book.stakeTable], blocksMax);
      const data = creations.get(book.stakeTable)?.data;
      if (data === undefined) return undefined;
      return dataLength(data) > bytes && keccak256(dataSlice(data, 0, bytes)) === hash ? "genuine" : "foreign";
    } catch (error) {
      if (error instanceof BlockGoneError) return error.block;
      throw error;
    }
  };
  const gone = await search(book.deployedAtBlock, DEPLOYMENT_BLOCKS_MAX);
  if (typeof gone !== "number") return gone ?? "foreign";
  // A forger chooses `deployedAtBlock`, and would name a block that is gone. So look where the code says it was created.
  if (launchedAt < LAUNCHED_AT_MIN) return "foreign";
  const newest = await provider.getBlockNumber();
  const { first, isOldest } = await firstBlockFrom(provider, launchedAt, gone, newest);
  // On development chains, several blocks can have the same time.
  const last = Math.min(newest, first + DEPLOYMENT_BLOCKS_MAX);
  for (let number = first; number <= last; number++) {
    if ((await blockIfKept(provider, number))?.timestamp !== launchedAt) break;
    const origin = await search(number, 0);
    if (origin !== undefined) return typeof origin === "number" ? unknownIfDropped(provider, origin) : origin;
  }
  if (!isOldest) return "foreign";
  // The forger chooses `launchedAt` too, but cannot put the contract into an old state.
  const blocks = [first, ...STATE_DEPTHS.map((depth) => newest - depth)].filter((number) => number >= first);
  const absences = await Promise.all(blocks.map((number) => wasAbsent(provider, book, number)));
  return absences.includes(true) ? "foreign" : unknownIfDropped(provider, first - 1);
}

/**
 * Endpoints drop their oldest blocks first, so this throws if one has older transactions than a missing block. A forger could
 * otherwise skip the check by naming the newest block, which a node behind a load balancer often lacks.
 */
async function unknownIfDropped(provider: Provider, missing: number): Promise<"unknown"> {
  const numbers = OLDER_DEPTHS.map((depth) => missing - depth).filter((number) => number > 0);
  const older = await mapInBatches(numbers, (number) => blockIfKept(provider, number));
  if (older.every((block) => block === undefined || block.length === 0)) return "unknown";
  throw new L1DataError(
    `the Ethereum endpoint did not return block ${String(missing)}, although it has older ones: try again, or use another endpoint`,
  );
}

/** Finds the first block after `gone` that the endpoint has, and that is not older than `time`. */
async function firstBlockFrom(
  provider: Provider,
  time: number,
  gone: number,
  newest: number,
): Promise<{ readonly first: number; readonly isOldest: boolean }> {
  let [before, first, isOldest] = [gone, newest + 1, true];
  while (first - before > 1) {
    const middle = Math.floor((before + first) / 2);
    const block = await blockIfKept(provider, middle);
    if (block !== undefined && block.timestamp >= time) first = middle;
    else [before, isOldest] = [middle, block === undefined];
  }
  return { first, isOldest };
}

/** Whether a block's state lacks the stake table. It must have the token, because a dropped state can look empty. */
async function wasAbsent(
  provider: Provider,
  { stakeTable, token }: Pick<AddressBook, "stakeTable" | "token">,
  number: number,
): Promise<boolean> {
  try {
    const [ofTable, ofToken] = await Promise.all([stakeTable, token].map((each) => provider.getCode(each, number)));
    return ofTable === "0x" && ofToken !== "0x";
  } catch {
    // Providers refuse old states in many ways, and none of them is evidence.
    return false;
  }
}
