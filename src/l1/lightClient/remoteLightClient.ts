import type { Hex } from "../../base/codec/hex.ts";
import { hashFromBytes, keccak256, toHash, ZERO_HASH, type Hash } from "../../base/crypto/hash.ts";
import type { Standing } from "../../protocol/lightclient/adoption.ts";
import * as Checkpoint from "../../protocol/lightclient/checkpoint.ts";
import { CommitteeId, Height } from "../../protocol/scalars.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { proveStorage, type L1Request, type ProvenStorage } from "./storageProof.ts";

/** Arguments for `learn` and `adopt` of a light client on another chain, in the format that ethers expects. */

export type LearnArguments = [l1Header: Hex, account: Hex[], id: CommitteeId, slot: Hex[]];
export type AdoptArguments = [
  l1Header: Hex,
  account: Hex[],
  slots: [Hex[], Hex[], Hex[]],
  latest: Checkpoint.Checkpoint,
];

/** REMOTE-4: the slot of the first committee. The stake table's list of committees is in slot 0. */
const COMMITTEES_AT = BigInt(hashFromBytes(keccak256(new Uint8Array(32))));

/** Proves that a committee existed in an L1 block that the other chain knows. */
export async function learnArguments(
  ask: L1Request,
  l1Hash: Hash,
  stakeTable: string,
  id: CommitteeId,
): Promise<LearnArguments> {
  const { header, account, slots } = await proveStorage(ask, l1Hash, stakeTable, [COMMITTEES_AT + id - 1n]);
  const [slot] = slots;
  if (slot === undefined || slot.value === 0n) {
    throw new L1DataError(`the stake table had no committee ${String(id)} in L1 block ${l1Hash}`);
  }
  return [header, account, id, slot.proof];
}

/** The state of L1's light client in one L1 block, with its proof. */
export interface ProvenClient extends Standing {
  /** The L1 block's timestamp, in seconds. */
  readonly time: bigint;
  /** Hash of the latest checkpoint. */
  readonly lastHash: Hash;
  readonly proof: ProvenStorage;
}

export async function proveClient(ask: L1Request, l1Hash: Hash, lightClient: string): Promise<ProvenClient> {
  const proof = await proveStorage(ask, l1Hash, lightClient, [0n, 1n, 2n]);
  const [state = 0n, trust = 0n, last = 0n] = proof.slots.map(({ value }) => value);
  const part = (word: bigint, from: bigint, bits: bigint): bigint => (word >> from) & ((1n << bits) - 1n);
  return {
    height: Height(part(state, 0n, 48n)),
    epochShift: part(state, 48n, 32n),
    committee: CommitteeId(part(state, 80n, 32n)),
    isFrozen: part(trust, 160n, 8n) !== 0n,
    keepsCheckpoints: part(trust, 232n, 8n) !== 0n,
    isRetired: part(trust, 240n, 8n) !== 0n,
    time: proof.time,
    lastHash: toHash(`0x${last.toString(16).padStart(64, "0")}`),
    proof,
  };
}

const NO_CHECKPOINT: Checkpoint.Checkpoint = { blockHash: ZERO_HASH, history: ZERO_HASH, height: Height(0n) };

/** Whether `adopt` copies L1's latest checkpoint. It does not if L1's client is frozen, unless that has retired. */
export function needsCheckpoint({ isFrozen, isRetired }: Standing): boolean {
  return !isFrozen || isRetired === true;
}

/** `latest` is L1's latest checkpoint. See `needsCheckpoint`. */
export function adoptArguments(proven: ProvenClient, latest = NO_CHECKPOINT): AdoptArguments {
  const { proof, lastHash } = proven;
  if (needsCheckpoint(proven) && Checkpoint.hash(latest) !== lastHash) {
    throw new L1DataError(`the block at height ${String(latest.height)} is not L1's latest checkpoint`);
  }
  const [state, trust, last] = proof.slots.map((slot) => slot.proof);
  return [proof.header, proof.account, [state ?? [], trust ?? [], last ?? []], latest];
}
