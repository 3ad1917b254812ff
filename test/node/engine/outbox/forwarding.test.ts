import { describe, expect, it } from "vitest";

import { Forwarding, LEFT_OUT_BYTES_MAX, type Schedule } from "../../../../src/node/engine/outbox/forwarding.ts";
import * as Mempool from "../../../../src/node/mempool/mempool.ts";
import { TRANSACTIONS_BYTES_MAX, TRANSACTIONS_MAX } from "../../../../src/node/mesh/message.ts";
import { keyOf } from "../../../../src/protocol/lookup/key.ts";
import { NamespaceId } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import { manualClock } from "../../../support/manualClock.ts";
import { peerOf } from "../support/fourMembers.ts";

const OWN_SEAT = 3;
const SEATS = [0, 1, 2, 3];

interface SetUp {
  readonly forwarding: Forwarding;
  readonly mempool: Mempool.Mempool;
  readonly schedule: Schedule;
  /** Begins a view. `leaders` are the seats that lead it and the next ones. */
  readonly enterView: (view: bigint, leaders: readonly number[]) => void;
  readonly submit: (bytes?: number) => Mempool.HashedTransaction;
  /** The number of transactions sent to each seat since the last call. */
  readonly sent: () => Promise<[number, number][]>;
}

function setUp(seats = SEATS): SetUp {
  const mempool = Mempool.createMempool();
  const sent: [number, number][] = [];
  const world = { view: 1n, leaders: SEATS };
  const forwarding = new Forwarding({
    clock: manualClock(),
    mempool,
    mesh: {
      send: (to, message) => {
        const seat = seats.findIndex((each) => peerOf(each) === to);
        if (message.type === "transactions") sent.push([seat, message.transactions.length]);
        return true;
      },
    },
  });
  let submitted = 0;
  return {
    forwarding,
    mempool,
    schedule: {
      seat: OWN_SEAT,
      peers: seats.map(peerOf),
      upcoming: () => world.leaders.map((seat, ahead) => ({ seat, view: world.view + BigInt(ahead) })),
      get view() {
        return world.view;
      },
    },
    enterView: (view, leaders) => {
      Object.assign(world, { view, leaders });
      forwarding.enterView();
    },
    submit: (bytes = 10) => {
      const transaction = Transaction.plain(NamespaceId(7n), new Uint8Array(bytes).fill(++submitted));
      const hashed = Mempool.hashed(transaction);
      Mempool.add(mempool, hashed, "users", 0);
      forwarding.submitted([hashed]);
      return hashed;
    },
    sent: async () => {
      await Promise.resolve();
      return sent.splice(0);
    },
  };
}

/** Starts in view 1, with seats 0, 1, 2 and 3 leading in that order. */
function inEpoch(): SetUp {
  const set = setUp();
  set.forwarding.enterEpoch(set.schedule);
  set.enterView(1n, SEATS);
  return set;
}

const once = (...seats: number[]): [number, number][] => seats.map((seat) => [seat, 1]);

describe("Forwarding", () => {
  it("GOSSIP-1: forwards simultaneous submissions to the next two leaders, in one message each", async () => {
    const { submit, sent } = inEpoch();
    for (let i = 0; i < 3; i++) submit();
    const both = await sent();
    expect(both).toEqual([
      [0, 3],
      [1, 3],
    ]);
  });

  it("GOSSIP-1: sends nothing more to a leader that has proposed its block, nor to itself", async () => {
    const { forwarding, submit, sent, enterView } = inEpoch();
    enterView(3n, [2, 3, 0, 1]);
    submit();
    expect(await sent()).toEqual(once(2));
    enterView(3n, [3, 0, 1, 2]);
    forwarding.proposed();
    submit();
    expect(await sent()).toEqual(once(0));
  });

  it("GOSSIP-1: forwards transactions submitted between epochs when the next one starts", async () => {
    const { forwarding, schedule, submit, sent, enterView } = setUp();
    submit();
    expect(await sent()).toEqual([]);
    forwarding.enterEpoch(schedule);
    enterView(1n, SEATS);
    expect(await sent()).toEqual(once(0, 1));
  });

  it("GOSSIP-2: forwards omitted transactions to the next leaders that lack them, and then starts over", async () => {
    const { submit, sent, enterView } = inEpoch();
    submit();
    expect(await sent()).toEqual(once(0, 1));
    enterView(3n, [2, 3, 0, 1]);
    expect(await sent()).toEqual([]);
    enterView(4n, [0, 2, 3, 1]);
    expect(await sent()).toEqual(once(2));
    enterView(8n, [1, 2, 0, 3]);
    expect(await sent()).toEqual(once(1, 2));
  });

  it.each([
    [LEFT_OUT_BYTES_MAX - 1, [4, 5, 6, 7, 8, 9]],
    [LEFT_OUT_BYTES_MAX, [4, 5]],
  ])("GOSSIP-2: %i bytes of data that were left out go to the leaders %j", async (bytes, expected) => {
    const seats = [...new Array<number>(11).keys()];
    const { forwarding, schedule, submit, sent, enterView } = setUp(seats);
    forwarding.enterEpoch(schedule);
    enterView(1n, seats);
    submit(bytes);
    await sent();
    enterView(5n, seats.slice(4));
    expect(await sent()).toEqual(once(...expected));
  });

  it("GOSSIP-2: never resends included transactions, and resends the rest to a member that reconnects", async () => {
    const { forwarding, mempool, submit, sent, enterView } = inEpoch();
    const { namespace, hash } = submit();
    submit();
    await sent();
    Mempool.markIncluded(mempool, [keyOf(namespace, hash)]);
    forwarding.connected(peerOf(0));
    enterView(4n, [0, 1, 2, 3]);
    expect(await sent()).toEqual(once(0, 2));
  });

  it("WIRE-2: no message has more transactions or bytes than the maximum", async () => {
    const { submit, sent } = inEpoch();
    for (let i = 0; i <= TRANSACTIONS_MAX; i++) submit();
    expect((await sent()).filter(([seat]) => seat === 0)).toEqual([
      [0, TRANSACTIONS_MAX],
      [0, 1],
    ]);
    for (let i = 0; i < 3; i++) submit(TRANSACTIONS_BYTES_MAX / 2 - 100);
    expect((await sent()).filter(([seat]) => seat === 0)).toEqual([
      [0, 2],
      [0, 1],
    ]);
  });

  it("lists its users' transactions that are not final", () => {
    const { forwarding, mempool, submit } = inEpoch();
    const [first, second] = [submit(), submit()];
    Mempool.markIncluded(mempool, [keyOf(first.namespace, first.hash)]);
    expect(forwarding.waiting()).toEqual([second]);
  });
});
