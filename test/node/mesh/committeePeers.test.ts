import { describe, expect, it } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { CommitteePeers, peersOf, validatorsByPeer } from "../../../src/node/mesh/committeePeers.ts";
import { createTlsTransport } from "../../../src/node/network/tlsTransport.ts";
import { peerIdFromKey, type PeerId } from "../../../src/node/network/transport.ts";
import type { Committee, Member } from "../../../src/protocol/Committee.ts";
import { CommitteeId, ValidatorId } from "../../../src/protocol/scalars.ts";

const key = (byte: number): Uint8Array => new Uint8Array(32).fill(byte);
const id = (byte: number): PeerId => peerIdFromKey(key(byte));

function member(byte: number, address = ""): Member {
  const common = { key: new Uint8Array(96), weight: 1n };
  return { ...common, validator: ValidatorId(BigInt(byte)), transportKey: key(byte), address };
}

function committee(members: readonly (readonly [number, string])[]): Committee {
  return {
    id: CommitteeId(1n),
    members: members.map(([byte, address]) => member(byte, address)),
    randomness: ZERO_HASH,
    createdNumber: 1n,
    createdAt: 1n,
  };
}

describe("peersOf", () => {
  it("PEERS-1: lists each member of every committee once, excluding the node itself", () => {
    const current = committee([
      [1, "/ip4/127.0.0.1/tcp/1"],
      [2, "/ip4/127.0.0.1/tcp/2"],
    ]);
    const next = committee([
      [2, "/ip4/127.0.0.1/tcp/99"],
      [3, "/ip4/127.0.0.1/tcp/3"],
    ]);
    expect(peersOf([current, undefined, next], id(1))).toEqual([
      { id: id(2), address: "/ip4/127.0.0.1/tcp/2" },
      { id: id(3), address: "/ip4/127.0.0.1/tcp/3" },
    ]);
  });

  it("PEERS-1: lists no peers for a non-member, which the members would refuse", () => {
    expect(peersOf([committee([[1, "/ip4/127.0.0.1/tcp/1"]])], id(2))).toEqual([]);
  });

  it("PEERS-1, PEERS-2: an invalid address does not affect other members, and seats that share a key are one peer", async () => {
    const odd = committee([
      [1, "/ip4/127.0.0.1/tcp/1"],
      [2, "not an address"],
      [3, "/ip4/127.0.0.1/tcp/3"],
      [3, "/ip4/127.0.0.1/tcp/4"],
    ]);
    const peers = peersOf([odd], id(1));
    expect(peers.map(({ address }) => address)).toEqual([null, "/ip4/127.0.0.1/tcp/3"]);
    const transport = await createTlsTransport({ seed: key(1), genesis: ZERO_HASH, listen: null });
    const own = { ...odd, members: [{ ...member(1), transportKey: Buffer.from(transport.self, "hex") }] };
    expect(() => {
      new CommitteePeers(transport).update([own, odd]);
    }).not.toThrow();
    expect(transport.peers().map((peer) => peer.id)).toEqual([id(1), id(2), id(3)]);
    await transport.close();
  });
});

describe("validatorsByPeer", () => {
  it("finds the members of the newest committee and of those before it", () => {
    const numbers = validatorsByPeer({
      finalized: () => ({ number: 10n, hash: ZERO_HASH }),
      newestCommitteeAt: () => CommitteeId(2n),
      committee: (which) => committee([[Number(which) + 4, ""]]),
    });
    expect([numbers.get(id(5)), numbers.get(id(6)), numbers.get(id(7))]).toEqual([5, 6, undefined]);
  });
});
