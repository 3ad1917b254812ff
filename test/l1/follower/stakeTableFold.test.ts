import { ed25519 } from "@noble/curves/ed25519.js";
import { describe, expect, it } from "vitest";

import { fromHex, type Hex } from "../../../src/base/codec/hex.ts";
import { ed25519KeyOf } from "../../../src/base/crypto/ed25519.ts";
import { toHash, type Hash } from "../../../src/base/crypto/hash.ts";
import {
  applyEvent,
  committeeOf,
  emptyFold,
  newestCommitteeAt,
  NO_TRANSPORT_KEY,
  validatorOfKey,
  type NetworkDecoder,
  type StakeEvent,
  type StakeFold,
} from "../../../src/l1/follower/stakeTableFold.ts";
import { L1DataError } from "../../../src/l1/rpc/l1Errors.ts";
import { peersOf } from "../../../src/node/mesh/committeePeers.ts";
import { signNetworkField } from "../../../src/node/network/networkField.ts";
import { peerIdFromKey } from "../../../src/node/network/transport.ts";
import { networkDecoder } from "../../../src/node/setup/peerAddress.ts";
import type { Committee } from "../../../src/protocol/Committee.ts";
import { CommitteeId, ValidatorId } from "../../../src/protocol/scalars.ts";

const hashOf = (byte: string): ReturnType<typeof toHash> => toHash(`0x${byte.repeat(32)}`);
const KEY_A = { keyHash: hashOf("aa"), key: new Uint8Array(96).fill(1) };
const KEY_B = { keyHash: hashOf("bb"), key: new Uint8Array(96).fill(2) };
const ONE = ValidatorId(1n);
const TWO = ValidatorId(2n);

function registered(validator: ValidatorId, key: typeof KEY_A, network: number): StakeEvent[] {
  return [
    { kind: "registered", validator, operator: "0x00" },
    { kind: "key", validator, ...key },
    { kind: "network", validator, network: new Uint8Array([network]) },
  ];
}

/** The member list of `CommitteeCreated`. */
function list(...members: readonly (readonly [id: ValidatorId, weight: number, keyHash: Hash])[]): Uint8Array {
  const digits = (value: number | bigint, length: number): string => value.toString(16).padStart(2 * length, "0");
  const encoded = members.map(([id, weight, keyHash]) => digits(id, 4) + digits(weight, 2) + keyHash.slice(2));
  return fromHex(`0x${encoded.join("")}`);
}

function created(id: bigint, members: Uint8Array, createdNumber: bigint): StakeEvent {
  const times = { createdNumber, createdAt: createdNumber * 12n };
  return { kind: "committee", id: CommitteeId(id), randomness: hashOf("cc"), members, ...times };
}

function fold(...events: StakeEvent[]): StakeFold {
  const state = emptyFold();
  for (const event of events) applyEvent(state, event);
  return state;
}

/** Network fields here are one byte; zero stands for an invalid one. */
const decode: NetworkDecoder = ({ network }) =>
  network[0] === undefined || network[0] === 0
    ? undefined
    : { transportKey: new Uint8Array(32).fill(network[0]), address: `/ip4/10.0.0.${String(network[0])}/tcp/1` };

describe("stake table, rebuilt from events", () => {
  const base: StakeEvent[] = [...registered(ONE, KEY_A, 1), ...registered(TWO, KEY_B, 2)];
  const both = list([ONE, 65_535, KEY_A.keyHash], [TWO, 100, KEY_B.keyHash]);
  const onlyOne = list([ONE, 1, KEY_A.keyHash]);

  it("STAKE-11: the operator is the account that accepted last, and the network field must be signed for it", () => {
    const state = fold(...base, { kind: "operator", validator: ONE, operator: "0x99" });
    expect(validatorOfKey(state, KEY_A.keyHash)?.operator).toBe("0x99");
    expect(validatorOfKey(state, KEY_B.keyHash)?.operator).toBe("0x00");
  });

  it("ETH-8: a committee keeps the members, weights and keys that it was created with", () => {
    const next = { keyHash: hashOf("dd"), key: new Uint8Array(96).fill(3) };
    const changed: StakeEvent = { kind: "key", validator: ONE, ...next };
    const rotated = list([ONE, 65_535, next.keyHash], [TWO, 100, KEY_B.keyHash]);
    const state = fold(...base, created(1n, both, 10n), changed, created(2n, rotated, 20n));
    const keysOf = (id: bigint): number[] =>
      committeeOf(state, CommitteeId(id), decode)?.members.map(({ key }) => key[0] ?? -1) ?? [];
    expect(keysOf(1n)).toEqual([1, 2]);
    expect(keysOf(2n)).toEqual([3, 2]);
    expect(committeeOf(state, CommitteeId(1n), decode)).toMatchObject({
      id: 1n,
      createdNumber: 10n,
      createdAt: 120n,
      members: [
        { validator: 1n, weight: 65_535n },
        { validator: 2n, weight: 100n },
      ],
    });
    expect(committeeOf(state, CommitteeId(3n), decode)).toBeUndefined();
  });

  it("ETH-10: members have their latest announced address, even in older committees", () => {
    const moved: StakeEvent = { kind: "network", validator: ONE, network: new Uint8Array([9]) };
    const state = fold(...base, created(1n, onlyOne, 10n), moved);
    expect(committeeOf(state, CommitteeId(1n), decode)?.members[0]?.address).toBe("/ip4/10.0.0.9/tcp/1");
  });

  it("ETH-11: an invalid network field makes a member unreachable, not the committee unreadable", () => {
    const garbage: StakeEvent = { kind: "network", validator: ONE, network: new Uint8Array([0]) };
    const state = fold(...base, garbage, created(1n, onlyOne, 10n));
    expect(committeeOf(state, CommitteeId(1n), decode)?.members).toMatchObject([
      { validator: 1n, address: "", transportKey: NO_TRANSPORT_KEY },
    ]);
  });

  it("ETH-11: nobody can sign in place of a member without a transport key", () => {
    expect(NO_TRANSPORT_KEY.length).toBe(32);
    // Decode as leniently as any TLS library might.
    expect(() => ed25519.Point.fromBytes(NO_TRANSPORT_KEY, true)).toThrow("invalid y coordinate");
  });

  it("ETH-13: the newest committee at an L1 block is the last one created at or below it", () => {
    const state = fold(...base, created(1n, both, 10n), created(2n, onlyOne, 20n));
    const at = (number: bigint): bigint | undefined => newestCommitteeAt(state, number);
    expect([at(9n), at(10n), at(19n), at(20n), at(99n)]).toEqual([undefined, 1n, 1n, 2n, 2n]);
  });

  it("finds the validator of a key, current or not, with its state", () => {
    const state = fold(...base, { kind: "exited", validator: TWO });
    expect(validatorOfKey(state, KEY_A.keyHash)).toMatchObject({ id: 1n, status: "active" });
    expect(validatorOfKey(state, KEY_B.keyHash)).toMatchObject({ id: 2n, status: "exited" });
    expect(validatorOfKey(state, hashOf("ee"))).toBeUndefined();
  });

  it("ETH-12: rejects events that the contract cannot have emitted at that point", () => {
    const refused = (...events: StakeEvent[]): void => {
      expect(() => fold(...base, ...events)).toThrow(L1DataError);
    };
    refused(created(2n, both, 10n));
    refused(created(1n, list([ONE, 1, hashOf("ee")]), 10n));
    refused(created(1n, list([ONE, 1, KEY_B.keyHash]), 10n));
    refused(created(1n, both.subarray(0, both.length - 1), 10n));
    refused(created(1n, new Uint8Array([...both, 0]), 10n));
    refused(created(1n, new Uint8Array(), 10n));
    refused(created(1n, list(...Array.from({ length: 101 }, () => [ONE, 1, KEY_A.keyHash] as const)), 10n));
    refused({ kind: "network", validator: ValidatorId(7n), network: new Uint8Array() });
  });
});

describe("an attacker with cheap seats and the transport keys of others", () => {
  const book = { chainId: 31_337, stakeTable: "0x5fbdb2315678afecb367f032d93f642f64180aa3" } as const;
  const domain = { chainId: BigInt(book.chainId), stakeTable: book.stakeTable };
  const HONEST = [4, 5, 6];
  const seedOf = (id: number): Uint8Array => new Uint8Array(32).fill(id);
  const operatorOf = (id: number): Hex => `0x${String(id).repeat(40)}`;
  const addressOf = (id: number): string => `/ip4/10.0.0.${String(id)}/tcp/7000`;
  const fieldOf = (id: number, operator = id, address = addressOf(id)): Uint8Array =>
    signNetworkField(seedOf(id), address, { operator: operatorOf(operator), domain });
  const BOGUS = addressOf(9);

  /** Validators 1 to 3 are the attacker's, in the seats before those of 4 to 6. */
  function committeeWith(stolen: readonly Uint8Array[]): Committee | undefined {
    const ids = [1, 2, 3, ...HONEST];
    const events = ids.flatMap((id, index): StakeEvent[] => {
      const validator = ValidatorId(BigInt(id));
      return [
        { kind: "registered", validator, operator: operatorOf(id) },
        { kind: "key", validator, keyHash: hashOf(`0${String(id)}`), key: new Uint8Array(96).fill(id) },
        { kind: "network", validator, network: stolen[index] ?? fieldOf(id) },
      ];
    });
    const members = list(...ids.map((id) => [ValidatorId(BigInt(id)), 1, hashOf(`0${String(id)}`)] as const));
    return committeeOf(fold(...events, created(1n, members, 10n)), CommitteeId(1n), networkDecoder(book));
  }

  const THEFTS: readonly (readonly [string, (victim: number) => Uint8Array])[] = [
    ["a copy of the whole field", (victim) => fieldOf(victim)],
    [
      "key and signature with another address",
      (victim) => new Uint8Array([...fieldOf(victim).subarray(0, 96), ...fieldOf(1, 1, BOGUS).subarray(96)]),
    ],
    [
      "the key with a signature of its own",
      (victim) => new Uint8Array([...fieldOf(victim).subarray(0, 32), ...fieldOf(1, 1, BOGUS).subarray(32)]),
    ],
  ];
  it.each(THEFTS)("NET-10: cannot redirect a node with %s", (_, steal) => {
    const committee = committeeWith(HONEST.map(steal));
    expect(committee?.members.length).toBe(6);
    const nobody = { id: peerIdFromKey(NO_TRANSPORT_KEY), address: null };
    const honest = HONEST.map((id) => {
      return { id: peerIdFromKey(ed25519KeyOf(seedOf(id))), address: addressOf(id) };
    });
    const [self, ...others] = honest;
    expect(self && peersOf([committee], self.id)).toEqual([nobody, ...others]);
  });
});
