import { lstatSync } from "node:fs";

import { toHex } from "../../base/codec/hex.ts";
import { expandHome } from "../../base/config/paths.ts";
import { OptionError } from "../../base/program/options.ts";
import { codeOf, isPathError, messageOf } from "../../base/runtime/errors.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";
import { TransactionError } from "../../l1/account.ts";
import { countLeases, isSameHolder, ownerOfLease, readSoldLeases, type SoldLease } from "../../l1/leases.ts";
import { DROPPED } from "../../l1/rpc/pastEvents.ts";
import { mapInBatches, numbersFrom } from "../../l1/rpc/ranges.ts";
import { formatLeaseFile, openLeaseFile, type LeaseFile } from "../../sdk/leaseFile.ts";
import { submitterOf } from "../../sdk/transactions/lease.ts";
import type { Readable } from "../staking/connection.ts";

/** How many leases a file remembers. At most 31 can be running or yet to start. */
export const FILE_LEASES_MAX = 64;

/** A lease file on disk. Its key is written once, and every later write keeps it. */
export class LeaseRecord {
  readonly path: string;
  #file: LeaseFile | undefined;

  constructor(path: string) {
    this.path = expandHome(path);
    this.#file = lstatSync(this.path, { throwIfNoEntry: false }) && openLeaseFile(this.path);
  }

  /** Undefined until the file exists. */
  get file(): LeaseFile | undefined {
    return this.#file;
  }

  /** Throws if another run has written the file since this one read it. */
  save(file: LeaseFile): void {
    const { path } = this;
    const changed = new OptionError(`another program has written ${path} in the meantime: run this again`);
    const old = this.#file;
    if (old !== undefined && formatLeaseFile(openLeaseFile(path)) !== formatLeaseFile(old)) throw changed;
    const kept = { ...file, leases: file.leases.slice(-FILE_LEASES_MAX) };
    try {
      writeFileDurably(path, formatLeaseFile(kept), { mode: 0o600, exclusive: old === undefined });
    } catch (error) {
      if (codeOf(error) === "EEXIST") throw changed;
      throw isPathError(error) ? new OptionError(`cannot write ${path}: ${messageOf(error)}`) : error;
    }
    this.#file = kept;
  }
}

/** Adds the lease that a file's order has led to. */
export function fulfilled(file: LeaseFile, lease: SoldLease): LeaseFile {
  return { ...file, leases: [...file.leases.filter(({ id }) => id !== lease.id), lease], order: undefined };
}

/** Returns the lease that an interrupted run has paid for. Undefined only if it is certain that there is none. */
export async function findOrdered({ client, book }: Readable, file: LeaseFile): Promise<SoldLease | undefined> {
  const { order, namespace, key } = file;
  if (order === undefined) return undefined;
  const { provider } = client;
  const { owner, afterBlock, afterLease } = order;
  // The order of these reads matters: a transaction that is mined in between is seen by the later ones.
  const mined = await provider.getTransactionCount(owner, "latest");
  const isPending = (await provider.getTransactionCount(owner, "pending")) > mined;
  const count = await countLeases(provider, book.leases);
  const to = await provider.getBlockNumber();
  const { leases, gap = DROPPED } = await readSoldLeases(provider, { contract: book.leases, from: afterBlock, to });
  const holder = { namespace, owner, submitter: toHex(submitterOf(key)) };
  const found = leases.find((lease) => lease.id > afterLease && isSameHolder(holder, lease));
  if (found !== undefined) return found;
  if (isPending) {
    throw new TransactionError(
      `${owner} has a pending transaction that may buy this lease: wait for it, and run this again`,
    );
  }
  const unseen = numbersFrom(afterLease + 1, count).filter((id) => !leases.some((lease) => lease.id === BigInt(id)));
  const owners = await mapInBatches(unseen, (id) => ownerOfLease(provider, book.leases, BigInt(id)));
  const suspect = unseen.find((_, index) => owners[index] === owner);
  if (suspect === undefined) return undefined;
  throw new TransactionError(
    `an earlier run may have bought lease ${String(suspect)}, so nothing was sent. This cannot be checked, because ${gap}`,
  );
}
