import { afterEach, describe, expect, it } from "vitest";

import { encodeAdvance } from "../../relayer/duties/encode.ts";
import { findDeepFork, findFork } from "../../relayer/duties/forks.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import type { Header } from "../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import { createWorld, type World } from "./support/world.ts";

describe("FORK-2: two finalizations of different heights whose histories differ", () => {
  let world: World;
  afterEach(() => world.close());

  it("freeze the light client with a proof that the higher block has a different ancestor", async () => {
    world = await createWorld();
    world.chain.grow(3);
    const other = world.chain.branch();
    world.chain.grow(1);
    other.grow(4);
    const node = await world.serve(other);
    await world.run({ nodeUrls: [world.node.url, node.url] });
    await world.untilFrozen();
  });

  it("the earlier committee's handover stands in for a later committee's block", async () => {
    world = await createWorld();
    world.chain.grow(3);
    const other = world.chain.branch();
    world.chain.grow(1);
    await world.rotate();
    other.grow(7, world.signers(2n));
    other.grow(2);
    const node = await world.serve(other);
    await world.run({ nodeUrls: [world.node.url, node.url] });
    await world.untilFrozen();
  });

  it("a committee that continues past its own handover freezes the client without a proof", async () => {
    world = await createWorld();
    const { chain } = world;
    chain.grow(9);
    const other = chain.branch();
    await world.rotate();
    chain.grow(3, world.signers(2n));
    other.grow(5);
    const [lower, higher] = [chain.at(10n), other.newest()];
    const sequencer = {
      changes: () => Promise.resolve(chain.handovers(0n)),
      inHistory: () => Promise.reject(new Error("no proof is needed")),
    };
    const offered = [higher, chain.newest()].map((finalized) => expectPresent(finalized, "a finalization"));
    expect(await findDeepFork(offered, sequencer)).toEqual({ lower, higher, proof: undefined });
    const node = await world.serve(other);
    await world.run({ nodeUrls: [world.node.url, node.url] });
    await world.untilFrozen();
  });

  it("a branch that was shown to L1 alone freezes the client once the chain has grown past it", async () => {
    world = await createWorld();
    const { chain, deployment } = world;
    chain.grow(3);
    const hidden = chain.branch();
    chain.grow(1);
    hidden.grow(2);
    const to = deployment.book.lightClient;
    const shown = expectPresent(hidden.newest(), "a block of the hidden branch");
    await (await deployment.deployer.sendTransaction({ to, data: encodeAdvance(shown) })).wait();
    await world.run();
    chain.grow(2);
    await world.untilFrozen();
  });

  it("a lagging node is not mistaken for a fork", async () => {
    world = await createWorld();
    world.chain.grow(3);
    const laggard = world.chain.branch();
    world.chain.grow(12);
    const [lower, higher] = [laggard.newest(), world.chain.newest()];
    if (lower === undefined || higher === undefined) throw new Error("nothing finalized");
    const { chain } = world;
    const sequencer = {
      changes: () => Promise.resolve([]),
      inHistory: (height: bigint, head: Header) => {
        const { header } = expectPresent(chain.at(height), "a block of the chain");
        return Promise.resolve({ header, path: chain.historyPath(height, head.height) });
      },
    };
    expect(await findDeepFork([higher, lower], sequencer)).toBeUndefined();
  });
});

describe("FORK-1: two finalizations at the same height", () => {
  let world: World;
  afterEach(() => world.close());

  /** The same committee signs another block at the newest height. */
  function twin(): FinalizedHeader {
    const newest = world.chain.newest();
    if (newest === undefined) throw new Error("nothing finalized");
    const header = { ...newest.header, timestamp: newest.header.timestamp + 1n };
    return { header, certificate: world.chain.certify(header) };
  }

  it("freeze the light client, once", async () => {
    world = await createWorld();
    world.chain.grow(3);
    const other = twin();
    const node = await world.serve({ newest: () => other, handovers: () => [] });
    const relayer = await world.run({ nodeUrls: [world.node.url, node.url] });
    await world.untilFrozen();
    const nonce = await world.nonce();
    await relayer.rounds();
    expect(await world.nonce()).toBe(nonce);
  });

  it("a forged one does not freeze the client, and the genuine one is posted", async () => {
    world = await createWorld();
    world.chain.grow(3);
    const newest = world.chain.newest();
    if (newest === undefined) throw new Error("nothing finalized");
    const invented = { ...twin(), certificate: newest.certificate };
    expect(findFork([newest, invented])).toMatchObject({ lower: newest, higher: invented });
    expect(findFork([newest, newest])).toBeUndefined();
    const node = await world.serve({ newest: () => invented, handovers: () => [] });
    await world.run({ nodeUrls: [node.url, world.node.url] });
    await world.untilPosted(3n);
    expect(await world.lightClient.isFrozen()).toBe(false);
  });
});
