import type { NamespaceId } from "./scalars.ts";

/** Bandwidth that was sold on L1. */
export interface Lease {
  readonly id: bigint;
  readonly namespace: NamespaceId;
  /** Ed25519 public key, 32 bytes. */
  readonly submitter: Uint8Array;
  readonly bytesPerSecond: number;
  /** The lease period, in milliseconds since the Unix epoch. */
  readonly fromMs: bigint;
  readonly untilMs: bigint;
}
