import type { Interface } from "ethers";
import { numberToBytesBE } from "@noble/curves/utils.js";

import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { hashFromBytes, toHash, type Hash } from "../../base/crypto/hash.ts";
import * as Committee from "../../protocol/Committee.ts";
import { CommitteeId, ValidatorId } from "../../protocol/scalars.ts";
import type { EventLog } from "../rpc/l1Data.ts";
import { L1DataError } from "../rpc/l1Errors.ts";

/** The events of `StakeTable` that nodes need. They ignore delegations and rewards. */
export const STAKE_EVENTS = [
  "ValidatorRegistered",
  "OperatorChanged",
  "ValidatorExited",
  "ValidatorSlashed",
  "Announced",
  "KeyChanged",
  "CommitteeCreated",
] as const;

export type StakeEvent =
  | { readonly kind: "registered"; readonly validator: ValidatorId; readonly operator: Hex }
  | { readonly kind: "operator"; readonly validator: ValidatorId; readonly operator: Hex }
  | { readonly kind: "network"; readonly validator: ValidatorId; readonly network: Uint8Array }
  | { readonly kind: "key"; readonly validator: ValidatorId; readonly keyHash: Hash; readonly key: Uint8Array }
  | { readonly kind: "exited"; readonly validator: ValidatorId }
  | { readonly kind: "slashed"; readonly validator: ValidatorId }
  | {
      readonly kind: "committee";
      readonly id: CommitteeId;
      readonly randomness: Hash;
      /** See `Committee.encodeMembers`. */
      readonly members: Uint8Array;
      readonly createdNumber: bigint;
      /** Unix time in seconds. */
      readonly createdAt: bigint;
    };

export interface ValidatorEntry {
  readonly id: ValidatorId;
  readonly operator: Hex;
  /** The raw, unvalidated bytes from L1. */
  readonly network: Uint8Array;
  readonly keyHash: Hash | undefined;
  readonly status: "active" | "exited" | "slashed";
}

/** A committee with the keys that its members had at its creation. Their addresses may change later. */
interface CommitteeEntry {
  readonly id: CommitteeId;
  readonly randomness: Hash;
  readonly createdNumber: bigint;
  readonly createdAt: bigint;
  /** ETH-21: empty if the committee never took over, and its event is gone. */
  readonly members: readonly MemberEntry[];
}

interface MemberEntry {
  readonly validator: ValidatorId;
  readonly weight: bigint;
  readonly key: Uint8Array;
}

/** Decodes a validator's address. Undefined if its network field is malformed, or not signed for its operator. */
export type NetworkDecoder = (
  validator: ValidatorEntry,
) => { readonly transportKey: Uint8Array; readonly address: string } | undefined;

/**
 * The state derived from the events of `StakeTable`. It grows only with registrations and rotations, which cost L1 gas.
 */
export interface StakeFold {
  readonly validators: Map<ValidatorId, ValidatorEntry>;
  readonly keys: Map<Hash, { readonly validator: ValidatorId; readonly key: Uint8Array }>;
  /** Committee `id` is at index `id - 1`. */
  readonly committees: CommitteeEntry[];
}

export function emptyFold(): StakeFold {
  return { validators: new Map(), keys: new Map(), committees: [] };
}

export function parseEvent(stakeTable: Interface, log: EventLog): StakeEvent {
  const event = stakeTable.parseLog({ topics: [...log.topics], data: log.data });
  const text = (name: string): string => String(event?.args.getValue(name));
  const bytes = (name: string): Uint8Array => fromHex(text(name));
  const validatorId = (): ValidatorId => ValidatorId(BigInt(text("id")));
  switch (event?.name ?? "") {
    case "ValidatorRegistered":
      return { kind: "registered", validator: validatorId(), operator: toHex(bytes("operator")) };
    case "OperatorChanged":
      return { kind: "operator", validator: validatorId(), operator: toHex(bytes("operator")) };
    case "ValidatorExited":
      return { kind: "exited", validator: validatorId() };
    case "ValidatorSlashed":
      return { kind: "slashed", validator: validatorId() };
    case "Announced":
      return { kind: "network", validator: validatorId(), network: bytes("network") };
    case "KeyChanged":
      return { kind: "key", validator: validatorId(), keyHash: toHash(text("keyHash")), key: bytes("key") };
    case "CommitteeCreated":
      return {
        kind: "committee",
        id: CommitteeId(BigInt(text("id"))),
        randomness: hashFromBytes(numberToBytesBE(BigInt(text("randomness")), 32)),
        members: bytes("members"),
        createdNumber: log.blockNumber,
        createdAt: log.blockTime ?? 0n,
      };
    default:
      throw new L1DataError(`StakeTable emitted an unknown event in L1 block ${String(log.blockNumber)}`);
  }
}

/** Applies the next event. Throws `L1DataError` if the contract cannot have emitted it at this point. */
export function applyEvent(fold: StakeFold, event: StakeEvent): void {
  switch (event.kind) {
    case "registered":
      if (event.validator !== BigInt(fold.validators.size + 1)) {
        throw new L1DataError(`validator ${String(event.validator)} came after ${String(fold.validators.size)} others`);
      }
      fold.validators.set(event.validator, {
        id: event.validator,
        operator: event.operator,
        network: new Uint8Array(),
        keyHash: undefined,
        status: "active",
      });
      return;
    case "operator":
      update(fold, event.validator, { operator: event.operator });
      return;
    case "network":
      update(fold, event.validator, { network: event.network });
      return;
    case "key":
      fold.keys.set(event.keyHash, { validator: event.validator, key: event.key });
      update(fold, event.validator, { keyHash: event.keyHash });
      return;
    case "exited":
      update(fold, event.validator, { status: "exited" });
      return;
    case "slashed":
      update(fold, event.validator, { status: "slashed" });
      return;
    case "committee":
      addCommittee(fold, event);
      return;
  }
}

function update(fold: StakeFold, id: ValidatorId, change: Partial<ValidatorEntry>): void {
  fold.validators.set(id, { ...validator(fold, id), ...change });
}

function validator(fold: StakeFold, id: ValidatorId): ValidatorEntry {
  const entry = fold.validators.get(id);
  if (entry === undefined) throw new L1DataError(`an event names validator ${String(id)}, which was never registered`);
  return entry;
}

function addCommittee(fold: StakeFold, event: Extract<StakeEvent, { kind: "committee" }>): void {
  const expected = BigInt(fold.committees.length + 1);
  if (event.id !== expected) {
    throw new L1DataError(`expected committee ${String(expected)} to be created next, but got ${String(event.id)}`);
  }
  const listed = event.members.length === 0 && event.createdAt === 0n ? [] : Committee.decodeMembers(event.members);
  if (listed === undefined) throw new L1DataError(`committee ${String(event.id)} has a malformed member list`);
  const members = listed.map(({ validator: member, weight, keyHash }) => {
    const record = fold.keys.get(keyHash);
    if (record?.validator !== member) {
      throw new L1DataError(`member ${String(member)} has key ${keyHash}, which it never registered`);
    }
    return { validator: member, weight, key: record.key };
  });
  const { id, randomness, createdNumber, createdAt } = event;
  fold.committees.push({ id, randomness, createdNumber, createdAt, members });
}

export function validatorOfKey(fold: StakeFold, keyHash: Hash): ValidatorEntry | undefined {
  const record = fold.keys.get(keyHash);
  return record === undefined ? undefined : fold.validators.get(record.validator);
}

export function newestCommitteeAt(fold: StakeFold, l1Number: bigint): CommitteeId | undefined {
  return fold.committees.findLast(({ createdNumber }) => createdNumber <= l1Number)?.id;
}

/**
 * A placeholder for a missing transport key. It is not a point on the curve (y = 2), so nobody can sign for it. Zero
 * would be unsafe: it is a point of order 4, for which anyone can sign, even in a TLS handshake.
 */
export const NO_TRANSPORT_KEY = Uint8Array.of(2, ...new Uint8Array(31));

/**
 * A committee as the engine uses it. A member with an invalid network field has no transport key and no address. Nobody can
 * connect to it, but it can still vote.
 */
export function committeeOf(fold: StakeFold, id: CommitteeId, decode: NetworkDecoder): Committee.Committee | undefined {
  const entry = fold.committees[Number(id) - 1];
  if (entry === undefined || entry.members.length === 0) return undefined;
  const members = entry.members.map(({ validator: member, key, weight }) => {
    const network = decode(validator(fold, member));
    const { transportKey, address } = network ?? { transportKey: NO_TRANSPORT_KEY, address: "" };
    return { validator: member, key, weight, transportKey, address };
  });
  return { id, members, randomness: entry.randomness, createdNumber: entry.createdNumber, createdAt: entry.createdAt };
}
