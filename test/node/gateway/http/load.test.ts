import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { PassThrough } from "node:stream";

import { afterEach, describe, expect, it } from "vitest";
import * as z from "zod";

import { PIECES_MAX, PIPELINED_MAX } from "../../../../src/base/http/httpParsing.ts";
import { systemClock, type Clock } from "../../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import { PAYLOAD_READERS_MAX, PayloadQueue } from "../../../../src/node/gateway/http/limits/payloadQueue.ts";
import {
  ARRIVING_BYTES_PER_ADDRESS_MAX,
  ArrivingRequests,
  UNSENT_BYTES_MAX,
  UNSENT_BYTES_PER_ADDRESS_MAX,
  UnsentResponses,
} from "../../../../src/node/gateway/http/limits/transfers.ts";
import { OCTETS } from "../../../../src/node/gateway/http/routes/table.ts";
import { createApi, type ApiDependencies } from "../../../../src/node/gateway/http/server.ts";
import * as Views from "../../../../src/protocol/api/views.ts";
import { NamespaceId } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import { Chain, config, makeCommittee } from "../../../support/chain.ts";
import { manualClock } from "../../../support/manualClock.ts";
import { memoryNode } from "./memoryNode.ts";

/** A clock whose timers run a thousand times faster. */
const hastyClock: Clock = { ...systemClock, setTimer: (ms, callback) => systemClock.setTimer(ms / 1000, callback) };
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** A node whose only block has about this many bytes. */
async function start(payloadBytes: number, dependencies: Partial<ApiDependencies> = {}): Promise<string> {
  const node = memoryNode(new Chain([makeCommittee(1)]));
  const partBytes = 65_536;
  for (let i = 0; i * partBytes < payloadBytes; i++) {
    const data = new Uint8Array(partBytes).fill(i);
    await node.queries.submit(Transaction.plain(NamespaceId(1n), data));
  }
  await node.finalize();
  const { queries } = node;
  const api = await createApi({ queries, config, clock: systemClock, logger: silentLogger, ...dependencies });
  closers.push(() => api.close());
  return api.listen({ host: "127.0.0.1", port: 0 });
}

function dial(base: string, localAddress = "127.0.0.1"): { readonly socket: Socket; readonly closed: Promise<void> } {
  const socket = connect({ port: Number(new URL(base).port), host: "127.0.0.1", localAddress });
  closers.push(() => socket.destroy());
  const closed = new Promise<void>((resolve) => socket.on("close", () => resolve()).on("error", () => undefined));
  return { socket, closed };
}

it("API-14: limits large uploads per address, and always admits small requests", () => {
  const arriving = new ArrivingRequests(() => false);
  const long = ARRIVING_BYTES_PER_ADDRESS_MAX / 4;
  const requests = Array.from({ length: 4 }, () => new PassThrough());
  for (const request of requests) arriving.add("a", long, request, new PassThrough());
  const another = (): void => {
    arriving.add("a", long, new PassThrough(), new PassThrough());
  };
  expect(another).toThrow(/large uploads/);
  arriving.add("a", 1_000, new PassThrough(), new PassThrough());
  arriving.add("b", long, new PassThrough(), new PassThrough());
  requests[0]?.emit("close");
  expect(another).not.toThrow();
});

describe("client load limits", () => {
  it("API-9: payloads are read for one request at a time, and addresses take turns", async () => {
    const turns = new PayloadQueue(() => false);
    const events: string[] = [];
    const ask = (address: string, name: string): Promise<string> =>
      turns.take(address, async () => {
        events.push(`${name} begins`);
        await new Promise((resolve) => setImmediate(resolve));
        events.push(`${name} ends`);
        if (name === "a2") throw new Error("no such block");
        return name;
      });
    const answers = [ask("a", "a1"), ask("a", "a2"), ask("a", "a3"), ask("b", "b1")];
    expect((await Promise.allSettled(answers)).map(({ status }) => status)).toEqual([
      ...["fulfilled", "rejected", "fulfilled", "fulfilled"],
    ]);
    expect(events).toEqual(["a1", "a2", "b1", "a3"].flatMap((name) => [`${name} begins`, `${name} ends`]));
    expect(await ask("a", "a4")).toBe("a4");
  });

  it(`API-9: a flooding address leaves half of the ${String(PAYLOAD_READERS_MAX)} slots for others`, async () => {
    const turns = new PayloadQueue(() => false);
    const work = (): Promise<void> => Promise.resolve();
    const flood = (address: string): Promise<void>[] => {
      const taken: Promise<void>[] = [];
      try {
        for (;;) taken.push(turns.take(address, work));
      } catch (error) {
        expect(error).toMatchObject({ code: "rate-limited" });
        return taken;
      }
    };
    const floods = ["a", "b", "c"].map(flood);
    // The first request is being served. It has left the queue but still holds a slot.
    expect(floods.map(({ length }) => length)).toEqual([33, 16, 8]);
    await Promise.all(floods.flat());
    expect(flood("b").length).toBe(33);
  });

  it("API-10: withholds large responses, while too many of an address's bytes are unread", () => {
    const unsent = new UnsentResponses(systemClock, 1_000, () => false);
    const add = (address: string, bytes: number): PassThrough => {
      const response = new PassThrough();
      unsent.add(address, bytes, response, new PassThrough());
      return response;
    };
    const first = add("a", UNSENT_BYTES_PER_ADDRESS_MAX - 1);
    unsent.assertRoom("a");
    add("a", 100_000);
    expect(() => add("a", 100_000)).toThrow("still unread");
    expect(() => {
      unsent.assertRoom("a");
    }).toThrow("still unread");
    unsent.assertRoom("b");
    first.emit("close");
    unsent.assertRoom("a");
  });

  it("API-17: disconnects the address with the most unread bytes to make room for another", () => {
    const unsent = new UnsentResponses(systemClock, 1_000, () => false);
    const [hog, user] = [new PassThrough(), new PassThrough()];
    unsent.add("hog", UNSENT_BYTES_MAX, new PassThrough(), hog);
    unsent.add("user", 100_000, new PassThrough(), user);
    expect([hog.destroyed, user.destroyed]).toEqual([true, false]);
  });

  it("API-9: a preferred address can read payloads while others have taken every slot", () => {
    const turns = new PayloadQueue((address) => address === "rollup");
    const ask = (address: string) => () => void turns.take(address, () => new Promise(() => undefined));
    for (let address = 0; address < PAYLOAD_READERS_MAX; address++) ask(String(address))();
    expect(ask("stranger")).toThrow("too many payload requests");
    expect(ask("rollup")).not.toThrow();
  });

  it("API-10: a client that asks for payloads and does not read them is disconnected", async () => {
    const clock = manualClock();
    const base = await start(8 * 1024 * 1024, { clock });
    const { socket, closed } = dial(base);
    socket.pause();
    socket.write("GET /v1/blocks/1/payload HTTP/1.1\r\nhost: node\r\n\r\n");
    // The server sets its deadline before it sends the first byte.
    await once(socket, "readable");
    clock.advance(1_500_000);
    // The client sees the close only after it has read the data that the kernel buffered.
    let received = 0;
    socket.on("data", (chunk: Buffer) => {
      received += chunk.length;
    });
    socket.resume();
    await closed;
    expect(received).toBeLessThan(16 * 1024 * 1024);
  });

  const connected = (dialed: readonly { readonly socket: Socket }[]): Promise<unknown> =>
    Promise.all(dialed.map(({ socket }) => new Promise((resolve) => socket.once("connect", resolve))));

  it("API-11: at the limit, evicts the oldest connection without a complete request", async () => {
    const base = await start(0, { options: { connectionsMax: 3 } });
    const beginnings = [
      "GET /healthz HTTP/1.1\r\nhost: node\r\n",
      `POST /v1/namespaces/1/transactions HTTP/1.1\r\nhost: node\r\ncontent-type: ${OCTETS}\r\ncontent-length: 9\r\n\r\n1`,
    ];
    const held = [];
    for (const beginning of ["", ...beginnings]) {
      const dialed = dial(base);
      held.push(dialed);
      await connected([dialed]);
      dialed.socket.write(beginning);
    }
    for (const [place, { closed }] of held.entries()) {
      const newcomer = dial(base);
      newcomer.socket.write("GET /healthz HTTP/1.1\r\nhost: node\r\n\r\n");
      const answered = new Promise((resolve) => newcomer.socket.once("data", () => resolve("answered")));
      expect(await Promise.race([answered, newcomer.closed])).toBe("answered");
      await closed;
      expect(held.slice(place + 1).some(({ socket }) => socket.destroyed)).toBe(false);
    }
  });

  it("API-11: if all connections are being served, only a lighter address gets a new one", async () => {
    const { queries } = memoryNode(new Chain([makeCommittee(1)]));
    const asked = new Set<bigint>();
    const transaction: typeof queries.transaction = (namespace, hash) => {
      asked.add(namespace);
      return queries.transaction(namespace, hash);
    };
    const base = await start(0, { queries: { ...queries, transaction }, options: { connectionsMax: 3 } });
    const held = [dial(base), dial(base), dial(base)];
    await connected(held);
    for (const [place, { socket }] of held.entries()) {
      const path = `/v1/namespaces/${String(place + 1)}/transactions/0x${"00".repeat(32)}?wait=true`;
      socket.write(`GET ${path} HTTP/1.1\r\nhost: node\r\n\r\n`);
    }
    // A connection can be evicted until the server has read its request.
    await expect.poll(() => asked.size).toBe(held.length);
    await dial(base).closed;
    expect(held.some(({ socket }) => socket.destroyed)).toBe(false);
    // Only Linux has more than one loopback address by default.
    if (process.platform !== "linux") return;
    const { socket } = dial(base, "127.0.0.2");
    socket.write("GET /healthz HTTP/1.1\r\nhost: node\r\n\r\n");
    expect(String(await once(socket, "data"))).toContain("200 OK");
    await held[0]?.closed;
  });

  it("API-18: closes a connection that pipelines too many requests, and serves none of them", async () => {
    const { queries } = memoryNode(new Chain([makeCommittee(1)]));
    let served = 0;
    const health: typeof queries.health = () => {
      served += 1;
      return queries.health();
    };
    const base = await start(0, { queries: { ...queries, health } });
    const request = "GET /healthz HTTP/1.1\r\nhost: node\r\n\r\n";
    const flood = dial(base);
    flood.socket.resume().write(request.repeat(1_000));
    await flood.closed;
    expect(served).toBe(0);
    const modest = dial(base);
    modest.socket.resume().write(request.repeat(PIPELINED_MAX));
    await expect.poll(() => served).toBe(PIPELINED_MAX);
  });

  const CHUNKED = `HTTP/1.1\r\nhost: node\r\ncontent-type: ${OCTETS}\r\ntransfer-encoding: chunked\r\n\r\n`;
  const SUBMIT = "POST /v1/namespaces/1/transactions";

  it.each([
    ["requests without a host", "GET /healthz HTTP/1.1\r\n\r\n".repeat(100)],
    ["requests with an unknown expectation", "GET /healthz HTTP/1.1\r\nhost: node\r\nexpect: x\r\n\r\n".repeat(100)],
    ["a body in tiny pieces", `${SUBMIT} ${CHUNKED}${"1\r\na\r\n".repeat(2 * PIECES_MAX)}`],
    ["an endless body that nobody reads", `GET /healthz ${CHUNKED}1\r\na\r\n`],
  ])("API-18: closes a connection that sends %s", async (_, text) => {
    const { socket } = dial(await start(0, { options: { requestTimeoutMs: 600_000 } }));
    let received = "";
    socket.on("data", (chunk: Buffer) => (received += String(chunk))).write(text);
    await expect.poll(() => socket.destroyed).toBe(true);
    expect(received.split("HTTP/1.1").length - 1).toBeLessThanOrEqual(1);
  });

  it("API-18: an address that sends tiny pieces loses its other connections, and cannot open new ones", async () => {
    const base = await start(0, { options: { proxies: [], requestTimeoutMs: 600_000 } });
    const [other, offender] = [dial(base), dial(base)];
    await connected([other, offender]);
    offender.socket.write(`${SUBMIT} ${CHUNKED}${"1\r\na\r\n".repeat(2 * PIECES_MAX)}`);
    await other.closed;
    await expect(fetch(`${base}/healthz`)).rejects.toThrow("fetch failed");
  });

  it.each([
    ["a chunked body", `${SUBMIT} ${CHUNKED}${"1\r\na\r\n".repeat(PIECES_MAX / 2)}0\r\n\r\n`],
    [
      "an offer of HTTP/2",
      `${SUBMIT} HTTP/1.1\r\nhost: node\r\nconnection: upgrade\r\nupgrade: h2c\r\ncontent-type: ${OCTETS}\r\ncontent-length: 1\r\n\r\na`,
    ],
  ])("accepts a submission with %s", async (_, text) => {
    const { socket } = dial(await start(0));
    socket.write(text);
    expect(String(await once(socket, "data"))).toContain("HTTP/1.1 202");
  });

  it("API-16: a leased submission protects its address's connection from eviction", async () => {
    const { queries } = memoryNode(new Chain([makeCommittee(1)]));
    const submit: typeof queries.submit = () => Promise.resolve({ kind: "accepted", lease: 1n });
    const base = await start(0, { queries: { ...queries, submit }, options: { connectionsMax: 2 } });
    const rollup = dial(base);
    const head = `POST /v1/namespaces/1/transactions HTTP/1.1\r\nhost: node\r\ncontent-type: ${OCTETS}\r\n`;
    rollup.socket.write(`${head}content-length: 1\r\n\r\n1`);
    expect(String(await once(rollup.socket, "data"))).toContain("202");
    // Only Linux has more than one loopback address by default.
    if (process.platform !== "linux") return;
    const idle = dial(base, "127.0.0.2");
    await connected([idle]);
    dial(base, "127.0.0.3");
    await idle.closed;
    expect(rollup.socket.destroyed).toBe(false);
  });

  it("API-11: leaves slots for others, however many connections one address opens", async () => {
    const base = await start(0, { options: { connectionsPerAddressMax: 2, proxies: [] } });
    const held = [dial(base), dial(base)];
    await connected(held);
    await dial(base).closed;
    held[0]?.socket.destroy();
    await held[0]?.closed;
    for (let status = 0; status !== 200;) {
      status = await fetch(`${base}/healthz`).then(
        (answer) => answer.status,
        () => 0,
      );
    }
    expect(held[1]?.socket.destroyed).toBe(false);
  });

  it.each([
    ["on this machine", ["loopback"], [200, 429, 200]],
    ["in a trusted network", ["10.0.0.0/8", "127.0.0.0/8"], [200, 429, 200]],
    ["that is not trusted", ["10.0.0.0/8"], [200, 429, 429]],
  ])("behind a proxy %s", async (_, proxies, statuses) => {
    const base = await start(0, { options: { requestsPerWindow: 1, proxies } });
    const ask = async (client: string): Promise<number> =>
      (await fetch(`${base}/v1/status`, { headers: { "x-forwarded-for": client } })).status;
    expect([await ask("192.0.2.1"), await ask("192.0.2.1"), await ask("192.0.2.2")]).toEqual(statuses);
  });

  it.each([
    ["a failed upgrade", "GET /%zz HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n", 60_000],
    ["a malformed request", "not HTTP\r\n\r\n", 600_000],
  ])("API-11: frees the connection of a client that goes silent after %s", async (_, request, sendTimeoutMs) => {
    const options = { connectionsPerAddressMax: 1, proxies: [], sendTimeoutMs, requestTimeoutMs: sendTimeoutMs };
    const base = await start(0, { clock: hastyClock, options });
    const socket = connect({ port: Number(new URL(base).port), host: "127.0.0.1", allowHalfOpen: true });
    closers.push(() => socket.destroy());
    await new Promise((resolve) => socket.on("error", () => undefined).write(request, resolve));
    await expect.poll(async () => (await fetch(`${base}/healthz`)).status, { timeout: 60_000 }).toBe(200);
  });

  it("accepts base64 data of the maximum length", () => {
    const bytes = 8 * 1024 * 1024;
    const data = Buffer.alloc(bytes, 0xfb).toString("base64");
    expect(z.decode(Views.submission, { data, encoding: "base64" }).data).toHaveLength(bytes);
    for (const wrong of ["A", "A===", "AA=A", "AAA", "AA=", "===="]) {
      expect(z.safeDecode(Views.submission, { data: wrong, encoding: "base64" }).success).toBe(false);
    }
  });
});
