import type { Interface } from "ethers";

import { fromHex } from "../../base/codec/hex.ts";
import type { Lease } from "../../protocol/Lease.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import type { L1Log } from "../rpc/l1Data.ts";
import { L1DataError } from "../rpc/l1Errors.ts";

export const LEASE_EVENTS = ["Leased", "SubmitterChanged"] as const;

const DAY_MS = 86_400_000n;

/** LEASE-8: the leases derived from the events of `Leases`. The contract sells at most a thousand a day. */
export interface LeaseFold {
  /** Id of the newest lease. */
  newest: bigint;
  /** Leases that may not have ended yet, by id. */
  readonly leases: Map<bigint, Lease>;
}

/** Throws `L1DataError` if the lease before this one is missing. */
export function applyLeaseEvent(fold: LeaseFold, leases: Interface, log: L1Log): void {
  const event = leases.parseLog({ topics: [...log.topics], data: log.data });
  if (event === null) throw new L1DataError("Leases emitted an unknown event");
  const numberOf = (name: string): bigint => BigInt(String(event.args[name]));
  const id = numberOf("id");
  const submitter = fromHex(String(event.args["submitter"]));
  const known = fold.leases.get(id);
  if (event.name === "SubmitterChanged") {
    if (known !== undefined) fold.leases.set(id, { ...known, submitter });
    return;
  }
  if (id !== fold.newest + 1n) throw new L1DataError(`lease ${String(id)} came after lease ${String(fold.newest)}`);
  fold.newest = id;
  fold.leases.set(id, {
    id,
    submitter,
    namespace: NamespaceId(numberOf("namespace")),
    bytesPerSecond: Number(numberOf("bytesPerSecond")),
    fromMs: numberOf("first") * DAY_MS,
    untilMs: (numberOf("last") + 1n) * DAY_MS,
  });
}

/** Leases that have not ended at this L1 time, in seconds. The others are deleted. */
export function leasesFrom({ leases }: LeaseFold, time: bigint): readonly Lease[] {
  for (const { id, untilMs } of [...leases.values()]) if (untilMs <= time * 1_000n) leases.delete(id);
  return [...leases.values()];
}
