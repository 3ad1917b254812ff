import { OptionError } from "../../base/program/options.ts";
import { busy, printNotice } from "../../base/program/terminal.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";
import { connectTo } from "../../l1/account.ts";
import { readAddressBook } from "../../l1/deployment/addressBook.ts";
import { encodeEventFile, readEventFile, type EventFile } from "../../l1/follower/eventFile.ts";
import { emptyReading, readingOf, readUpTo, type Reading, type ReadingOptions } from "../../l1/follower/reading.ts";
import { HISTORY_REMEDY, isHistoryGone, L1HistoryError } from "../../l1/rpc/history.ts";
import { L1DataError } from "../../l1/rpc/l1Errors.ts";
import { report, type Report } from "../output/report.ts";
import type { L1Options } from "../staking/connection.ts";

/** `crema l1-snapshot create`. */
export async function createSnapshot(
  options: L1Options & { readonly out: string; readonly from?: string },
): Promise<void> {
  const { reading, events } = await readAll(options, options.from);
  writeFileDurably(options.out, encodeEventFile(readAddressBook(options.addressBook), events));
  report(options, summary(`${options.out} has`, reading, events));
}

/** `crema l1-snapshot check`. */
export async function checkSnapshot(options: L1Options & { readonly in: string }): Promise<void> {
  const { reading, events } = await readAll(options, options.in);
  report(options, summary(`${options.in} matches the contracts. With the newer events, it has`, reading, events));
}

async function readAll(options: L1Options, file: string | undefined): Promise<{ reading: Reading; events: EventFile }> {
  const book = readAddressBook(options.addressBook);
  const reading =
    file === undefined
      ? // Compare it with the state however short the chain is, as the node that uses it will.
        { ...emptyReading(book), checked: undefined }
      : await readEventFile(file, book)
          .then((events) => readingOf(book, events, "snapshot"))
          .catch((error: unknown) => {
            throw new OptionError(`cannot use the snapshot ${file}: ${messageOf(error)}`);
          });
  const client = connectTo(options.l1Url, BigInt(book.chainId));
  const warn = (message: string): void => printNotice(`Warning: ${message}.`);
  try {
    const events = await busy("Reading L1", catchUp({ client, book, logger: { warn, error: warn } }, reading), options);
    return { reading, events };
  } catch (error) {
    if (!isHistoryGone(error)) throw error;
    throw new L1HistoryError(
      file === undefined
        ? `the endpoint lacks some events: ${messageOf(error)}. Continue an older snapshot with --from, or ${HISTORY_REMEDY}`
        : `${file} is wrong, or older than the endpoint's history: ${messageOf(error)}. Get a newer snapshot, or ${HISTORY_REMEDY}`,
    );
  } finally {
    client.close();
  }
}

async function catchUp(options: ReadingOptions, reading: Reading): Promise<EventFile> {
  const block = await options.client.finalizedBlock();
  const needed = reading.last?.number ?? BigInt(options.book.deployedAtBlock);
  if (block === undefined || block.number < needed) {
    throw new L1DataError(`the endpoint has not finalized block ${String(needed)} yet; try again later`);
  }
  const { last } = await readUpTo(options, reading, block);
  return { ...last, logs: reading.logs };
}

function summary(subject: string, { folds: { stake } }: Reading, { number, hash, logs }: EventFile): Report {
  const [validators, committees] = [stake.validators.size, stake.committees.length];
  const counts = `validators: ${String(validators)}, committees: ${String(committees)}`;
  return {
    text: `${subject} all events up to L1 block ${String(number)} (${counts})`,
    value: { l1Block: number, l1BlockHash: hash, events: logs.length, validators, committees },
  };
}
