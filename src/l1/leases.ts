import { Interface, type Provider, type TopicFilter } from "ethers";

import { unlessReleased } from "./rpc/newerGetter.ts";
import { readPastEvents, type Gap } from "./rpc/pastEvents.ts";

/** The SDK also runs in browsers, which cannot read the compiled contracts. */
export const LEASES_ABI = new Interface([
  "event Leased(uint256 indexed id, uint64 indexed namespace, address indexed owner, bytes32 submitter, uint64 bytesPerSecond, uint256 first, uint256 last)",
  "event SubmitterChanged(uint256 indexed id, bytes32 submitter)",
  "function owner(uint256 id) view returns (address)",
  "function newest() view returns (uint256)",
]);

export const DAY_MS = 86_400_000;
/** The last day of a lease is at most this many days after the day of its purchase. */
export const DAYS_AHEAD_MAX = 30;
/** Two months of Ethereum's blocks. They contain every lease that is running, or that ended in the last month. */
export const LEASE_BLOCKS = 2 * (DAYS_AHEAD_MAX + 1) * 7_200;

/** A lease as it was sold. Addresses and keys are in lower-case hexadecimal, and days are UTC days since 1970. */
export interface SoldLease {
  readonly id: bigint;
  readonly namespace: bigint;
  readonly owner: string;
  readonly submitter: string;
  readonly bytesPerSecond: number;
  readonly firstDay: number;
  readonly lastDay: number;
}

export function dayOf(ms: number): number {
  return Math.floor(ms / DAY_MS);
}

/** Formats a day, such as `2027-01-13`. */
export function dateOf(day: number): string {
  return new Date(day * DAY_MS).toISOString().slice(0, 10);
}

export interface LeaseSearch {
  readonly contract: string;
  /** The default is all namespaces. */
  readonly namespace?: bigint;
  readonly from: number;
  readonly to: number;
}

export interface FoundLeases {
  /** The leases that were known and those that were found, each with its current submitter. */
  readonly leases: readonly SoldLease[];
  readonly gap: Gap | undefined;
}

/** Reads leases from events, because the contract of release 0.1.0 stores only their owners. Events overrule what is `known`. */
export async function readSoldLeases(
  provider: Pick<Provider, "getLogs">,
  { contract: address, namespace, from, to }: LeaseSearch,
  known: readonly SoldLease[] = [],
): Promise<FoundLeases> {
  const read = (topics: TopicFilter) => readPastEvents(provider, { address, topics, from, to });
  const [sales, changes] = await Promise.all([
    read(LEASES_ABI.encodeFilterTopics("Leased", [null, namespace ?? null])),
    read(LEASES_ABI.encodeFilterTopics("SubmitterChanged", [])),
  ]);
  const leases = new Map(known.map((lease) => [lease.id, lease]));
  for (const log of [...sales.logs, ...changes.logs]) {
    const event = LEASES_ABI.parseLog(log);
    if (event === null) continue;
    const value = (name: string): string => String(event.args.getValue(name));
    const id = BigInt(value("id"));
    const lease = event.name === "Leased" ? soldLeaseOf(value) : leases.get(id);
    if (lease !== undefined) leases.set(id, { ...lease, submitter: value("submitter") });
  }
  return { leases: [...leases.values()], gap: sales.gap ?? changes.gap };
}

/** Takes the values of a `Leased` event, by name. */
export function soldLeaseOf(value: (name: string) => string): SoldLease {
  return {
    id: BigInt(value("id")),
    namespace: BigInt(value("namespace")),
    owner: value("owner").toLowerCase(),
    submitter: value("submitter"),
    bytesPerSecond: Number(value("bytesPerSecond")),
    firstDay: Number(value("first")),
    lastDay: Number(value("last")),
  };
}

/**
 * LEASE-10: whether one lease renews another. The owner must be the same, because anybody can buy a tiny lease for
 * somebody else's key, and then change its submitter to have that user's submissions rejected.
 */
export function isSameHolder(one: Pick<SoldLease, "namespace" | "owner" | "submitter">, other: SoldLease): boolean {
  return one.namespace === other.namespace && one.owner === other.owner && one.submitter === other.submitter;
}

/** In lower case. Undefined if there is no such lease. */
export async function ownerOfLease(provider: Provider, contract: string, id: bigint): Promise<string | undefined> {
  const returned = await provider.call({ to: contract, data: LEASES_ABI.encodeFunctionData("owner", [id]) });
  const owner = String(LEASES_ABI.decodeFunctionResult("owner", returned)[0]);
  return BigInt(owner) === 0n ? undefined : owner.toLowerCase();
}

/** The id of the newest lease. The contract of release 0.1.0 has no getter for this, but its ids have no gaps. */
export async function countLeases(provider: Provider, contract: string): Promise<number> {
  const newest = await unlessReleased(provider.call({ to: contract, data: LEASES_ABI.encodeFunctionData("newest") }));
  if (newest !== undefined) return Number(LEASES_ABI.decodeFunctionResult("newest", newest)[0]);
  const exists = async (id: number): Promise<boolean> =>
    (await ownerOfLease(provider, contract, BigInt(id))) !== undefined;
  let [count, above] = [0, 1];
  while (above < Number.MAX_SAFE_INTEGER && (await exists(above))) [count, above] = [above, above + above];
  while (above - count > 1) {
    const middle = Math.floor((count + above) / 2);
    if (await exists(middle)) count = middle;
    else above = middle;
  }
  return count;
}
