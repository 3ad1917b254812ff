import { MaxUint256, parseEther } from "ethers";

import { systemRandom } from "../src/base/runtime/random.ts";
import { mined } from "../src/l1/account.ts";
import { developmentTokenAt, leasesAt } from "../src/l1/contracts.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import { developmentLessee } from "../src/l1/developmentLessee.ts";
import type { RpcProvider } from "../src/l1/rpc/rpcProvider.ts";
import type { NamespaceId } from "../src/protocol/scalars.ts";
import { submitterOf } from "../src/sdk/transactions/lease.ts";

export const SECONDS_PER_DAY = 86_400;
const BYTES_PER_SECOND = 100_000n;
const DAYS = 7n;
const LESSEE_WEI = parseEther("100");
/** Enough to lease most of the capacity for a month. */
const LESSEE_TOKENS = parseEther("10000000");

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
  bytesPerSecond = BYTES_PER_SECOND,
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
    const cost = await contract.quote(bytesPerSecond, ...days);
    await mined(token.mint(await bank.getAddress(), cost));
    const terms = [namespace, submitterOf(seed), bytesPerSecond, ...days, cost] as const;
    const id = await contract.lease.staticCall(...terms);
    await mined(contract.lease(...terms));
    taken.push({ id, namespace, seed });
  }
  return taken;
}

/** Funds the account that `crema lease` pays with by default. After a restart, this tops it up if it is running low. */
export async function fundLessee(provider: RpcProvider, book: AddressBook): Promise<void> {
  const { address } = developmentLessee();
  const bank = await provider.getSigner(0);
  const token = developmentTokenAt(book.token, bank);
  const [wei, tokens] = await Promise.all([provider.getBalance(address), token.balanceOf(address)]);
  if (wei < LESSEE_WEI / 2n) await mined(bank.sendTransaction({ to: address, value: LESSEE_WEI }));
  if (tokens < LESSEE_TOKENS / 2n) await mined(token.mint(address, LESSEE_TOKENS));
}
