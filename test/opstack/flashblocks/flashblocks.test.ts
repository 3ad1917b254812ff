import { once } from "node:events";

import { Registry } from "@prometheus-io/client";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import * as z from "zod";

import { freePorts } from "../../../localnet/ports.ts";
import { GRACE_MS, Problems } from "../../../src/base/program/problems.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { Flashblocks, UNSTREAMED_BLOCKS_MAX } from "../../../src/opstack/flashblocks/flashblocks.ts";
import { MESSAGE_BYTES_MAX } from "../../../src/opstack/flashblocks/subblock.ts";
import { SUBSCRIBER_BYTES_MAX } from "../../../src/opstack/flashblocks/subscribers.ts";
import { RECONNECT, SILENCE_MS } from "../../../src/opstack/flashblocks/upstream.ts";
import { manualClock } from "../../support/manualClock.ts";
import { until } from "../../support/until.ts";
import { childOf, OTHER, OWN, subblockOf, TestChain } from "./chain.ts";

/** A sidecar's relay between a builder and a subscriber, with real sockets. */
async function setUp() {
  const builder = new WebSocketServer({ host: "127.0.0.1", port: 0, autoPong: false });
  await once(builder, "listening");
  const [port = 0] = await freePorts(1);
  const url = `ws://user:secret@127.0.0.1:${String(z.object({ port: z.number() }).parse(builder.address()).port)}`;
  const [chain, clock, control] = [new TestChain(), manualClock(), new AbortController()];
  const problems = new Problems(silentLogger, clock);
  const listens = { flashblocksHost: "127.0.0.1", flashblocksPort: port };
  const config = { ...listens, flashblocksUrl: url, flashblocksWaitMs: 0, peers: null };
  const ports = { config, registry: new Registry(), problems, clock, logger: silentLogger, fetch };
  const flashblocks = new Flashblocks(ports, url);
  const connections: WebSocket[] = [];
  const authorizations: unknown[] = [];
  builder.on("connection", (socket, { headers }) => {
    connections.push(socket.on("error", () => undefined));
    authorizations.push(headers.authorization);
  });
  const running = Promise.all([flashblocks.run(control.signal), flashblocks.follow(chain.view, control.signal)]);
  onTestFinished(async () => {
    control.abort();
    await running;
    builder.close();
  });
  const connection = (index: number): Promise<WebSocket> =>
    until("the sidecar connects", () => flashblocks.report().isConnected && connections[index], 5_000);
  const upstream = await connection(0);
  const subscriber = new WebSocket(`ws://127.0.0.1:${String(port)}/ws`);
  const frames: unknown[] = [];
  subscriber.on("message", (data, isBinary) => frames.push(isBinary ? "binary" : data));
  await once(subscriber, "open");
  const lost = (): Promise<unknown> => until("the sidecar notices", () => !flashblocks.report().isConnected, 5_000);
  const rest = { builder, upstream, connection, lost, authorizations, subscriber, frames };
  return { chain, clock, problems, flashblocks, ...rest, block: childOf(chain.head, "0x01") };
}

test("FLASH-3: serves the builder's messages unchanged at /ws, as text, once the sidecar has the turn", async () => {
  const { chain, flashblocks, upstream, authorizations, subscriber, frames, block } = await setUp();
  const next = childOf(block, "0x02");
  chain.turn = OTHER;
  for (const message of [subblockOf(block, 0), subblockOf(next, 0), subblockOf(next, 1)]) upstream.send(message);
  chain.confirm(block, OWN);
  await expect.poll(() => frames, { interval: 5 }).toEqual([subblockOf(next, 0), subblockOf(next, 1)]);
  expect(authorizations).toEqual([`Basic ${btoa("user:secret")}`]);
  expect(flashblocks.report()).toEqual({ isConnected: true, hasTurn: true, subscribers: 1 });

  subscriber.send(Buffer.alloc(SUBSCRIBER_BYTES_MAX + 1));
  await once(subscriber, "close");
});

test("reconnects after a closed connection, silence or an oversized message, and keeps its subscribers", async () => {
  const { clock, upstream, connection, lost, frames, block } = await setUp();
  const faults = [
    (socket: WebSocket) => socket.terminate(),
    () => clock.advance(SILENCE_MS),
    (socket: WebSocket) => socket.send(Buffer.allocUnsafe(MESSAGE_BYTES_MAX + 1)),
  ];
  let socket = upstream;
  for (const [index, fault] of faults.entries()) {
    fault(socket);
    await lost();
    clock.advance(RECONNECT.firstMs);
    socket = await connection(index + 1);
    socket.send(subblockOf(block, index));
    await until("the subblock arrives", () => frames.length > index, 5_000);
  }
  expect(frames).toEqual([0, 1, 2].map((index) => subblockOf(block, index)));
});

test("reports a builder that stays away, without the URL's secrets", async () => {
  const { clock, problems, builder, upstream, lost } = await setUp();
  builder.close();
  upstream.terminate();
  await lost();
  expect(problems.all).toEqual([]);
  clock.advance(GRACE_MS);
  const problem = await until("it is reported", () => problems.all[0], 5_000);
  expect(problem).toMatch(/^the Flashblocks stream \(flashblocksUrl\) is failing: connect ECONNREFUSED/);
  expect(problem).not.toContain("secret");
});

test("reports a stream that has something else, or nothing at all, until a subblock arrives", async () => {
  const { problems, flashblocks, block } = await setUp();
  flashblocks.receive(Buffer.from("hello"));
  expect(problems.all.join()).toContain("not a subblock: it is not JSON");
  flashblocks.receive(subblockOf(block, 0));
  let built = block;
  // The first of these blocks has a subblock.
  for (let count = 0; count <= UNSTREAMED_BLOCKS_MAX; count++, built = childOf(built)) flashblocks.seal(built);
  expect(problems.all).toEqual([]);
  flashblocks.seal(built);
  expect(problems.all.join()).toContain("more than 30 blocks without a subblock");
});
