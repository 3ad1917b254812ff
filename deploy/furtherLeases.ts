/** Adds a `Leases` contract to a running network, whose other contracts may be those of the release. */
import type { Provider } from "ethers";

import type { Hex } from "../src/base/codec/hex.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import type { LeasesBook } from "../src/l1/deployment/leasesBook.ts";
import {
  attendanceOf,
  createdBy,
  pricePerByte,
  type Construction,
  type Origin,
  type Settings,
} from "./constructions.ts";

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
