import { keccakHash, type Hash } from "../../src/base/crypto/hash.ts";

/** A call that the relayer wants to make, without nonce and fees. It contains no secret, so it can be put in a queue. */
export interface Intent {
  readonly id: Hash;
  /** A readable name, such as `advance-120` or `rotate-7`. It distinguishes identical calls made at different times. */
  readonly label: string;
  /** Within a group, an intent supersedes those of lower rank. An intent with an empty group is never superseded. */
  readonly group: string;
  readonly rank: bigint;
  /** Lower values are sent first. */
  readonly priority: number;
  /** The contract's address, as 0x-prefixed hex. */
  readonly to: string;
  /** The calldata, as 0x-prefixed hex. */
  readonly data: string;
  /** A call whose estimate exceeds this is dropped, and the margin ends here. */
  readonly gasMax: bigint;
  /** The wall-clock time at which the urgent fee ceiling starts to apply. */
  readonly urgentAtMs: number;
}

export function supersedes(newer: Intent, older: Intent): boolean {
  return newer.group !== "" && newer.group === older.group && newer.rank > older.rank;
}

/** Equal intents have the same id in every replica and after every restart. */
export function intentId(chainId: bigint, label: string, to: string, data: string): Hash {
  return keccakHash(
    new TextEncoder().encode(`${chainId.toString()} ${label} ${to.toLowerCase()} ${data.toLowerCase()}`),
  );
}
