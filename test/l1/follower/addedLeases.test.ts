import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";

import { toHex } from "../../../src/base/codec/hex.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { AddedLeasesFollower } from "../../../src/l1/follower/addedLeases.ts";
import { LEASE_BLOCKS, LEASES_ABI } from "../../../src/l1/leases.ts";
import { firstIdOf } from "../../../src/protocol/Lease.ts";
import type { AddedLeases } from "../../../src/protocol/Rules.ts";
import { book, connectTo, FakeL1 } from "../fakeL1.ts";

const filled = (length: number, byte: number) => toHex(new Uint8Array(length).fill(byte));
const ONE: AddedLeases = { number: 1, address: filled(20, 0xa1), deployedAtBlock: 0 };
const TWO: AddedLeases = { number: 2, address: filled(20, 0xa2), deployedAtBlock: 0 };

let l1: FakeL1;
beforeEach(() => {
  l1 = new FakeL1("in process");
  vi.stubGlobal("fetch", l1.fetch);
});
afterEach(() => {
  vi.unstubAllGlobals();
  l1.close();
});

function emit({ address }: AddedLeases, event: string, values: readonly unknown[]): void {
  l1.mine();
  l1.log({ address, ...LEASES_ABI.encodeEventLog(event, values) });
}

function sell(contract: AddedLeases, id: bigint): void {
  emit(contract, "Leased", [id, 7n, book.token, filled(32, 1), 4_000n, 2n, 100n]);
}

async function following(...contracts: AddedLeases[]) {
  const client = connectTo([await l1.endpoint()]);
  const warnings: string[] = [];
  const follower = new AddedLeasesFollower(client, { warn: (message) => warnings.push(message) });
  follower.follow(contracts);
  const poll = async (): Promise<boolean> => follower.advance(expectPresent(await client.finalizedBlock(), "a block"));
  return {
    follower,
    warnings,
    poll,
    idsOf: (contract: AddedLeases) => follower.leasesOf(contract).map(({ id }) => id),
  };
}

describe("Leases contracts that upgrades have added", () => {
  it("UPGRADE-14: each has its own ids, and keeps its progress while the rules name it", async () => {
    const { follower, poll, idsOf, warnings } = await following(ONE, TWO);
    sell(ONE, 2n ** 32n + 1n);
    sell(TWO, 2n ** 33n + 1n);
    expect([await poll(), await poll()]).toEqual([true, false]);
    sell(ONE, 2n ** 32n + 2n);
    emit(ONE, "SubmitterChanged", [firstIdOf(1), filled(32, 2)]);
    await poll();
    expect(idsOf(TWO)).toEqual([firstIdOf(2)]);
    follower.follow([ONE]);
    expect(follower.leasesOf(ONE).map(({ submitter }) => submitter[0])).toEqual([2, 1]);
    expect([idsOf(TWO), warnings]).toEqual([[], []]);
  });

  it("UPGRADE-14: one with another number's ids causes one warning, and does not disturb the others", async () => {
    const { poll, idsOf, warnings } = await following(ONE, TWO);
    sell(ONE, 1n);
    sell(TWO, firstIdOf(2));
    await poll();
    await poll();
    expect([idsOf(ONE), idsOf(TWO), warnings.length]).toEqual([[], [firstIdOf(2)], 1]);
  });

  it("UPGRADE-14: a node that starts much later reads only the blocks that can have running leases", async () => {
    const { poll, idsOf, warnings } = await following(ONE);
    sell(ONE, firstIdOf(1));
    l1.mine(LEASE_BLOCKS);
    sell(ONE, firstIdOf(1) + 1n);
    for (let polls = 0; polls < 50 && !(await poll()); polls++);
    expect([idsOf(ONE), warnings]).toEqual([[firstIdOf(1) + 1n], []]);
  });
});
