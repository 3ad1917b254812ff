import { expect } from "chai";
import { concat, dataSlice, toBeHex } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import { keyPair } from "../support/bls.ts";
import { advance, blockOn, worldWithCommittee, GENESIS, nextCommittee, remember } from "../support/branch.ts";
import { createChain } from "../support/chain.ts";
import {
  commitmentOf,
  finalize,
  headerNow,
  install,
  installation,
  register,
  rotate,
  revertsIn,
  type TestCommittee,
  TOKENS,
  type World,
} from "../support/world.ts";

/** A committee that the stake table never made. */
function invent(names: readonly string[], createdAt = 1n): TestCommittee {
  const members = names.map((name, index) => ({ ...keyPair(name), id: index + 1, weight: 1 }));
  const encoded = concat(members.map(({ id, weight, hash }) => concat([toBeHex(id, 4), toBeHex(weight, 2), hash])));
  return { id: 0n, createdAt, encoded, members };
}

/** The place of each member's key among the new ones, in order. */
function ownPlaces(size: number): string {
  return concat(Array.from({ length: size }, (_, index) => toBeHex(index, 2)));
}

const keysOf = ({ members }: TestCommittee): string => concat(members.map(({ packed }) => packed));

describe("L1LightClient: install", () => {
  let restore: () => Promise<World>;
  let world: World;
  let first: TestCommittee;
  /** One of its four members has a new key. */
  let second: TestCommittee;

  before(async () => {
    const founded = await worldWithCommittee(await createChain());
    first = founded.first;
    const { stakeTable } = founded.world;
    const id = await register(founded.world, "a fifth");
    await stakeTable.delegate(id, 110_000n * TOKENS, 0);
    await stakeTable.leaveSeat(1);
    await stakeTable.takeSeat(id);
    second = await rotate(founded.world);
    restore = await remember(founded.world);
  });

  beforeEach(async () => {
    world = await restore();
  });

  const refused = revertsIn(() => world.lightClient);

  it("writes only keys that are not in another file, to an account that cannot be executed", async () => {
    const { lightClient, ethers } = world;
    const { commitment, args, fresh } = installation(world, second);
    expect(fresh.length).to.equal(1);
    await expect(lightClient.install(...args))
      .to.emit(lightClient, "CommitteeInstalled")
      .withArgs(commitment, (file: string) => file.startsWith("0x"));
    const code = await ethers.provider.getCode(await lightClient.fileOf(commitment));
    expect(dataSlice(code, 0, 1)).to.equal("0x00");
    expect(code).to.include(fresh[0]?.packed.slice(2));
    expect(code).not.to.include(first.members[1]?.packed.slice(2));
  });

  it("checks every key against its hash", async () => {
    const [createdAt, encoded, newKeys, files, places] = installation(world, second).args;
    const { lightClient } = world;
    const index = second.members.findIndex(({ hash }) => hash === keyPair("a fifth").hash);
    const { hash } = keyPair("a fifth");
    const other = keyPair("another");
    const wrongKey = lightClient.install(createdAt, encoded, other.packed, files, places);
    await refused(wrongKey, "CommitteeKeyWrong", index, other.hash, hash);
    const noKey = lightClient.install(createdAt, encoded, "0x", files, places);
    await refused(noKey, "CommitteeKeyWrong", index, toBeHex(0, 32), hash);
    const elsewhere = concat([dataSlice(places, 0, 2 * index), "0x0103", dataSlice(places, 2 * index + 2)]);
    await refused(lightClient.install(createdAt, encoded, newKeys, files, elsewhere), "CommitteeKeyWrong");
    const beyond = concat([dataSlice(places, 0, 2 * index), "0x01ff", dataSlice(places, 2 * index + 2)]);
    await refused(lightClient.install(createdAt, encoded, newKeys, files, beyond), "CommitteeKeyWrong");
    const noFile = concat([dataSlice(places, 0, 2 * index), "0x0200", dataSlice(places, 2 * index + 2)]);
    await expect(lightClient.install(createdAt, encoded, newKeys, files, noFile)).to.be.revertedWithPanic(0x32);
  });

  it("rejects lists of the wrong length and unknown files", async () => {
    const [createdAt, encoded, newKeys, files, places] = installation(world, second).args;
    const { lightClient } = world;
    const attempt = (changes: { members?: string; keys?: string; names?: bigint[]; at?: string }) => {
      const { members = encoded, keys = newKeys, names = files, at = places } = changes;
      return lightClient.install(createdAt, members, keys, names, at);
    };
    await refused(attempt({ members: "0x" }), "CommitteeLengthInvalid", 0);
    await refused(attempt({ members: dataSlice(encoded, 1) }), "CommitteeLengthInvalid", 4 * 38 - 1);
    await refused(attempt({ at: dataSlice(places, 1) }), "CommitteePlacesInvalid", 7, 8);
    await refused(attempt({ keys: dataSlice(newKeys, 1) }), "CommitteeKeysInvalid", 95);
    await refused(attempt({ keys: concat([newKeys, keysOf(first)]) }), "CommitteeKeysInvalid", 5 * 96);
    await refused(attempt({ names: [1n] }), "LightClientFileUnknown", 1);
    const many = Array.from({ length: 256 }, () => commitmentOf(first));
    await refused(attempt({ names: many }), "CommitteeSourcesTooMany", 256);
    await attempt({ names: many.slice(1) });
  });

  it("accepts 100 members and rejects 101", async () => {
    const names = Array.from({ length: 101 }, (_, index) => `one of many ${String(index)}`);
    const many = invent(names);
    const attempt = world.lightClient.install(1, many.encoded, keysOf(many), [], ownPlaces(101));
    await refused(attempt, "CommitteeLengthInvalid", 101 * 38);
    const most = invent(names.slice(1));
    await world.lightClient.install(1, most.encoded, keysOf(most), [], ownPlaces(100));
    expect(await world.lightClient.fileOf(commitmentOf(most))).not.to.equal(`0x${"00".repeat(20)}`);
  });

  it("LC-39: replaces a file, even the installed committee's, only with one that has fewer references", async () => {
    const { lightClient } = world;
    // Somebody spreads the keys of the second committee over three files.
    const helpers = ["validator 1", "validator 2"].map((name) => invent([name]));
    for (const helper of helpers) await lightClient.install(1, helper.encoded, keysOf(helper), [], ownPlaces(1));
    const files = [...helpers.map(commitmentOf), commitmentOf(first)];
    const placeOf = new Map([
      [keyPair("validator 1").hash, "0x0100"],
      [keyPair("validator 2").hash, "0x0200"],
      [keyPair("validator 3").hash, "0x0303"],
      [keyPair("a fifth").hash, "0x0000"],
    ]);
    const places = concat(second.members.map(({ hash }) => placeOf.get(hash) ?? "0x"));
    const { createdAt, encoded } = second;
    const wasteful = [createdAt, encoded, keyPair("a fifth").packed, files, places] as const;
    await lightClient.install(...wasteful);
    const handover = await blockOn(world, GENESIS, { height: 100n, nextCommittee: 2n });
    await advance(world, first, handover);
    const before = await lightClient.fileOf(commitmentOf(second));
    await refused(lightClient.install(...wasteful), "LightClientAlreadyInstalled", commitmentOf(second));

    await install(world, second);
    const after = await lightClient.fileOf(commitmentOf(second));
    expect(after).not.to.equal(before);
    const header = await headerNow(world, { height: 101n, committee: 2n });
    await lightClient.advance(header, finalize(world, second, header, [1]));
    // The client reads the new file, not the old one.
    const slot = await world.ethers.provider.getStorage(lightClient.target, 1);
    expect(slot.toLowerCase()).to.include(after.slice(2).toLowerCase());
    await refused(lightClient.install(...installation(world, second).args), "LightClientAlreadyInstalled");
  });

  it("does not let a file refer to the file that it replaces", async () => {
    const { lightClient } = world;
    const helper = invent(["validator 1"]);
    await lightClient.install(1, helper.encoded, keysOf(helper), [], ownPlaces(1));
    const placeOf = new Map([
      [keyPair("validator 1").hash, "0x0100"],
      [keyPair("validator 2").hash, "0x0202"],
      [keyPair("validator 3").hash, "0x0203"],
      [keyPair("a fifth").hash, "0x0000"],
    ]);
    const places = concat(second.members.map(({ hash }) => placeOf.get(hash) ?? "0x"));
    const { createdAt, encoded } = second;
    const files = [commitmentOf(helper), commitmentOf(first)];
    await lightClient.install(createdAt, encoded, keyPair("a fifth").packed, files, places);
    const own = commitmentOf(second);
    const others = second.members.filter(({ hash }) => hash !== keyPair("a fifth").hash);
    const attack = second.members.map((member) => {
      const index = others.indexOf(member);
      return index === -1 ? "0x0100" : toBeHex(index, 2);
    });
    const keys = concat(others.map(({ packed }) => packed));
    await refused(lightClient.install(createdAt, encoded, keys, [own], concat(attack)), "LightClientFileUnknown", own);
  });

  it("subtracts absent members whose keys are in other files", async () => {
    await install(world, second);
    await advance(world, first, await blockOn(world, GENESIS, { height: 100n, nextCommittee: 2n }));
    const third = await nextCommittee(world);
    await advance(world, second, await blockOn(world, GENESIS, { height: 200n, committee: 2n, nextCommittee: 3n }));
    for (const [index] of third.members.entries()) {
      const header = await headerNow(world, { height: 201n + BigInt(index), committee: 3n });
      await world.lightClient.advance(header, finalize(world, third, header, [index]));
    }
  });
});
