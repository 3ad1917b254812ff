import { describe, expect, it } from "vitest";

import { BlockBudget, NEARBY_MS } from "../../../../src/node/engine/blockBudget.ts";
import { Builder } from "../../../../src/node/engine/building/builder.ts";
import {
  ARRIVAL_MS,
  BLOCK_INTERVAL_MS,
  BLOCK_INTERVAL_MS_MAX,
  BURST_MS,
  DELIVERY_MS,
  PARENT_MS_MAX,
} from "../../../../src/node/engine/building/pacer.ts";
import { LeaseBook } from "../../../../src/node/mempool/leases.ts";
import * as Mempool from "../../../../src/node/mempool/mempool.ts";
import * as Certificate from "../../../../src/protocol/Certificate.ts";
import { createContext } from "../../../../src/protocol/consensus/context.ts";
import type { Event } from "../../../../src/protocol/consensus/input.ts";
import type { Finalized } from "../../../../src/protocol/consensus/output.ts";
import { initial } from "../../../../src/protocol/consensus/state.ts";
import * as Genesis from "../../../../src/protocol/Genesis.ts";
import * as HandoverIndex from "../../../../src/protocol/HandoverIndex.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import * as History from "../../../../src/protocol/History.ts";
import { keyOf, type Key } from "../../../../src/protocol/lookup/key.ts";
import { GENESIS_HEIGHT, NamespaceId, View } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import { fixedL1 } from "../support/fixedL1.ts";
import { committee, config as quick, epoch, members, membersFrom } from "../support/fourMembers.ts";
import { openPayloads, type OpenPayloads } from "../support/openPayloads.ts";
import { chainOf, finalize } from "../support/signedChain.ts";

const config = { ...quick, emptyBlockDelayMs: 2 * BLOCK_INTERVAL_MS_MAX };
const genesis = Genesis.header(config);
const BYTES_MAX = config.limits.payloadBytesMax;

interface SetUp extends OpenPayloads {
  readonly builder: Builder;
  readonly budget: BlockBudget;
  readonly world: { knowsAllPayloads: boolean; isL1Known: boolean; index: Transaction.Transaction | undefined };
  /** Asks for the block of a view. */
  readonly build: (view: bigint, parent?: Header.Header) => void;
  /** The blocks built since the last call, as header and mempool keys. A failed build is undefined. */
  readonly built: () => (readonly [Header.Header, readonly Key[]] | undefined)[];
  /** Puts a transaction into the pool, and returns its key. */
  readonly submit: (bytes?: number) => Key;
}

async function setUp(): Promise<SetUp> {
  const own = membersFrom(0);
  const payloads = await openPayloads({ members: own });
  const { clock, keeper } = payloads;
  const context = createContext({ epoch, above: GENESIS_HEIGHT, committee, seat: 0, config });
  const history = History.append(History.EMPTY, Header.hash(genesis));
  const world: SetUp["world"] = { knowsAllPayloads: true, isL1Known: true, index: undefined };
  let state = initial(context, { header: genesis, history, certificate: undefined });
  const mempool = Mempool.createMempool();
  const budget = new BlockBudget(clock, BYTES_MAX);
  const events: Event[] = [];
  const l1 = fixedL1(members);
  const builder = new Builder({
    clock,
    config,
    members: own,
    mempool,
    budget,
    payloads: keeper,
    l1: { ...l1, createdAt: (id) => (world.isL1Known ? l1.createdAt(id) : undefined) },
    leases: new LeaseBook(Genesis.hash(config)),
    knowsAllPayloads: () => world.knowsAllPayloads,
    indexer: { indexOn: () => world.index },
    recorder: { isMarked: () => false, forHandover: () => [] },
    driver: {
      get state() {
        return state;
      },
      feed: (event) => events.push(event),
    },
  });
  let submitted = 0;
  return {
    ...payloads,
    builder,
    budget,
    world,
    build: (view, parent = genesis) => {
      const block = { header: parent, history: undefined, verdict: undefined, isCertifying: false };
      const blocks = parent === genesis ? state.blocks : new Map([[Header.hash(parent), block]]);
      state = { ...state, view: View(view), blocks };
      const about = { epoch, view: View(view), parentView: View(view - 1n), history: History.root(history) };
      builder.build({ type: "build", ...about, parent });
    },
    built: () => {
      return events.splice(0).map((event) => {
        if (event.type !== "built") return undefined;
        return [event.header, keeper.opened(Header.hash(event.header))?.keys ?? []] as const;
      });
    },
    submit: (bytes = 10) => {
      const transaction = Transaction.plain(NamespaceId(7n), new Uint8Array(bytes).fill(++submitted));
      const hashed = Mempool.hashed(transaction);
      expect(Mempool.add(mempool, hashed, "users", 0)).toBeUndefined();
      builder.wake();
      return keyOf(hashed.namespace, hashed.hash);
    },
  };
}

function finalized(header: Header.Header | undefined): Finalized {
  const certificate = finalize(header, [0, 1, 2]);
  if (header === undefined || !Certificate.isFinalization(certificate)) throw new Error("final");
  return { type: "finalized", headers: [header], certificate };
}

describe("Builder", () => {
  it("builds as soon as there is a transaction, or an empty block after a delay", async () => {
    const { build, submit, built, clock } = await setUp();
    build(1n);
    expect(built()).toEqual([]);
    const key = submit();
    expect(built()).toMatchObject([[{ viewNumber: 1n }, [key]]]);
    clock.advance(BLOCK_INTERVAL_MS);
    build(2n);
    expect(built()).toMatchObject([[{ viewNumber: 2n }, [key]]]);
    const idle = await setUp();
    idle.build(1n);
    idle.clock.advance(config.emptyBlockDelayMs);
    idle.submit();
    expect(idle.built()).toMatchObject([[{ viewNumber: 1n }, []]]);
    clock.advance(config.emptyBlockDelayMs);
    expect(built()).toEqual([]);
  });

  it("LOAD-3: waits briefly after a burst of blocks, unless it can fill a block", async () => {
    const { build, submit, built, clock, budget, builder } = await setUp();
    for (let ms = 0; ms <= BURST_MS; ms += BLOCK_INTERVAL_MS) builder.proposed();
    const key = submit();
    build(1n);
    clock.advance(BLOCK_INTERVAL_MS + ARRIVAL_MS - 1);
    expect(built()).toEqual([]);
    clock.advance(1);
    expect(built()).toMatchObject([[{ viewNumber: 1n }, [key]]]);
    build(2n);
    expect(built()).toEqual([]);
    submit(budget.bytes - 1_000);
    expect(built()).toMatchObject([[{ viewNumber: 2n }, [key, expect.anything()]]]);
  });

  it("LOAD-3: waits for one interval, however many other leaders did not wait", async () => {
    const { build, submit, built, clock, builder } = await setUp();
    for (let i = 0; i < 20; i++) builder.proposed();
    submit();
    build(1n);
    clock.advance(BLOCK_INTERVAL_MS + ARRIVAL_MS - 1);
    expect(built()).toEqual([]);
    clock.advance(1);
    expect(built()).toHaveLength(1);
  });

  it("LOAD-3: waits longer under a heavy load, and counts only the envelopes towards a full block", async () => {
    const { build, submit, built, clock, budget, builder } = await setUp();
    for (let i = 0; i < 200; i++) submit(1);
    for (let i = 0; i < 2; i++) submit(budget.bytes / 3);
    for (let ms = 0; ms <= BURST_MS; ms += BLOCK_INTERVAL_MS) builder.proposed();
    build(1n);
    clock.advance(BLOCK_INTERVAL_MS + ARRIVAL_MS);
    expect(built()).toEqual([]);
    clock.advance(BLOCK_INTERVAL_MS_MAX - BLOCK_INTERVAL_MS);
    expect(built()).toHaveLength(1);
  });

  it("LOAD-3: does not count its parent's transactions towards a full block", async () => {
    const { build, submit, built, budget, builder } = await setUp();
    for (let i = 0; i < 20; i++) builder.proposed();
    submit(budget.bytes - 1_000);
    build(1n);
    const [[parent] = []] = built();
    const small = submit();
    build(2n, parent);
    expect(built()).toEqual([]);
    const large = submit(budget.bytes - 1_000);
    expect(built()).toMatchObject([[{ height: 2n }, [small, large]]]);
  });

  it("LOAD-6: once it is its turn, builds with the next arrival, and keeps the time for the block after", async () => {
    const { build, submit, built, clock, builder } = await setUp();
    for (let i = 0; i < 20; i++) builder.proposed();
    const first = submit();
    build(1n);
    clock.advance(BLOCK_INTERVAL_MS + 10);
    expect(built()).toEqual([]);
    const second = submit();
    expect(built()).toMatchObject([[{ viewNumber: 1n }, [first, second]]]);
    build(2n);
    clock.advance(BLOCK_INTERVAL_MS - 11);
    submit();
    expect(built()).toEqual([]);
    clock.advance(1);
    submit();
    expect(built()).toHaveLength(1);
  });

  it.each([
    {
      when: "until its parent is final, if the committee is nearby",
      tookMs: NEARBY_MS,
      isFinal: true,
      waitMs: DELIVERY_MS,
    },
    { when: "only so long for its parent", tookMs: NEARBY_MS, isFinal: false, waitMs: PARENT_MS_MAX },
    { when: "for no parent in a distant committee", tookMs: NEARBY_MS + 1, isFinal: false, waitMs: 0 },
  ])("LOAD-5: waits $when", async ({ tookMs, isFinal, waitMs }) => {
    const { build, submit, built, clock, budget, builder } = await setUp();
    budget.finalized(tookMs, false);
    submit();
    build(1n);
    const [[parent] = []] = built();
    const key = submit();
    build(2n, parent);
    if (isFinal) builder.finalized(finalized(parent));
    for (let ms = 0; ms < waitMs; ms++) {
      expect(built()).toEqual([]);
      clock.advance(1);
    }
    expect(built()).toMatchObject([[{ height: 2n }, [key]]]);
  });

  it("GOSSIP-3: skips transactions that are in an ancestor", async () => {
    const { build, submit, built, clock } = await setUp();
    const first = submit();
    build(1n);
    const [[parent, keys] = []] = built();
    expect(keys).toEqual([first]);
    const second = submit();
    clock.advance(BLOCK_INTERVAL_MS);
    build(2n, parent);
    expect(built()).toMatchObject([[{ height: 2n }, [second]]]);
  });

  it("GOSSIP-3: proposes an empty block while any ancestor's transactions are unknown, final or not", async () => {
    const { build, submit, built, clock, world } = await setUp();
    submit();
    world.knowsAllPayloads = false;
    build(1n);
    clock.advance(config.emptyBlockDelayMs);
    world.knowsAllPayloads = true;
    build(2n, chainOf(1)[0]);
    clock.advance(config.emptyBlockDelayMs);
    expect(built()).toMatchObject([
      [{ viewNumber: 1n }, []],
      [{ viewNumber: 2n }, []],
    ]);
  });

  it("INDEX-5: puts the index into a handover, and builds none without it", async () => {
    const { build, built, clock, world } = await setUp();
    const last = chainOf(config.epochLength - 1).at(-1);
    build(50n, last);
    clock.advance(config.emptyBlockDelayMs);
    expect(built()).toEqual([undefined]);
    world.index = HandoverIndex.transaction(1, new Uint8Array(32));
    build(51n, last);
    clock.advance(config.emptyBlockDelayMs);
    const key = keyOf(HandoverIndex.NAMESPACE, Transaction.hash(world.index));
    expect(built()).toMatchObject([[{ nextCommittee: 1n }, [key]]]);
  });

  it("PROP-2: reports a failed build if L1 does not allow a block", async () => {
    const { build, submit, built, world } = await setUp();
    world.isL1Known = false;
    submit();
    build(1n);
    expect(built()).toEqual([undefined]);
  });

  it("LOAD-1: the budget depends only on the outcome of this node's own full blocks", async () => {
    const { build, submit, built, builder, budget, clock } = await setUp();
    for (let i = 0; i < 2; i++) submit(BYTES_MAX / 2 - 1_000);
    build(1n);
    const [first, second, third] = chainOf(3);
    clock.advance(10_000);
    builder.finalized(finalized(second));
    expect(budget.bytes).toBe(BYTES_MAX / 2);
    for (const header of [first, third]) builder.finalized(finalized(header));
    expect(budget.bytes).toBe(BYTES_MAX / 2);
    built();
    build(4n);
    const [[own] = []] = built();
    builder.finalized(finalized(own));
    expect(budget.bytes).toBe(BYTES_MAX);
  });
});
