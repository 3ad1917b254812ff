import { on, once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { PassThrough } from "node:stream";
import { setImmediate } from "node:timers/promises";

import { describe, expect, it, onTestFinished } from "vitest";

import { systemClock } from "../../../../src/base/runtime/clock.ts";
import {
  ARRIVING_BYTES_MAX,
  ArrivingRequests,
  UNSENT_BYTES_MAX,
  UnsentResponses,
} from "../../../../src/node/gateway/http/limits/transfers.ts";

const GET = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
const INCOMPLETE_POST = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\nx";

/** Sends the requests over one real connection, and returns the server's side of the last one. */
async function receive(...requests: readonly string[]) {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  client.write(requests.join(""));
  const arrivals = on(server, "request");
  const all = await Promise.all(requests.map(() => arrivals.next()));
  const [request, response] = all.at(-1)?.value as [IncomingMessage, ServerResponse];
  const { socket } = request;
  const disconnect = async (): Promise<void> => {
    client.destroy();
    await new Promise((resolve) => socket.once("close", resolve));
    await setImmediate();
  };
  return { request, response, socket, disconnect };
}

describe("a client that disconnects frees its quota", () => {
  it("API-10: frees the quota if the response is not ready yet", async () => {
    const unsent = new UnsentResponses(systemClock, 1_000, () => false);
    const { response, socket, disconnect } = await receive(GET);
    await disconnect();
    unsent.add("attacker", UNSENT_BYTES_MAX, response, socket);
    expect(() => unsent.assertRoom("attacker")).not.toThrow();
  });

  it("API-10: while its response is pipelined behind another one", async () => {
    const unsent = new UnsentResponses(systemClock, 1_000, () => false);
    const { response, socket, disconnect } = await receive(GET, GET);
    unsent.add("attacker", UNSENT_BYTES_MAX, response, socket);
    expect(() => unsent.assertRoom("attacker")).toThrow();
    await disconnect();
    expect(() => unsent.assertRoom("attacker")).not.toThrow();
  });

  it("API-14: after its incomplete upload was rejected", async () => {
    const arriving = new ArrivingRequests(() => false);
    const upload = (): void => arriving.add("attacker", 1_000_000, new PassThrough(), new PassThrough());
    const { request, response, socket, disconnect } = await receive(INCOMPLETE_POST);
    arriving.add("attacker", ARRIVING_BYTES_MAX, request, socket);
    expect(upload).toThrow();
    await once(response.writeHead(429).end(), "close");
    await disconnect();
    expect(upload).not.toThrow();
  });
});
