import { existsSync } from "node:fs";

import { OptionError } from "../../base/program/options.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { dayOf, DAYS_AHEAD_MAX } from "../../l1/leases.ts";
import { LOCAL_CHAIN_ID } from "../../protocol/Lease.ts";
import type { LeaseFile } from "../../sdk/leaseFile.ts";
import { NetworkFileError, readNetworkFile } from "../../sdk/networkFile.ts";
import type { ReportOptions } from "../output/report.ts";
import type { L1Options, Readable } from "../staking/connection.ts";

const NETWORK_FILE = "network.json";

/** Options of every lease command. */
export interface NetworkOptions extends ReportOptions {
  readonly network?: string;
  readonly addressBook?: string;
  readonly l1Url?: string;
  readonly leasesBook?: string;
}

/** Takes whatever the options leave open from `network.json`. */
export function withNetwork<O extends NetworkOptions>(options: O): O & L1Options {
  const addressBook = options.network ?? options.addressBook ?? (existsSync(NETWORK_FILE) ? NETWORK_FILE : undefined);
  if (addressBook === undefined) {
    throw new OptionError("no network specified: add --network, or --address-book and --l1-url");
  }
  try {
    return { ...options, addressBook, l1Url: options.l1Url ?? readNetworkFile(addressBook).l1Url };
  } catch (error) {
    if (!(error instanceof NetworkFileError) || addressBook !== options.addressBook) throw error;
    throw new OptionError(`add --l1-url, because ${error.message}`);
  }
}

export function isLocal({ book }: Pick<Readable, "book">): boolean {
  return book.chainId === LOCAL_CHAIN_ID;
}

/** Where L1 stands, and which days are on sale. */
export interface Calendar {
  readonly block: number;
  readonly today: number;
  /** The last day that is on sale. The first is tomorrow. */
  readonly latest: number;
}

export async function readCalendar(l1: Readable): Promise<Calendar> {
  const { number, timestamp } = await l1.client.latestBlock();
  const onL1 = dayOf(Number(timestamp) * 1_000);
  // The clock of a local L1 stands still while it is stopped, but nodes end a lease by their own clocks.
  const today = isLocal(l1) ? Math.max(onL1, dayOf(systemClock.wallMs())) : onL1;
  return { block: Number(number), today, latest: onL1 + DAYS_AHEAD_MAX };
}

export function requireSameNetwork({ book }: Pick<Readable, "book">, file: LeaseFile, path: string): void {
  if (file.genesisHash !== book.genesisHash) throw new OptionError(`${path} is for another network: use a new file`);
  if (file.contract !== book.leases) {
    throw new OptionError(
      `${path} is for the leases of contract ${file.contract}, not ${book.leases}: use a new file, or choose that contract with --leases-book`,
    );
  }
}
