import { EventEmitter } from "node:events";

import { Registry } from "@prometheus-io/client";
import { describe, expect, it } from "vitest";

import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { createFlashblocksMetrics } from "../../../src/opstack/flashblocks/metrics.ts";
import {
  createStreamServer,
  PING_MS,
  STREAM_PATH,
  Subscribers,
  SUBSCRIBERS_MAX,
  UNSENT_BYTES_MAX,
  UNSENT_MESSAGES_MAX,
  type Socket,
} from "../../../src/opstack/flashblocks/subscribers.ts";
import { manualClock } from "../../support/manualClock.ts";

class TestSocket extends EventEmitter implements Socket {
  isReading = true;
  isOpen = true;
  messages = 0;

  send(_message: Buffer, _options: unknown, sent: () => void): void {
    this.messages += 1;
    if (this.isReading) sent();
  }

  ping(): void {
    if (this.isReading) this.emit("pong");
  }

  terminate(): void {
    this.isOpen = false;
    this.emit("close");
  }
}

function setUp() {
  const clock = manualClock();
  const metrics = createFlashblocksMetrics(new Registry());
  const subscribers = new Subscribers({ metrics, clock, logger: silentLogger });
  const add = (isReading = true): TestSocket => {
    const socket = Object.assign(new TestSocket(), { isReading });
    subscribers.add(socket, "127.0.0.1");
    return socket;
  };
  return { clock, subscribers, add };
}

describe("FLASH-3", () => {
  it.each([
    ["messages", UNSENT_MESSAGES_MAX, 1],
    ["bytes", 64, UNSENT_BYTES_MAX / 64],
  ])("a subscriber with too many unsent %s is disconnected, and the others miss nothing", (_, count, bytes) => {
    const { subscribers, add } = setUp();
    const [slow, fast] = [add(false), add()];
    const message = Buffer.allocUnsafe(bytes);
    for (let sent = 0; sent < count; sent++) subscribers.publish(message);
    expect(slow.isOpen).toBe(true);
    subscribers.publish(Buffer.alloc(1));
    expect([slow.isOpen, slow.messages, fast.isOpen, fast.messages]).toEqual([false, count, true, count + 1]);
  });

  it("a subscriber that does not answer a ping is disconnected, even while the stream is silent", () => {
    const { clock, subscribers, add } = setUp();
    const [dead, alive] = [add(false), add()];
    clock.advance(2 * PING_MS - 1);
    expect(dead.isOpen).toBe(true);
    clock.advance(1);
    expect([dead.isOpen, alive.isOpen]).toEqual([false, true]);
    subscribers.close();
    expect([subscribers.count, clock.timers()]).toEqual([0, 0]);
  });

  it("a subscriber above the limit is refused until another one leaves", async () => {
    const { subscribers, add } = setUp();
    const server = await createStreamServer(subscribers);
    const sockets = Array.from({ length: SUBSCRIBERS_MAX + 1 }, () => add());
    expect(sockets.findIndex(({ isOpen }) => !isOpen)).toBe(SUBSCRIBERS_MAX);
    expect((await server.inject(STREAM_PATH)).statusCode).toBe(503);
    sockets[0]?.terminate();
    expect((await server.inject(STREAM_PATH)).statusCode).toBe(426);
    expect(add().isOpen).toBe(true);
    await server.close();
  });
});
