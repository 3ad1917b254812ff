import { MaxUint256 } from "ethers";

import { systemRandom } from "../src/base/runtime/random.ts";
import { mined } from "../src/l1/account.ts";
import { developmentTokenAt, leasesAt } from "../src/l1/contracts.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import type { RpcProvider } from "../src/l1/rpc/rpcProvider.ts";
import type { NamespaceId } from "../src/protocol/scalars.ts";
import { submitterOf } from "../src/sdk/transactions/lease.ts";

export const SECONDS_PER_DAY = 86_400;
const BYTES_PER_SECOND = 100_000n;
const DAYS = 7n;

/** A lease together with its submitter's key. */
export interface LocalLease {
  readonly id: bigint;
  readonly namespace: NamespaceId;
  /** The seed of the submitter's Ed25519 key. */
  readonly seed: Uint8Array;
}

/** Leases bandwidth for each namespace, starting on the local L1's next day. */
export async function takeLeases(
  provider: RpcProvider,
  book: AddressBook,
  namespaces: readonly NamespaceId[],
): Promise<LocalLease[]> {
  if (namespaces.length === 0) return [];
  const bank = await provider.getSigner(0);
  const contract = leasesAt(book.leases, bank);
  const token = developmentTokenAt(book.token, bank);
  await mined(token.approve(book.leases, MaxUint256));
  const block = await provider.getBlock("latest");
  const first = BigInt(Math.floor((block?.timestamp ?? 0) / SECONDS_PER_DAY) + 1);
  const taken: LocalLease[] = [];
  for (const namespace of namespaces) {
    const seed = systemRandom.bytes(32);
    const days = [first, first + DAYS] as const;
    const cost = await contract.quote(BYTES_PER_SECOND, ...days);
    await mined(token.mint(await bank.getAddress(), cost));
    const terms = [namespace, submitterOf(seed), BYTES_PER_SECOND, ...days, cost] as const;
    const id = await contract.lease.staticCall(...terms);
    await mined(contract.lease(...terms));
    taken.push({ id, namespace, seed });
  }
  return taken;
}
