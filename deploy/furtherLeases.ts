/** Adds a `Leases` contract to a running network, whose other contracts may be those of the release. */
import type { Provider } from "ethers";
import { z } from "zod";

import type { Hex } from "../src/base/codec/hex.ts";
import { checkDocument } from "../src/base/config/document.ts";
import { parseJsonDocument } from "../src/base/config/jsonDocument.ts";
import { readTextFile } from "../src/base/config/textFile.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import { hexData } from "../src/l1/deployment/contractCode.ts";
import {
  attendanceOf,
  createdBy,
  pricePerByte,
  type Construction,
  type Origin,
  type Settings,
} from "./constructions.ts";

/** The rules cannot name a higher number. */
export const LEASES_NUMBER_MAX = 65_535;

const schema = z.object({
  number: z.int().min(1).max(LEASES_NUMBER_MAX),
  address: hexData,
  deployedAtBlock: z.int().nonnegative(),
});

/** A further `Leases` contract, as the network's rules name it. */
export type LeasesBook = Readonly<z.output<typeof schema>>;

export function readLeasesBook(path: string): LeasesBook {
  return checkDocument(parseJsonDocument(readTextFile(path), path), schema);
}

export function plannedLeasesBook({ deployer, firstNonce, deployedAtBlock }: Origin, number: number): LeasesBook {
  return { number, address: createdBy(deployer, firstNonce), deployedAtBlock };
}

/** Its capacity and price are the `leases` of the parameters. */
export function leasesConstruction(added: LeasesBook, book: AddressBook, { parameters }: Settings): Construction {
  const { capacity, pricePerGigabyte } = parameters.leases;
  const args = [book.stakeTable, book.lightClient, capacity, pricePerByte(pricePerGigabyte), added.number];
  return { name: "FurtherLeases", address: added.address, args };
}

/** It shares the network's `Attendance`, and creates its own if the network has none. */
export async function attendanceFor(provider: Provider, added: LeasesBook, book: AddressBook): Promise<Hex> {
  const shared = attendanceOf(book.slasher);
  return (await provider.getCode(shared)) === "0x" ? attendanceOf(added.address) : shared;
}
