import { Registry } from "@prometheus-io/client";
import { describe, expect, it } from "vitest";

import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { createFlashblocksMetrics } from "../../../src/opstack/flashblocks/metrics.ts";
import { BLOCK_BYTES_MAX, BLOCK_SUBBLOCKS_MAX, PAUSE_MS_MAX, Relay } from "../../../src/opstack/flashblocks/relay.ts";
import { parseSubblock } from "../../../src/opstack/flashblocks/subblock.ts";
import type { Payload } from "../../../src/opstack/payload.ts";
import { manualClock } from "../../support/manualClock.ts";
import { childOf, NONE, OTHER, OWN, subblockOf, TestChain } from "./chain.ts";

function setUp() {
  const [chain, clock, metrics] = [new TestChain(), manualClock(), createFlashblocksMetrics(new Registry())];
  const published: Buffer[] = [];
  const relay = new Relay({ publish: (message) => published.push(message), metrics, clock, logger: silentLogger });
  relay.setView(chain.view);
  return {
    chain,
    clock,
    relay,
    published,
    block: childOf(chain.head, "0x01", "0x02"),
    rival: childOf(chain.head, "0x03"),
    send: (block: Payload, ...indexes: readonly number[]): void => {
      for (const index of indexes) relay.take(parseSubblock(subblockOf(block, index)));
    },
    offer: (block: Payload): void => {
      relay.seal(block);
      chain.isOffering = true;
    },
    confirm: (block: Payload, turn = OWN): void => {
      chain.confirm(block, turn);
      relay.update();
    },
    /** The numbers of kept and of voided blocks. */
    outcomes: async (): Promise<readonly number[]> => (await metrics.blocks.get()).values.map(({ value }) => value),
  };
}

const subblocks = (block: Payload, ...indexes: readonly number[]): readonly Buffer[] =>
  indexes.map((index) => subblockOf(block, index));

describe("FLASH-1", () => {
  it("the sidecar with the turn relays each subblock at once", () => {
    const { send, block, published } = setUp();
    send(block, 0, 1);
    expect(published).toEqual(subblocks(block, 0, 1));
  });

  it.each([OTHER, NONE])("nothing is relayed if the turn is $kind", (turn) => {
    const { chain, send, block, published } = setUp();
    chain.turn = turn;
    send(block, 0, 1);
    expect(published).toEqual([]);
  });

  it("a standby that takes over begins with the next block", () => {
    const { chain, send, offer, confirm, block, published } = setUp();
    chain.turn = OTHER;
    send(block, 0, 1);
    offer(block);
    confirm(block);
    send(block, 2);
    send(childOf(block), 0);
    expect(published).toEqual(subblocks(childOf(block), 0));
  });

  it("subblocks wait until their parent is confirmed, and are never relayed if it loses", () => {
    for (const isWinner of [true, false]) {
      const { send, confirm, block, rival, published } = setUp();
      const next = childOf(block, "0x04");
      send(next, 0, 1);
      expect(published).toEqual([]);
      confirm(isWinner ? block : rival);
      expect(published).toEqual(isWinner ? subblocks(next, 0, 1) : []);
    }
  });

  it("if new settings move the turn in the middle of a block, one stream stops and the other begins at index 0", () => {
    const [before, after] = [setUp(), setUp()];
    after.chain.turn = OTHER;
    for (const { send, block } of [before, after]) send(block, 0, 1);
    before.confirm(before.chain.head, OTHER);
    after.confirm(after.chain.head, OWN);
    for (const { send, block } of [before, after]) send(block, 2);
    expect(before.published).toEqual(subblocks(before.block, 0, 1));
    expect(after.published).toEqual(subblocks(after.block, 0, 1, 2));
  });

  it("the stream stops as soon as another block is confirmed, and between two sessions", () => {
    const { relay, send, confirm, block, rival, published } = setUp();
    send(block, 0);
    confirm(rival);
    send(block, 1);
    relay.setView(undefined);
    send(childOf(rival), 0);
    expect(published).toEqual(subblocks(block, 0));
  });
});

describe("FLASH-2", () => {
  it("leaves out repetitions, other blocks' subblocks, and everything after a gap", () => {
    const { send, block, rival, published } = setUp();
    send(block, 2, 0, 1, 1);
    send(rival, 2);
    send(block, 3, 4);
    expect(published).toEqual(subblocks(block, 0, 1));
  });

  it("a block on offer gets no more subblocks, and is not replaced until the offer ends", () => {
    const { chain, send, offer, block, rival, published } = setUp();
    send(block, 0);
    offer(block);
    send(block, 1);
    send(rival, 0, 1);
    expect(published).toEqual(subblocks(block, 0));
    chain.isOffering = false;
    send(rival, 0);
    expect(published.slice(1)).toEqual(subblocks(rival, 0));
  });

  it("held subblocks are dropped if op-node offers a block without them", () => {
    const { chain, send, offer, confirm, block, rival, published } = setUp();
    chain.turn = NONE;
    send(block, 0, 1);
    offer(rival);
    confirm(chain.head, OWN);
    expect(published).toEqual([]);
  });

  it("limits the number of a block's subblocks", () => {
    const { send, block, published } = setUp();
    send(block, ...Array.from({ length: BLOCK_SUBBLOCKS_MAX + 1 }, (_, index) => index));
    expect(published).toHaveLength(BLOCK_SUBBLOCKS_MAX);
  });

  it("limits their bytes", () => {
    const { relay, block, published } = setUp();
    for (const [index, bytes] of [BLOCK_BYTES_MAX - 1, 1, 1].entries()) {
      relay.take({ ...parseSubblock(subblockOf(block, index)), message: Buffer.allocUnsafe(bytes) });
    }
    expect(published.length).toBe(2);
  });
});

describe("FLASH-4", () => {
  it("a stream is live from its first subblock until it pauses for too long, and only on its parent", () => {
    const { relay, clock, send, block } = setUp();
    expect(relay.isLive(block.parent)).toBe(false);
    send(block, 0);
    clock.advance(PAUSE_MS_MAX);
    expect([relay.isLive(block.parent), relay.isLive(block.hash)]).toEqual([true, false]);
    clock.advance(1);
    expect(relay.isLive(block.parent)).toBe(false);
  });

  it("it stays live while its block is on offer, but not after a refusal or a halt", () => {
    const { chain, relay, clock, send, offer, block } = setUp();
    send(block, 0);
    offer(block);
    chain.isOffering = false;
    expect(relay.isLive(block.parent)).toBe(false);
    offer(block);
    clock.advance(10 * PAUSE_MS_MAX);
    expect(relay.isLive(block.parent)).toBe(true);
    chain.turn = NONE;
    expect(relay.isLive(block.parent)).toBe(false);
  });

  it("a block that nobody has seen holds up nobody", () => {
    const { relay, offer, block } = setUp();
    offer(block);
    expect(relay.isLive(block.parent)).toBe(false);
  });
});

describe("FLASH-5", () => {
  it.each([
    ["kept if the confirmed block begins with them", "block", "block", [1, 0]],
    ["voided if another sequencer's block is confirmed", "block", "rival", [0, 1]],
    ["voided if op-node's own block lacks them", "rival", "rival", [0, 1]],
  ] as const)("subblocks are %s", async (_, offered, confirmed, expected) => {
    const world = setUp();
    world.send(world.block, 0, 1);
    world.offer(world[offered]);
    world.confirm(world[confirmed]);
    expect(await world.outcomes()).toEqual(expected);
  });

  it("they are voided if the sequencer begins the block again", async () => {
    const { send, offer, confirm, block, rival, outcomes } = setUp();
    send(block, 0, 1);
    send(rival, 0, 1);
    offer(rival);
    confirm(rival);
    expect(await outcomes()).toEqual([1, 1]);
  });

  it("a session that reads the namespace again does not void them", async () => {
    const { chain, send, offer, confirm, block, outcomes } = setUp();
    const [genesis, next] = [chain.head, childOf(block)];
    confirm(block);
    send(next, 0);
    offer(next);
    confirm(genesis, NONE);
    confirm(next);
    expect(await outcomes()).toEqual([1, 0]);
  });
});
