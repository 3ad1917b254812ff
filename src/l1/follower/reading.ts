import { ZERO_HASH } from "../../base/crypto/hash.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { Height } from "../../protocol/scalars.ts";
import type { AddressBook } from "../deployment/addressBook.ts";
import { L1HistoryError, unlessDropped } from "../rpc/history.ts";
import type { EventLog, L1Block } from "../rpc/l1Data.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { applyLog, emptyFolds, newestCheckpoint, readEvents, type Deployment, type Folds } from "./contractEvents.ts";
import { EventFileError, type EventFile, type ReadBlock } from "./eventFile.ts";
import { LINKED_BLOCKS, linkedBlocks } from "./linkedBlocks.ts";
import { compareWithState } from "./stateCheck.ts";

/** ETH-19: the events are compared with the contracts' state after more than this many blocks. */
export const CHECK_BLOCKS = 128n;

/** The events that were read so far, and the state derived from them. */
export interface Reading {
  readonly folds: Folds;
  readonly logs: EventLog[];
  next: bigint;
  /** The last block that was read completely. */
  last: ReadBlock | undefined;
  /** The block at which the events last matched the contracts' state. Undefined for a snapshot that was never checked. */
  checked: bigint | undefined;
  /** Whether the next comparison with the state is due at once. */
  isSuspect: boolean;
}

/** ETH-6: L1 no longer has the last block that was read. */
export class L1ReplacedError extends L1HistoryError {}

export function emptyReading(book: AddressBook): Reading {
  const first = BigInt(book.deployedAtBlock);
  return { folds: emptyFolds(), logs: [], next: first, last: undefined, checked: first, isSuspect: false };
}

/** Throws if the file's events are inconsistent. */
export function readingOf(
  book: AddressBook,
  { logs, ...last }: EventFile,
  origin: "cache" | "snapshot" | "state",
): Reading {
  if (logs.some(({ blockNumber }) => blockNumber > last.number)) {
    throw new EventFileError(`it has events after its last block, ${String(last.number)}`);
  }
  const folds = emptyFolds();
  for (const log of logs) applyLog(folds, book, log);
  const checked = origin === "snapshot" ? undefined : last.number;
  return { folds, logs: [...logs], next: last.number + 1n, last, checked, isSuspect: false };
}

export interface ReadingOptions extends Deployment {
  readonly logger: Pick<Logger, "warn" | "error">;
}

export interface Progress {
  readonly last: Required<ReadBlock>;
  /** The newest of the blocks that were read, each the parent of the next. */
  readonly blocks: readonly L1Block[];
}

/**
 * Reads up to a final block. After an error for which `isHistoryGone` holds, the reading
 * is useless. After any other, the next call continues where this one stopped.
 */
export async function readUpTo(options: ReadingOptions, reading: Reading, block: L1Block): Promise<Progress> {
  const { last } = reading;
  const reached = reading.logs.at(-1)?.blockNumber ?? 0n;
  if (block.number < reached) throw behind(reached, block);
  const first = last === undefined ? BigInt(options.book.deployedAtBlock) : last.number + 1n;
  const linkedFrom = [0n, block.number - LINKED_BLOCKS + 1n, (last?.number ?? -1n) + 1n].reduce(max);
  const blocks = await linkedBlocks(options.client, block, linkedFrom);
  if (last !== undefined) await requireAncestor(options, last, blocks);
  const newestKnown = reading.logs.at(-1);
  for await (const { found, to } of readEvents(options, { from: reading.next, to: block.number, blocks })) {
    try {
      for (const log of found) applyLog(reading.folds, options.book, log);
    } catch (error) {
      // ETH-12: an inconsistent event means that earlier ones are missing.
      throw new L1HistoryError(messageOf(error));
    }
    for (const log of found) reading.logs.push(log);
    reading.next = to + 1n;
  }
  const newest = await newestCheckpoint(options, { from: first, to: block.number, blocks });
  const height = newest ?? last?.height ?? Height(0n);
  if (reading.isSuspect || reading.checked === undefined || block.number - reading.checked > CHECK_BLOCKS) {
    const difference = await compareWithState(options, {
      folds: reading.folds,
      // An earlier attempt may have read further. It found no events there, but `height` ends at this block.
      next: block.number + 1n,
      height,
      isForeign: reading.checked === undefined,
    });
    if (difference !== undefined) throw new L1HistoryError(difference);
    [reading.checked, reading.isSuspect] = [block.number, false];
  }
  if (newestKnown !== undefined && linkedFrom > first) await warnIfDropped(options, newestKnown);
  const read = { number: block.number, hash: block.hash, timestamp: block.timestamp, height };
  reading.last = read;
  return { last: read, blocks: [...blocks.values()] };
}

/**
 * Handles a finalized block below the last one that was read. A node that restarts behind a lagging endpoint keeps the
 * view that it had. Throws if that view cannot be used.
 */
export async function keepAhead(
  { client }: Deployment,
  { logs, checked }: Reading,
  last: ReadBlock,
  block: L1Block,
): Promise<Progress> {
  if (checked === undefined) {
    const ends = `the snapshot ends at L1 block ${String(last.number)}`;
    throw new L1DataError(`${ends}, but the endpoint has finalized only block ${String(block.number)}`);
  }
  // Events that were rebuilt from the state may lack their block's hash.
  const known = logs.findLast(({ blockNumber, blockHash }) => blockNumber <= block.number && blockHash !== ZERO_HASH);
  if (known === undefined) throw behind(last.number, block);
  const same = await unlessDropped(client.blockByNumber(known.blockNumber));
  // A development chain that was restarted is shorter too.
  if (same !== undefined && same.hash !== known.blockHash) throw replaced(known.blockNumber);
  const timestamp = last.timestamp ?? (await client.blockByNumber(last.number))?.timestamp;
  if (timestamp === undefined) throw behind(last.number, block);
  return { last: { ...last, timestamp }, blocks: [] };
}

/** Throws unless L1 still has the last block that was read. `blocks` are the newest ones, and may begin directly above it. */
async function requireAncestor(
  { client }: Deployment,
  last: ReadBlock,
  blocks: ReadonlyMap<bigint, L1Block>,
): Promise<void> {
  const child = blocks.get(last.number + 1n);
  if (child?.parent === last.hash) return;
  const same = await client.blockByNumber(last.number);
  if (same === undefined) {
    if (child === undefined && blocks.size > 0) throw new L1HistoryError(`L1 block ${String(last.number)} is gone`);
    // A missing block does not imply a reorg: a load balancer may have routed the request to a lagging node.
    throw new L1DataError(`an L1 endpoint lags: it has no block ${String(last.number)}`);
  }
  if (same.hash !== last.hash) throw replaced(last.number);
  // Without a child, parent hashes cannot be checked, so rely on this response.
  if (child !== undefined) throw new L1DataError(`L1 returned two different blocks with number ${String(last.number)}`);
}

/** The state does not show every event. If the endpoint still has an older one, it has dropped none of the newer ones. */
async function warnIfDropped(options: ReadingOptions, { blockNumber }: EventLog): Promise<void> {
  const page = await unlessDropped(readEvents(options, { from: blockNumber, to: blockNumber }).next());
  if (page?.done === false && page.value.found.length > 0) return;
  options.logger.warn(
    "the L1 endpoint has dropped old events, so a recent change of a validator's address or a lease's key may be missing",
    { droppedBlock: blockNumber },
  );
}

function max(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}

function replaced(number: bigint): L1ReplacedError {
  return new L1ReplacedError(`L1 has replaced block ${String(number)}`);
}

function behind(reached: bigint, { number }: L1Block): L1DataError {
  return new L1DataError(`L1 was read up to block ${String(reached)}, but now reports only ${String(number)}`);
}
