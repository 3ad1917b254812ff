import { describe, expect, it } from "vitest";

import { keccakHash } from "../../../../src/base/crypto/hash.ts";
import { chooseTransactions, l1Fields } from "../../../../src/node/engine/building/buildBlock.ts";
import { hashed as withKey, add, createMempool } from "../../../../src/node/mempool/mempool.ts";
import * as Genesis from "../../../../src/protocol/Genesis.ts";
import * as HandoverIndex from "../../../../src/protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../../../src/protocol/HandoverRecord.ts";
import { KeyMap } from "../../../../src/protocol/lookup/keyMap.ts";
import * as Payload from "../../../../src/protocol/Payload.ts";
import type { Header } from "../../../../src/protocol/Header.ts";
import { Height, NamespaceId } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import { fixedL1 } from "../support/fixedL1.ts";
import { config, members, membersFrom } from "../support/fourMembers.ts";

const l1 = fixedL1(members);
const member = membersFrom(0);

describe("l1Fields", () => {
  const parentAt = (l1Number: bigint): Header => {
    return { ...Genesis.header(config), height: Height(3n), l1Number, l1Hash: keccakHash(Uint8Array.of(77)) };
  };

  it("PROP-5: uses the newest anchor, or the parent's if L1 has nothing newer or a different block at that number", () => {
    const newest = l1.finalized();
    expect(l1Fields({ l1, config }, member, parentAt(9n))).toMatchObject({
      l1Number: newest?.number,
      l1Hash: newest?.hash,
    });
    for (const number of [10n, 11n]) {
      const { l1Number, l1Hash } = parentAt(number);
      expect(l1Fields({ l1, config }, member, parentAt(number))).toMatchObject({ l1Number, l1Hash });
    }
  });

  it("ANCHOR-2: reuses the parent's anchor after failed views, except in a handover", () => {
    expect(l1Fields({ l1, config }, member, parentAt(9n), true)).toMatchObject({ l1Number: 9n });
    const before = { ...parentAt(9n), height: Height(member.epoch * BigInt(config.epochLength) - 1n) };
    expect(l1Fields({ l1, config }, member, before, true)).not.toMatchObject({ l1Number: 9n });
  });
});

describe("chooseTransactions", () => {
  const transaction = Transaction.plain(NamespaceId(7n), Uint8Array.of(1, 2, 3));
  const hashed = withKey(transaction);
  const mempool = createMempool();
  add(mempool, hashed, "users", 0);
  const ports = { config, mempool };
  const budget = { bytes: 10_000, allowsOversized: true };

  it("GOSSIP-3: selects nothing if an ancestor's transactions are unknown", () => {
    expect(chooseTransactions(ports, budget, undefined)).toEqual([]);
    expect(chooseTransactions(ports, budget, new KeyMap())).toEqual([hashed]);
  });

  it.each([
    ["transactions", 500, () => 7, 1],
    ["namespaces", 500, (at: number) => at + 1, 1],
    ["bytes", 200, () => 7, 400],
  ])("UPGRADE-10: a handover that is full of %s still has room for its record", (_what, count, namespaceOf, bytes) => {
    const full = createMempool();
    for (let at = 0; at < count; at++) {
      const each = Transaction.plain(
        NamespaceId(BigInt(namespaceOf(at))),
        Uint8Array.of(at >> 8, at, ...new Uint8Array(bytes)),
      );
      add(full, withKey(each), "users", 0);
    }
    const recorded = [3_000, 800].map((length) => Transaction.plain(HandoverRecord.NAMESPACE, new Uint8Array(length)));
    const fitsBeside = (reserved: readonly Transaction.Transaction[]): boolean => {
      const chosen = chooseTransactions(
        { config, mempool: full },
        { ...budget, bytes: Infinity },
        new KeyMap(),
        undefined,
        reserved,
      );
      const all = [...recorded, ...chosen, HandoverIndex.transaction(1, new Uint8Array(32))];
      return Payload.decode(Payload.encode(Payload.fromTransactions(all)), config.limits).ok;
    };
    expect([fitsBeside(recorded), fitsBeside([])]).toEqual([true, false]);
  });

  it("GOSSIP-3: skips transactions that are in an ancestor", () => {
    const carried = new KeyMap<true>();
    carried.set({ ...hashed.key }, true);
    expect(chooseTransactions(ports, budget, carried)).toEqual([]);
  });
});
