import { once } from "node:events";

import { afterEach, beforeEach, describe, expect, it } from "vitest";
import WebSocket from "ws";
import * as z from "zod";

import { systemClock } from "../../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import {
  CLOSE_INTERNAL,
  CLOSE_PRUNED,
  serveSubscriber,
  type Socket,
} from "../../../../src/node/gateway/http/routes/stream.ts";
import { createApi, type Api, type ApiDependencies } from "../../../../src/node/gateway/http/server.ts";
import * as Views from "../../../../src/protocol/api/views.ts";
import { Height } from "../../../../src/protocol/scalars.ts";
import { Chain, config, makeCommittee } from "../../../support/chain.ts";
import { memoryNode, type MemoryNode } from "./memoryNode.ts";

let node: MemoryNode;
let api: Api;
let base: string;

async function start(options: ApiDependencies["options"] = {}): Promise<void> {
  api = await createApi({ queries: node.queries, config, clock: systemClock, logger: silentLogger, options });
  base = (await api.listen({ host: "127.0.0.1", port: 0 })).replace("http", "ws");
}

beforeEach(async () => {
  node = memoryNode(new Chain([makeCommittee(1)]));
  await start();
});
afterEach(() => api.close());

/** Collects what a subscriber gets. */
function subscribe(query = "") {
  const socket = new WebSocket(`${base}/v1/stream${query}`);
  const heights: bigint[] = [];
  const certified: boolean[] = [];
  const waiting: { count: number; done: () => void }[] = [];
  socket.on("message", (data: Buffer) => {
    const message = z.parse(Views.streamed, JSON.parse(data.toString()));
    heights.push(message.header.height);
    certified.push(message.finalization !== undefined);
    for (const each of waiting) if (heights.length >= each.count) each.done();
  });
  return {
    socket,
    heights,
    certified,
    opened: new Promise<void>((resolve) => socket.on("open", resolve)),
    closed: new Promise<number>((resolve) => socket.on("close", resolve)),
    refused: new Promise<number>((resolve) => {
      socket.on("unexpected-response", (_request, response) => {
        resolve(response.statusCode ?? 0);
      });
    }),
    received: (count: number) =>
      new Promise<void>((resolve) => {
        waiting.push({ count, done: resolve });
        if (heights.length >= count) resolve();
      }),
  };
}

/** The API holds one subscription of its own, for requests that wait for a transaction. */
const streams = (): number => node.subscribers() - 1;

describe("stream", () => {
  it("API-5: resumes from any height and continues live, in order and without gaps", async () => {
    for (let i = 0; i < 5; i++) await node.finalize(i !== 2);
    const subscriber = subscribe("?from=2");
    await subscriber.received(4);
    await node.finalize();
    await node.finalize();
    await subscriber.received(6);
    expect(subscriber.heights).toEqual([2n, 3n, 4n, 5n, 6n, 7n]);
    expect(subscriber.certified).toEqual([true, false, true, true, true, true]);
    subscriber.socket.close();
  });

  it("API-5: starts at the next block by default", async () => {
    await node.finalize();
    const subscriber = subscribe();
    await subscriber.opened;
    await expect.poll(streams).toBe(1);
    await new Promise((resolve) => setImmediate(resolve));
    await node.finalize();
    await subscriber.received(1);
    expect(subscriber.heights).toEqual([2n]);
    subscriber.socket.close();
  });

  it("API-6: rejects subscribers over the limit until one leaves", async () => {
    await api.close();
    await start({ subscribersMax: 2 });
    const [first, second] = [subscribe(), subscribe()];
    await Promise.all([first.opened, second.opened]);
    await expect.poll(streams).toBe(2);
    expect(await subscribe().refused).toBe(503);
    first.socket.close();
    await expect.poll(streams).toBe(1);
    const third = subscribe();
    await third.opened;
    second.socket.close();
    third.socket.close();
  });

  it("API-6: leaves slots for others, however many one address requests", async () => {
    await api.close();
    await start({ subscribersPerAddressMax: 1 });
    const first = subscribe();
    await first.opened;
    expect(await subscribe().refused).toBe(503);
    first.socket.close();
    await expect.poll(streams).toBe(0);
    const second = subscribe();
    await second.opened;
    second.socket.close();
  });

  it("rejects invalid heights before the upgrade, and non-WebSocket requests", async () => {
    expect(await subscribe("?from=x").refused).toBe(400);
    expect((await fetch(`${base.replace("ws", "http")}/v1/stream`)).status).toBe(400);
  });

  it("API-18: drops a subscriber that floods it with empty frames, but answers a ping", async () => {
    const subscriber = subscribe();
    await subscriber.opened;
    subscriber.socket.ping();
    await once(subscriber.socket, "pong");
    for (let frame = 0; frame < 10_000; frame++) subscriber.socket.pong();
    expect(await subscriber.closed).toBe(1006);
    await expect.poll(streams).toBe(0);
  });

  it("disconnects all subscribers when the node stops", async () => {
    const subscriber = subscribe();
    await subscriber.opened;
    await api.close();
    expect(await subscriber.closed).toBeGreaterThan(0);
    await expect.poll(() => node.subscribers()).toBe(0);
  });
});

describe("one subscriber", () => {
  const metrics = { answered: () => undefined, subscribed: () => undefined, streamed: () => undefined };

  function slowSocket() {
    const sent: string[] = [];
    const events: string[] = [];
    let leave: () => void = () => undefined;
    let deliver: (() => void) | undefined;
    const socket: Socket = {
      send: (text, done) => {
        sent.push(text);
        deliver = () => {
          done();
        };
      },
      close: (code) => {
        events.push(`close ${String(code)}`);
      },
      terminate: () => {
        events.push("terminate");
      },
      on: (_event, listener) => {
        leave = listener;
      },
    };
    return {
      socket,
      sent,
      events,
      deliver: () => deliver?.(),
      leave: () => {
        leave();
      },
    };
  }

  it("API-5: has only one message in flight, however slow it is", async () => {
    for (let i = 0; i < 20; i++) await node.finalize();
    const { socket, sent, deliver, leave } = slowSocket();
    const context = { queries: node.queries, clock: systemClock, metrics, sendTimeoutMs: 60_000 };
    const serving = serveSubscriber(context, socket, Height(1n));
    await expect.poll(() => sent.length).toBe(1);
    for (let i = 0; i < 20; i++) await node.finalize();
    expect(sent).toHaveLength(1);
    deliver();
    await expect.poll(() => sent.length).toBe(2);
    leave();
    await serving;
    expect(streams()).toBe(0);
  });

  it("is dropped if it stops reading for too long", async () => {
    await node.finalize();
    const { socket, events } = slowSocket();
    const timers: (() => void)[] = [];
    const clock = { ...systemClock, setTimer: (_ms: number, fire: () => void) => (timers.push(fire), () => undefined) };
    const serving = serveSubscriber({ queries: node.queries, clock, metrics, sendTimeoutMs: 5 }, socket, Height(1n));
    await expect.poll(() => timers.length).toBe(1);
    timers[0]?.();
    await serving;
    expect(events).toEqual(["terminate"]);
  });

  it("gets a close reason if a block is unavailable or the node fails", async () => {
    await node.finalize();
    const context = { clock: systemClock, metrics, sendTimeoutMs: 1000 };
    const pruned = slowSocket();
    const gone = { ...node.queries, blockAt: () => Promise.resolve(undefined) };
    await serveSubscriber({ ...context, queries: gone }, pruned.socket, Height(1n));
    expect(pruned.events).toEqual([`close ${String(CLOSE_PRUNED)}`]);
    const failed = slowSocket();
    const broken = { ...node.queries, blockAt: () => Promise.reject(new Error("disk")) };
    await serveSubscriber({ ...context, queries: broken }, failed.socket, Height(1n));
    expect(failed.events).toEqual([`close ${String(CLOSE_INTERNAL)}`]);
    expect(streams()).toBe(0);
  });
});
